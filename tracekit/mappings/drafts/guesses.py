"""What the columns and words of somebody's log may mean, by the names that logs use."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping


def _lists(text: str) -> Mapping[str, str]:
    """Lines ``meaning: word word`` as meaning -> words; an indented line continues the one before."""
    return dict(line.split(": ") for line in re.sub(r"\n +", " ", text.strip()).splitlines())


def _table(text: str) -> Mapping[str, str]:
    """The same lines as word -> meaning."""
    return {word: meaning for meaning, words in _lists(text).items() for word in words.split()}


COLUMNS = _lists("""
client: client clientid clientname userid session sessionid worker thread threadid user connection conn process proc
    who actor holder owner workerid threadname consumer consumerid vu ip goroutine tid
process: node nodeid nid host hostname server serverid replica replicaid member instance process proc self who
    servicename nodename podname instanceid actor gate pod site machine client clientid worker thread threadid pid
    localmemberid machinename participant me container subject service svc app application component script id peer
time: msec ts time timestamp attimestamp realtimetimestamp t datetime date at when timens timeus timems att asctime
start: start acquired lockedat grantedat entered enter began beganat startts starttime startedat started begin begints
    begintime t0 invoke invoked invokedat callat calledat startns startus startms sentat call issued
end: end released unlockedat exited exit responded ended endts endtime endedat finish finished finishedat finishtime
    t1 stop complete returned returnedat completed completedat doneat endns endus endms receivedat return
duration: duration took elapsed latency dur cost rt responsetime requesttime timetaken rtt
part: topic partition shard stream
group: group groupid consumergroup consumergroupid
offset: offset seq sequence seqno sequencenumber
key: key k object obj register reg account item lockkey lockname lockid lock resource path uri url row record topic
    queue
    document doc sku entity pk var variable
