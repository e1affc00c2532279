"""What a value, a file or a message is, judging by its name or by the word before it."""

import re

# Processes and their files

BEFORE_PEER_NUMBER = r"(?i:(?:\b(?:to|from|peer|server|node|follower|s|n)|->|<-)\W{0,3})"
"""Matches what tells a peer's number from the other numbers in a line."""
BEFORE_OWN_NUMBER = "node|serve|server|peer|replica|raft|process|id|me"
"""Matches the word before the number with which a process signs a line."""
CLIENT = re.compile(r"(?i)client|thread|worker|session|user|conn|proc|\b[cptw]\d")
"""Matches the names of processes, and of their columns, that make one call at a time."""
RUN_NAME = re.compile(r"(?i)run|test|seed|trial")
SERVER_NAME = re.compile(
    r"(?i)[a-z]|(?:[a-z]|node|server|replica|peer|host|proc|process)[-_]?(?:\d+|(?<=..)[a-z])"
)
"""Matches a folder that holds one server's logs rather than a run."""
COMMON_NAME = re.compile(
    r"(?i)logs?|\d|out(put)?|std(out|err)|messages|syslog|server|controller|current|mongo(db?)?|patroni|consul|nomad"
    r"|vault|(redis-)?sentinel|kafka|zookeeper|kube-[a-z-]+|manager"
)
"""Matches the names that a log has on every server."""
CAPTION = (
    r"(?i)^(?:==> (?P<file>.+) <==|[\s#=*/\[`-]*(?:logs? (?:of|from|on|for) |on )?"
    r"(?P<name>(?:node|server|host|pod|member|instance|replica|master|sentinel)[ _-]?[a-z]"
    r"|[a-z][\w.-]{0,60} ?\d[\w.-]{0,30}|[\w.-]+\.log)(?: logs?)?(?: \([\w ]+\))?[\s#=*:\]`-]*)\s*$"
)
"""Matches a line that introduces a log: ``==> n1.log <==``, ``node 2:``, ``--- db-1 ---``."""

# Types of messages

LIKE_A_MARKER = "(?i)marker|snapshot|checkpoint"
"""The names of messages that probably belong to a snapshot algorithm, although they do not
begin with ``snapshot.``."""
RESPONSE = re.compile(
    r"(?:[_ -](?i:response|resp|reply|ack)|(?<=[a-z])(?:Response|Resp|Reply|Ack))$"
)
LIKE_A_HEARTBEAT = re.compile(r"(?i)(?:heart[_ -]?beat|keep[_ -]?alive)$")

# Values in a line

LABELLED_OUTCOME = r'\b(?:status|state|result|outcome)(?:": ?|=)"?(?P<text>[\pL_]+)\b'
WRITER_TAGS = (
    r'\b(?:pid|process|thread|name|logger)(?:": ?|=)(?P<text>[^\s,}]+)',
    r"^\W*(?P<text>(?:\d+ +)?[\w./-]+(?:\[\d+\])?(?::|\]| +[|-] ))",
)
"""Each captures what may name a line's process, thread or logger."""
BEFORE_ID = re.compile(r"(?i:(?:\b|_)(?:id|order|job|task))\b|[a-z]I[dD]\b")
NUMBERED_SLOT = (
    r"(?i)(?P<word>slot|instance|decree|index)(?:_?(?:id|no|num))?\W{0,3}(?P<number>\d+)"
)
LONG_FIELD_NAMES = {
    "lamport": r"lamport\w*|logical(?:_?time\w*|_?clock)?|local_?clock",
    "vclock": r"vclock|vector(?:_?time\w*|_?clock)?|local_?clock",
    "txn": "txn?|transaction",
}
"""By field, an expression for the words that spell it out, if the field's name is a short form."""
KIND_NAMES = [
    *("event", "eventtype", "eventname", "action", "op", "operation", "what", "kind", "type"),
    *("ev", "evt", "step", "f", "method", "verb", "msg", "message", "name"),
]
"""What tables call the column that says what happened, the likeliest first."""
OTHER_MOMENT = "(?i)creat|start|placed|deadline|expir|due|until"
"""Is found in the name of a time that need not be that of its row."""
RESULT_NAMES = {"result", "res", "ret", "reply", "response", "resp"}
STATUS_NAMES = {"status", "code"}
ERROR_NAMES = {"error", "err", "errno", "exception"}
OUTCOME_NAMES = {*RESULT_NAMES, *STATUS_NAMES, *ERROR_NAMES, "outcome", "reason", "ok", "success"}
GROUP_NAMES = {"shard", "group", "partition", "tenant", "namespace", "table", "bucket"}
NOT_GROUP_NAMES = {"node", "server", "replica", "host", "endpoint", "level", "ms", "us", "ns"}
"""The words of columns that say who served a call, how loudly it was logged, or how long it took."""
KEY_LABELS = "key|k|object|register|path"
VALUE_LABELS = "value|val|v|new|new_?value|payload|data|element|item"
MESSAGE_LABELS = "msg|msg_?id|message|message_?id|mid|rpc_?id"
REQUEST_LABELS = "req|request|req_?id|request[_-]?id|rid|trace_?id|correlation_?id|op_?id"
PEER_LABELS = "to|dst|dest|destination|target|peer|follower"
SPEAKER_LABELS = "node|node_?id|server|replica|host|hostname|instance|pod|logger|name|service"
NAMED_LOCK = r"\b(?:lock|lease|mutex) ([a-z][\w-]*)"
PLAIN_VALUE_LABELS = "value|val|new_?value"
CLOCK_SUFFIX = "(?:[ _]?(?:clock|time|timestamp))?"
FIELD_SUFFIX = "(?:_?(?:id|name|no|num|number|value))?$"

FIELD_COLUMNS = {
    "process": "process processid node nodeid client clientid worker workerid thread server replica who",
    "key": "key",
    "value": "value val",
    "old": "old oldvalue",
    "outcome": "outcome status",
    "term": "term currentterm",
    "entry_term": "entryterm",
    "index": "index logindex",
    "command": "command cmd",
    "candidate": "candidate votedfor",
    "lock": "lock",
    "txn": "txn txnid txid",
    "snapshot": "snapshotid",
    "peer": "peer",
    "message": "messageid msgid",
    "lamport": "lamport lamportts lamporttime lamportclock logicalclock",
    "vclock": "vclock vc vectorclock",
    "start": "start starttime startedat",
    "time": "end endtime endedat",
    "took": "took duration elapsed latency",
}
"""By the field of a verb, the names that leave no doubt that a column gives it."""
SECRET_LABEL = re.compile(
    r"(?i)(?:passw(?:or)?d|secret|api.?key|(?:access|auth).?token|auth(?:orization)?)[\"']? ?[=:]"
)
