"""For each verb, a correct log and a bug that is planted in its own words."""

from tests.inputs.read.descriptions.support import LEADER

VOTE = "votes for {candidate} in {term} => vote"
LOCK = ("{process} enters => grant", "{process} leaves => release")
COMMIT = (
    "{txn} yes => prepared",
    "{txn} no => refused?",
    "{txn} commit => committed",
    "{txn} abort => aborted?",
)
CALLS = (
    "{process} put {value} => call f=write",
    "{process} get => call f=read",
    "{process} got {value} => ok",
    "{process} done => ok",
)
MARKERS = (
    "saves {value} => record total=200",
    "marks => send-marker",
    "marked by {peer} => receive-marker",
)
PAYMENTS = ("pays {peer} {value} => send", "gets {value} from {peer} => receive")
BANK = {
    "p1.log": "saves 100 / marks / gets 5 from 2 / notes 5 from 2 / marked by 2",
    "p2.log": "pays 1 5 / marked by 1 / saves 95 / marks",
}
VECTORS = ("sent {vclock} => send", "got {stamp} now {vclock} => receive")
# By name: a correct log, its lines, and a replacement that plants a bug.
CASES = {
    "leader": ("a leads term 1 / b leads term 2", [LEADER], ("term 2", "term 1")),
    "groups": (
        "a leads g1 1 / b leads g2 1",
        ["{process} leads {group} {term} => leader"],
        ("g2", "g1"),
    ),
    "vote": (
        {"n1.log": "votes for 2 in 1 / votes for n2 in 1", "n2.log": "up"},
        [VOTE],
        ("n2 in", "n1 in"),
    ),
    "term": ("a follows 2 / a follows 3", ["{process} follows {term} => follower"], ("3", "1")),
    "restart": (
        "a at 2 / a boots / a at 1 / a at 3",
        ["{process} at {index} => commit", "{process} boots => restart"],
        ("3", "0"),
    ),
    "apply": (
        "a 0: x=1 / b 0: x=1 / b 1: y",
        ["{process} {index}: {command...} => apply"],
        ("b 0: x=1", "b 0: x=2"),
    ),
    "state": (
        "a merged u1 / b merged u1 / a holds {x, y} / b holds {y, x}",
        ["{process} merged {update} => replica.deliver", "{process} holds {value} => state"],
        ("{y, x}", "{y, z}"),
    ),
    "state of a key": (
        "a merged u1 / b merged u1 / a has x 1 / b has x 1",
        ["{process} merged {update} => replica.deliver", "{process} has {key} {value} => state"],
        ("b has x 1", "b has x 2"),
    ),
    "apply a term": (
        "a has 1 of 4 / b has 1 of 4",
        ["{process} has {index} of {term} => apply"],
        ("b has 1 of 4", "b has 1 of 5"),
    ),
    "lock": (
        "a enters / a leaves / b enters / b leaves",
        LOCK,
        ("a leaves / b enters", "b enters / a leaves"),
    ),
    "lock within a second": (
        "10:00:00 a enters / 10:00:01 a leaves / 10:00:01 b enters / 10:00:02 b leaves",
        (LOCK[0], f"{LOCK[1]} logged=first"),
        ("a leaves / 10:00:01 b enters", "b enters / 10:00:01 a leaves"),
    ),
    "lock server": (
        "to a / from a / to b / from b",
        ["to {holder} => grant", "from {holder} => release"],
        ("from a / to b", "to b / from a"),
    ),
    "token": (
        "a enters 5 / a leaves / b enters 6",
        ["{process} enters {token} => grant", LOCK[1]],
        ("6", "4"),
    ),
    "decisions": (
        {"a.log": "t1 yes / t1 commit", "b.log": "t1 yes / t1  commit"},
        COMMIT,
        ("  commit", " abort"),
    ),
    "votes": (
        {"a.log": "t1 yes / t1 commit", "b.log": "t1  yes", "c.log": "t1 commit"},
        COMMIT,
        ("  yes", " no"),
    ),
    "votes within a second": (
        {"a.log": "10:00:00 t1 yes / 10:00:00 t1 commit", "b.log": "10:00:00 t1  yes"},
        COMMIT,
        ("  yes", " no"),
    ),
    "stamp": (
        "a sent 4 / b got 4 now 5",
        ["{process} sent {lamport} => send", "{process} got {stamp} now {lamport} => receive"],
        ("5", "3"),
    ),
    "numeric order": (
        {"p2.log": "sent [1, 0]", "p10.log": "got [1, 0] now [1, 1]"},
        VECTORS,
        ("[1, 1]", "[0, 1]"),
    ),
    "named components": (
        {"p1.log": "sent {1: 1}", "p2.log": "got {1: 1} now {1: 1, 2: 1}"},
        VECTORS,
        ("1: 1, ", ""),
    ),
    "unused component": (
        {"p1.log": "sent 0 1 0", "p2.log": "got 0 1 0 now 0 1 1"},
        VECTORS,
        ("0 1 1", "0 0 1"),
    ),
    "names in no order": (
        {"server.log": "sent [1, 0] / sent [2, 0]", "ann.log": "got [1, 0] now [1, 1]"},
        VECTORS,
        ("[1, 1]", "[0, 1]"),
    ),
    "ids only in calls": (
        "a put 1 r1 / a done / b get r2 / b got 1",
        [
            "{process} put {value} {request} => call f=write",
            "{process} get {request} => call f=read",
            *CALLS[2:],
        ],
        ("got 1", "got nil"),
    ),
    "the word none": (
        "put none / del / get nil",
        [
            "put {value} => write",
            "del => write value=nil",
            "get {value} => read",
            "* => process=ann",
        ],
        ("nil", "none"),
    ),
    "undescribed tick": (
        {"a.log": "sent [1,0] / got [0,1] now [3,1] / sent [4,1]", "b.log": "sent [0,1]"},
        VECTORS,
        ("[3,1]", "[3,0]"),
    ),
    "ids of each sender": (
        {"a.log": "m1 to b / m1 from b", "b.log": "m1 to a / m1 from a at 2"},
        [
            "{message} to {peer} => send lamport=1",
            "{message} from {peer} at {lamport} => receive",
            "{message} from {peer} => receive lamport=2",
        ],
        ("at 2", "at 0"),
    ),
    "printed before its broadcast": (
        "b delivers m / a casts m / a delivers m",
        ["{process} casts {message} => broadcast", "{process} delivers {message} => deliver"],
        ("a delivers", "b delivers"),
    ),
    "channel": (
        BANK,
        [*MARKERS, *PAYMENTS, "notes {value} from {peer} => in-flight?"],
        ("notes", "forgets"),
    ),
    "markers alone": (
        BANK,
        [*MARKERS, "notes {value} from {peer} => in-flight"],
        ("notes 5", "notes 4"),
    ),
    "received markers": (
        BANK,
        [MARKERS[0], MARKERS[2], "notes {value} from {peer} => in-flight"],
        ("notes 5", "notes 4"),
    ),
    "all channels": (
        BANK,
        [*MARKERS, *PAYMENTS, "notes {value} => in-flight"],
        ("notes 5", "notes 4"),
    ),
    "no markers": (BANK, [MARKERS[0], "notes {value} from {peer} => in-flight"], ("95", "90")),
    "cut": (
        # Nothing is in flight, so the snapshot needs no channel's state.
        BANK | {"p1.log": "gets 5 from 2 / saves 105 / marks / marked by 2"},
        ["saves => record", *MARKERS[1:], *PAYMENTS],
        ("saves 95 / marks", "saves 95 / pays 1 7 / marks"),
    ),
    "listed messages": (
        BANK,
        [
            "saves => record",
            *MARKERS[1:],
            "pays {peer} {message} => send",
            "gets {message} from {peer} => receive",
            "notes {message} from {peer} => in-flight",
        ],
        ("notes 5", "notes []"),
    ),
    "collector": (
        "a has 90 / b has 100 / a<-b [3, 7] / sum 200",
        [
            "{owner} has {value} => record",
            "{owner}<-{peer} {value} => in-flight",
            "sum {total} => event",
        ],
        ("3, 7", "3"),
    ),
    "calls": (
        "a put 1 / a done / a put 2 / b get / a done / b got 1",
        CALLS,
        ("b get / a done", "a done / b get"),
    ),
    "calls within a second": (
        " / ".join(
            f"10:00:00 {line}"
            for line in ("a put 1", "a done", "a put 2", "a done", "b get", "b got 2")
        ),
        CALLS,
        ("got 2", "got 1"),
    ),
    "nil": (
        "b get / b got <nil> / a put 1 / a done / b get / b got 1",
        CALLS,
        ("got 1", "got None"),
    ),
    "anonymous responses": (
        "a r1 put 1 / b r2 get / r1 done / r2 got 1 / a r3 get / r3 got 1",
        [
            "{process} {request} put {value} => call f=write",
            "{process} {request} get => call f=read",
            "{request} got {value} => ok",
            "{request} done => ok",
        ],
        ("r3 got 1", "r3 got nil"),
    ),
    "one client": (
        "put k 1 / put k 2 / get k 2",
        ["put {key} {value} => write", "get {key} {value} => read", "* => process=ann"],
        ("get k 2", "get k 1"),
    ),
    "durations": (
        "10:00:01.000 a put 1 9ms / 10:00:02.000 a swap 1 2 9ms / 10:00:03.000 b get 1 1500ms",
        [
            "{process} put {value} {took} => write",
            "{process} swap {old} {value} {took} => cas",
            "{process} get {value} {took} => read",
        ],
        ("1500ms", "15ms"),
    ),
    "outcomes": (
        "a put 1 0 1 200 / a put 2 2 3 timeout / b get 1 5 6",
        [
            "{process} put {value} {start_ms} {time_ms} {outcome} => write",
            "{process} get {value} {start_ms} {time_ms} => read",
        ],
        ("timeout", "OK"),
    ),
    "outcomes of responses": (
        "a put 1 / a done 204 / a put 2 / a done timeout / b get / b got 1",
        [
            "{process} put {value} => call f=write",
            "{process} done {outcome} => ok",
            "{process} get => call f=read",
            "{process} got {value} => ok",
        ],
        ("timeout", "stored"),
    ),
    "failed responses": (
        "a put 1 / a done 204 / a put 2 / a done OK / b get / b got 2",
        [
            "{process} put {value} => call f=write",
            "{process} done {outcome} => ok",
            "{process} get => call f=read",
            "{process} got {value} => ok",
        ],
        ("OK", "fail"),
    ),
    "missing keys in responses": (
        "a put 1 / a done ErrNoKey / b get / b got nil ErrNotFound / a put 2 / a done 204 / b get / b got 2 OK",
        [
            "{process} put {value} => call f=write",
            "{process} done {outcome} => ok",
            "{process} get => call f=read",
            "{process} got {value} {outcome} => ok",
        ],
        ("2 OK", "nil ErrNoKey"),
    ),
    "missing keys in whole calls": (
        "b get 0 ErrNoKey / a put 1 / b get 1 200 / b get 1 OK",
        ["{process} put {value} => write took=0", "{process} get {value} {outcome} => read took=0"],
        ("1 OK", "nil ErrNoKey"),
    ),
    "results": (
        "add 1 / has 1 true",
        ["add {value} => add took=0", "has {value} {result} => contains took=0"],
        ("true", "false"),
    ),
    "one call at a time": (
        "a put 1 / a put 2 / b get 2",
        ["{process} put {value} => write took=0", "{process} get {value} => read took=0"],
        ("get 2", "get 1"),
    ),
    "queue": (
        "in 1 / in 2 / out 1",
        ["in {value} => enqueue", "out {value} => dequeue", "* => process=ann"],
        ("out 1", "out 3"),
    ),
    "full names": (
        "a learns x / b learns  x",
        ["{process} learns {paxos.value} => paxos.learn"],
        ("  x", " y"),
    ),
    "pbft": (
        "a runs 1 x / b runs 1  x",
        ["{process} runs {sequence} {digest} => pbft.execute view=0"],
        ("  x", " y"),
    ),
    "consensus": (
        "a picks x / b picks  x",
        ["{process} picks {value} => consensus.decide"],
        ("  x", " y"),
    ),
}


def as_files(logs):
    return logs if isinstance(logs, dict) else {"run.log": logs}