scope: namespace ns tenant table bucket db database collection keyspace
new: new newvalue update updated desired to next
member: element item member jobid jid job taskid task messageid msgid orderid message msg id
f: f op operation method cmd command call action function verb opcode fn func did
argument: argument arg args input in new newvalue written payload body value val v data delta amount
answer: answer result output out returned return ret response read reply got observed res resp value val v body data
value: value val v argument arg payload result data
outcome: outcome status result success succeeded ok code statuscode responsecode state response reply
level: level severity lvl levelname loglevel
error: error err exception errormessage
expected: expected expect old oldvalue prev previous from compare
thread: thread threadname threadid tid goroutine pid
lock.name: lock lockkey lockname lockid lease resource key mutex path job name
lock.holder: holder owner client clientid session worker
lock.lease_ns: ttl lease leaseduration leasettl
smr.index: index idx logindex slot instance seq
smr.command: command cmd value val data digest hash checksum payload op entry
raft.group: group groupid shard shardid region regionid range rangeid tablet
candidate: candidate candidateid votedfor for to peer from
op: requestid reqid request req opid operationid callid rpcid transactionid txid txnid traceid correlationid id op seq
message: messageid msgid rpcid message msg mid id uuid requestid reqid traceid seq number
to: to dst dest destination target receiver recipient remote peer addr address endpoint url
from: from frm src source sender origin
name: name event eventname type msgtype messagetype action what step msg
vclock: vclock vc vectorclock vector clock clocks
lamport: lamport lamporttime lamportclock lc logicalclock logicaltime clock
lock.token: token fencingtoken fence
job: job jobid jid task taskid workflowid
replica.update: update updateid change changeid opid id
commit.vote: vote voted votes
commit.txn: txn tx txid transaction transactionid txnid xid gid
raft.role: role state status newstate newrole to
raft.term: term currentterm epoch curterm newterm raftterm leaderepoch
raft.vote: votedfor votefor voted vote
raft.commit: commit commitindex commitidx committed
raft.last_index: last lastindex lastlogindex lastidx plast
raft.last_term: lastterm lastlogterm
""")
"""For each role the names of columns that may have it, the likelier first."""

KINDS = _table("""
invoke: invoke invoked request req call called begin start started starting issue incoming
ok: ok success succeeded done response resp res reply return returned end finish finished complete completed answer
fail: fail rejected refused conflict denied
info: info failed timeout timedout unknown error err indeterminate
send: send sends sent sending tx out publish published emit
receive: receive receives received receiving recv recvd recvs rx in deliver delivers delivered consume consumed got
crash: crash crashed killed
restart: restart restarted recovered rebooted
""")
CALLS = _table("""
read: read reads get gets fetch load r lookup select smembers getitem hget hit miss find
write: write writes put puts set sets store save w update upsert wrote stored post insert putitem hset setex
delete: delete deleted del remove removed evict invalidate
cas: cas compareandset compareandswap
append: append
dec: dec decrement decr decrby
enqueue: enqueue enq sendmessage enqueued queued offer produce publish published
dequeue: dequeue deq receivemessage dequeued poll consume consumed
ack: ack acked deletemessage
acquire: lock acquire
release: unlock release
inc: inc increment incr incrby
generate: generate generated generateid newid nextid nextval
transfer: transfer
add: add sadd
""")
ANSWERED = ("read", "dequeue", "generate")
"""Calls that are made for their answers."""
REPLY = "reply"
"""The meaning of a message that answers a call without naming it."""
TIMELESS = {"enqueue", "dequeue", "ack", "nack", "generate"}
"""Calls whose answers are wrong or right however long they took: nothing comes out of a queue twice."""
ROLES = _table("""
leader: leader l stateleader lead leads leading primary master active
follower: follower f statefollower backup secondary standby passive replica slave demoting demoted
candidate: candidate c statecandidate
pre-candidate: precandidate stateprecandidate
""")
FLAGS = _table("""
leader: true t yes 1
follower: false f no 0
""")
DECISIONS = _table("""
commit: commit committed
abort: abort aborted rollback rolledback
""")
UNDECIDED = _table("open: prepared preparing pending started ready")
RAFT_EVENTS = _table("""
raft.init: init initstate
raft.restart: restart restarted
raft.crash: crash crashed
raft.become_follower: becomefollower becamefollower
raft.become_candidate: becomecandidate becamecandidate
raft.become_leader: becomeleader becameleader
raft.request_vote: requestvote requestvoterequest voterequest msgvote
raft.request_vote_response: requestvoteresponse requestvotereply voteresponse votereply responsevote msgvoteresp
raft.pre_vote: prevote prevoterequest requestprevote msgprevote
raft.pre_vote_response: prevoteresponse prevotereply msgprevoteresp
raft.append_entries: appendentries appendentriesrequest heartbeat msgapp msgheartbeat
raft.append_entries_response: appendentriesresponse appendentriesreply heartbeatresponse msgappresp msgheartbeatresp
raft.install_snapshot: installsnapshot installsnapshotrequest msgsnap
""")
NOBODY = ("0", "-1", "none", "None", "nil", "null", "nobody")
"""How logs write that a vote was given to no process."""
VOTES = _table("""
yes: yes prepared ready agree accept true commit
no: no refuse refused reject rejected false abort
""")
LOCK_MODES = _table("""
shared: shared share sh s read reader reading r readlock rlock
exclusive: exclusive excl ex x write writer writing w writelock wlock
""")
MODE_IN_NAME = r"(?i)(?:read|shared)[_-]?lock[_-]?[a-z]+ed$"
"""The name of a reader's event: ``read_lock_acquired``."""
LEADERS = {"leader": "lock.keep", "follower": "lock.expire"}
"""Whoever leads holds one lock; who follows has it no more, and takes it from nobody."""
REPLICAS = _table("""
replica.deliver: apply applied deliver delivered merge merged integrated local
replica.state: state snapshot document doc content
""")
OUTCOMES = _table("""
ok: ok success successful successfully succeeded true
fail: fail conflict rejected refused denied mismatch aborted busy
info: info failed failure false error err exception timeout timed timedout unknown unavailable deadline
""")
"""A call that "failed" may have timed out after it took effect; only a refusal certainly had none."""
MISSING = re.compile(r"(?i)404|\W?(?:nil|null|none|empty|miss(?:ing)?|.*not.?found|\w*no.?(?:such.?)?key)\W?")
"""How logs say that a key has no value."""
_ENTRY = r"\W?[\w.-]+\W?[:=] ?\d+"
CLOCK = rf"\{{{_ENTRY}\}}|[\[(<{{] ?(?:{_ENTRY}(?:, ?{_ENTRY})+|\d+(?:(?:, ?| )\d+)+) ?[\])}}>]"
"""How people print vector clocks."""


MOST_PARTS = 3
"""Of a word that means something: ``rpc_out``; what is longer is a text, or one word: ``SendAppendEntriesRequest``."""


def words(name: str) -> list[str]:
    """``msg.clientID`` as client, id: the words of the last part of a path, or of a value."""
    before, _, last = re.sub(r"\[.*", "", name).replace("@", "at").rpartition(".")
    if last in ("id", "name", "ip"):  # of what?
        last = f"{before.rpartition('.')[2]}_{last}"
    return split_words(last)


