import java.io.FileOutputStream;
import java.util.ArrayList;
import java.util.Map;
import java.util.concurrent.*;

/** Drives the manual's History from concurrent clients. The test fills in the page's two calls. */
class Main {
    static final String AWKWARD = "\"\\\n\t\1%s é😀\u2028";

    static class Store {
        final Map<String, String> entries = new ConcurrentHashMap<>();
        boolean dropsWrites;
        boolean timesOut;

        void put(String key, String value) throws TimeoutException {
            if (!dropsWrites) entries.put(key, value);
            if (timesOut) throw new TimeoutException();
        }

        String get(String key) throws TimeoutException {
            if (timesOut) throw new TimeoutException();
            return entries.get(key);
        }
    }

    static final Store store = new Store();
    static History history;

    static Void write(String client, String key, String value) throws Exception {
        // WRITE
        return null;
    }

    static String read(String client, String key) throws Exception {
        // READ
        return value;
    }

    static void runClients() throws Exception {
        var clients = new ArrayList<FutureTask<Void>>();
        for (int number = 0; number < 4; number++) {
            String client = "c" + number;
            var task = new FutureTask<Void>(() -> {
                for (int step = 0; step < 200; step++) {
                    read(client, "shared");
                    write(client, "shared", client + "-" + step);
                }
                return null;
            });
            clients.add(task);
            new Thread(task).start();
        }
        for (var task : clients) task.get();
    }

    static void expectTimeout(Callable<?> call) throws Exception {
        try {
            call.call();
        } catch (TimeoutException expected) {
            return;
        }
        throw new AssertionError("the caller did not get the exception");
    }

    /** The write takes effect only after its client has given up and read the old value. */
    static void timeOut() throws Exception {
        write("c0", "slow", "early");
        store.dropsWrites = true;
        store.timesOut = true;
        expectTimeout(() -> write("c0", "slow", "late"));
        expectTimeout(() -> read("c0", "slow"));
        store.dropsWrites = false;
        store.timesOut = false;
        read("c0", "slow");
        store.put("slow", "late");
        read("c0", "slow");
    }

    public static void main(String[] args) throws Exception {
        history = new History(new FileOutputStream("history.jsonl"));

        runClients();
        timeOut();
        write(AWKWARD, AWKWARD, AWKWARD);
        read(AWKWARD, AWKWARD);

        store.dropsWrites = args[0].equals("buggy");
        write("c1", "cart", "book");
        read("c1", "cart");
    }
}
