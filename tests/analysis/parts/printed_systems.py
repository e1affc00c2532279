"""Small systems that print lines step by step, and the templates that describe them."""

LEADER = "leads term {term} => leader"
VOTE = "votes for {candidate} in {term} => vote"


def clock(ms):
    return f"12:00:{ms // 1000:02}.{ms % 1000:03}"


# Each yields the file and the text of the lines of step k. a and b are different nodes.


def raft(k, a, b, bug):
    yield f"node{b}/out.log", f"{clock(k * 10)} votes for {a} in {k}"
    yield f"node{a}/out.log", f"{clock(k * 10)} votes for node{a} in {k}"
    yield f"node{a}/out.log", f"{clock(k * 10 + 1)} votes for {b if bug else a} in {k}"
    yield f"node{a}/out.log", f"{clock(k * 10 + 2)} leads term {k}"
    yield "node9/out.log", "idle"


def counted(k, a, b, bug):
    for node in (1, 2, 3):
        yield "all.log", f"n{node} applied sét x={k + (bug and node == a)}"


def headers(k, a, b, bug):
    for node in (a, b if bug else a):
        yield "all.log", f"== server {node}"
        yield "all.log", f"leads term {k}"


def lock(k, a, b, bug):
    """The times are inherited. Late in the log they tie, so that the order of the lines counts."""
    yield "all.log", f"{clock(k * 10 if k < 20 else k // 2 * 20)} tick"
    yield "all.log", f"n{a} enters"
    if bug:
        yield "all.log", f"n{b} enters"
        yield "all.log", f"n{b} leaves"
    yield "all.log", f"n{a} leaves"


def commit(k, a, b, bug):
    for node in (1, 2, 3):
        yield f"n{node}.log", f"{clock(k * 10)} prepared t{k}"
        yield (
            f"n{node}.log",
            f"{clock(k * 10 + 5)} {'aborted' if bug and node == a else 'committed'} t{k}",
        )


def lamport(k, a, b, bug):
    yield f"n{a}.log", f"sent m{k} to {b} at {2 * k}"
    yield f"n{b}.log", f"got m{k} from {a} at {2 * k + 1 - bug}"


def repeated_ids(k, a, b, bug):
    for file, text in lamport(k, a, b, bug):
        yield file, text.replace(f"m{k}", "ping")


def vectors(k, a, b, bug):
    yield "n1.log", f"sent m{k} at [{k}, 0]"
    yield "n2.log", f"got m{k} at [{k - bug}, {k}]"


def whole_calls(k, a, b, bug):
    yield "all.log", f"{clock(k * 20 + 5)} c{a} put x {k} in 3 ms"
    yield "all.log", f"{clock(k * 20 + 15)} c{b} get x {k - bug} in 3 ms"
    if k % 25 == 0:
        yield "all.log", f"{clock(k * 20 + 16)} s{k} crashed"


def requests(k, a, b, bug):
    yield "all.log", f"c{a} asks w{k} put {k}"
    yield "all.log", f"done w{k}"
    yield "all.log", f"c{a} asks q{k} get"
    yield "all.log", f"c{b} asks r{k} get"
    yield "all.log", f"reply q{k} is {k}"
    yield "all.log", f"reply r{k} is {k - bug}"


def table(k, a, b, bug):
    if k == 1:
        yield "all.csv", "node,what,epoch"
    yield "all.csv", f"n{a},won,{k}"
    yield "all.csv", f"n{b},{'won' if bug else 'lost'},{k}"


def cells(k, a, b, bug):
    if k == 1:
        yield "all.csv", "who,op,key,value"
    yield "all.csv", f"n{a},put,k{k},1"
    yield "all.csv", f"n{a},put,k{k},2"
    yield "all.csv", f"n{b},get,k{k},{2 - bug}"
    yield "all.csv", f"n{b},get,other,"


def objects(k, a, b, bug):
    yield "all.jsonl", f'{{"node": {a}, "what": "count", "won": true, "epoch": {k}}}'
    yield "all.jsonl", f'{{"won": {str(bug).lower()}, "what": "count", "node": {b}, "epoch": {k}}}'


def one_run(k, a, b, bug):
    if k == 1:
        yield "all.log", "=== RUN"
    for node in (a, b if bug else a):
        yield "all.log", f"server {node}\nleads term {k}"


def own_headers(k, a, b, bug):
    yield "all.log", f"n{a} enters {k}"
    yield "all.log", f"n{b} enters {k}"
    for node in (a, b) if bug else (a,):
        yield "all.log", f"n{node} wins"


def lists(k, a, b, bug):
    items = [f"n{node}:x{k + (bug and node == a)}" for node in (1, 2, 3)]
    yield "all.log", f"applied {', '.join(items)}"


IN_PIECES = {
    lists: ["{process}:{command} => apply index={#}"],
    raft: [LEADER, VOTE],
    counted: ["{process} applied {command...} => apply index={#}"],
    headers: ["== server {process} => header", LEADER],
    lock: ["{process} enters => grant", "{process} leaves => release"],
    commit: [
        "prepared {txn} => prepared",
        "committed {txn} => committed",
        "aborted {txn} => aborted?",
    ],
    lamport: [
        "sent {message} to {peer} at {lamport} => send",
        "got {message} ... at {lamport} => receive",
    ],
    whole_calls: [
        "{process} put {key} {value} in {took_ms} ms => write",
        "{process} get {key} {value} in {took_ms} ms => read",
        "{process} crashed => crash",
    ],
    requests: [
        "{process} asks {request} put {value} => call f=write",
        "{process} asks {request} get => call f=read",
        "done {request} => ok",
        "reply {request} is {value} => ok",
    ],
    table: ["won => leader process={node} term={epoch}"],
    cells: [
        "* => process={who} key={key} value={value} took=0",
        "op=put => write",
        "op=get value= => read",
        "op=get => read",
    ],
    objects: ["what=count won=true => leader process={node} term={epoch}"],
    own_headers: ["{process} enters {term} => header", "{process} wins => leader"],
}
LINES = IN_PIECES | {
    repeated_ids: [
        "sent {message} to {peer} at {lamport} => send",
        "got {message} from {peer} at {lamport} => receive",
    ],
    vectors: ["sent {message} at {vclock} => send", "got {message} at {vclock} => receive"],
    one_run: ["=== RUN => new-run", r"server {process}\nleads term {term} => leader"],
}