def split_words(text: str) -> list[str]:
    """``lockAcquired`` and ``LOCK_ACQUIRED`` as lock, acquired."""
    return [word.lower() for word in re.findall(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+|\d+", text)]


def outcome_of(text: str) -> str | None:
    """ok, fail or info, if a word or an HTTP status says how a call ended."""
    if MISSING.fullmatch(text) or text.lower() in ("hit", "found", "done", "completed", "yes", "granted", "acquired"):
        return "ok"
    if re.fullmatch(r"[2-5]\d\d", text):
        return "ok" if text < "300" and text != "202" else "fail" if "400" <= text < "430" and text != "408" else "info"
    found = {OUTCOMES.get(word) for word in split_words(text)}
    return next((outcome for outcome in ("info", "fail", "ok") if outcome in found), None)


def meaning(word: str, table: Mapping[str, str]) -> str | None:
    """What a value means: the whole word, or the first part of it that says something."""
    parts = words(word) or [word.lower()]
    if len(parts) > MOST_PARTS and not word.isalpha():
        return None
    if found := table.get("".join(parts)):
        return found
    # A word beside a number is a name: tx-17
    return (
        next((table[part] for part in parts if len(part) > 1 and part in table), None)
        if word.isalpha() or not re.search(r"\d", word)
        else None
    )


def rank(path: str, role: str) -> int | None:
    """How likely a column's name has the role, 0 the likeliest; None: it does not speak for it."""
    if role.startswith("raft.") and {"msg", "message", "rpc", "request"} & set(path.lower().split(".")[:-1]):
        return None  # what a message says is not the state of the process
    names, parts = COLUMNS[role].split(), words(path)
    if role == "lock.name" and len(parts) > 1 and (parts[0] not in names or parts[-1] not in ("name", "id", "key")):
        return None  # neither thread_name nor lock_wait
    if role == "key" and parts[1:] and parts[-1] in ("value", "version", "count", "size", "type", "status", "state"):
        return None  # item_version is no item
    if role == "message" and len(parts) > 1 and parts[-1] in ("id", "uuid"):
        return len(names)  # of whatever is sent: job_id
    # A unit behind the name says nothing of the role: took_ms.
    whole = "".join(parts[:-1] if len(parts) > 1 and parts[-1] in UNIT_WORDS else parts)
    depth = path.count(".") * 3
    if whole in names:
        within = words(path.rpartition(".")[0])[-1:]  # of output.value the output says more
        return names.index(within[0] if within and within[0] in names else whole) + depth * (not set(within) & {*names})
    inside = [names.index(part) for part in {*parts[:1], *parts[-1:]} if part in names and len(part) > 2]
    return min(inside) + len(names) + depth if inside and ("." not in role or role == "lock.name") else None


UNIT_WORDS = _table("""
ns: ns nanos nanoseconds
us: us micros microseconds
ms: ms millis milliseconds
s: s sec secs seconds
""")

TIMES = (
    (r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(?:[.,]\d+)?(?:Z| ?[+-]\d\d(?::?\d\d)?)?", "iso"),
    (r"\d{4}/\d\d/\d\d \d\d:\d\d:\d\d\.\d+ [+-]\d\d:\d\d", "%Y/%m/%d %H:%M:%S.%f %z"),
    (r"\d{4}/\d\d/\d\d \d\d:\d\d:\d\d\.\d+", "%Y/%m/%d %H:%M:%S.%f"),
    (r"\d{4}/\d\d/\d\d \d\d:\d\d:\d\d", "%Y/%m/%d %H:%M:%S"),
    (r"\d\d/[A-Z][a-z]{2}/\d{4}:\d\d:\d\d:\d\d [+-]\d{4}", "%d/%b/%Y:%H:%M:%S %z"),
    (r"\d\d [A-Z][a-z]{2} \d{4} \d\d:\d\d:\d\d\.\d+", "%d %b %Y %H:%M:%S.%f"),
    *((rf"\d\d\{mark}\d\d\{mark}\d{{4}} \d\d:\d\d:\d\d{digits}", f"%d{mark}%m{mark}%Y %H:%M:%S{fraction}")
      for mark in ".-" for digits, fraction in ((r"\.\d+", ".%f"), (r",\d+", ",%f"), ("", ""))),
    (r"[A-Z][a-z]{2} [ \d]\d \d\d:\d\d:\d\d\.\d+", "%b %d %H:%M:%S.%f"),
    (r"[A-Z][a-z]{2} [ \d]\d \d\d:\d\d:\d\d", "%b %d %H:%M:%S"),
    (r"\d{4} \d\d:\d\d:\d\d\.\d+", "%m%d %H:%M:%S.%f"),
    (r"\d\d:\d\d:\d\d\.\d+", "%H:%M:%S.%f"),
    (r"\d\d:\d\d:\d\d,\d+", "%H:%M:%S,%f"),
    (r"\d\d:\d\d:\d\d", "%H:%M:%S"),
    (r"1[2-9]\d{8}(?:\.\d+)?", "s"), (r"1[2-9]\d{11}(?:\.\d+)?", "ms"),  # since 1970, of the years 2008 to 2033
    (r"1[2-9]\d{14}", "us"), (r"1[2-9]\d{17}", "ns"),
)  # fmt: skip
"""How texts tell times, with the unit that a mapping has for it."""


def unit_of(path: str, texts: Iterable[str]) -> str | None:
    """The unit of a column of times or durations; None where its texts are none, or do not say."""
    sample = [text for text in texts if text][:50]
    for expression, unit in TIMES:
        if sum(bool(re.fullmatch(expression, text)) for text in sample) > 0.8 * len(sample):
            return unit
    if not sample or not all(re.match(r"-?\d+(\.\d+)? ?([a-zµ][a-zµ\d.]*)?$", text) for text in sample):
        return None
    last = words(path)[-1:] or [""]
    return UNIT_WORDS.get(last[0], "ns" if all(text.isdecimal() for text in sample) else "s")
