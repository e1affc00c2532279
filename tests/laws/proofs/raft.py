"""The cluster of `printed_raft` as rows, with more bugs that lose or mix up entries."""

import random

from tests.laws.printed_raft import Cluster
from tests.laws.proofs.views import Proof, Recorder, Subject, View, has_conflict, select

EVENTS = {
    "reboot": ["rebooted"],
    "stands": ["stood"],
    "wins": ["won"],
    "yields": ["yielded"],
    "retires": ["yielded"],
    "backs": ["voted"],
    "takes": ["proposed", "stored"],
    "no-op": ["proposed", "stored"],
    "copies": ["stored"],
    "overwrites": ["stored"],
    "drops": ["dropped"],
    "counts": ["committed"],
    "learns": ["committed"],
    "runs": ["applied"],
}
"""The rows that each line of `printed_raft` becomes. Leaders and followers log entries alike."""
HABITS = ("no-op", "overwrites", "reprints", "commits-singly")


class RecordedCluster(Cluster):
    """After a restart, a server's commit index is 0 and it applies its log again."""

    def __init__(self, seed, bug, restarts):
        self.recorder = Recorder()
        self.restarts = restarts
        draw = random.Random(seed)
        habits = [habit for habit in HABITS if draw.random() < 0.3]
        super().__init__(seed, habits=habits, bug=bug, steps=300)

    def say(self, server, name, **values):
        if name not in EVENTS:
            return
        columns = {"round": server.term, "slot": values.get("index"), "choice": values.get("peer")}
        if "stored" in EVENTS[name] or name == "runs":
            columns["born"], columns["order"] = server.log[values["index"]]
        for event in EVENTS[name]:
            self.recorder.log(server.name, event, **columns)

        terms = [term for term, _ in server.log[1:]]
        state = {"rank": server.role, "safe": server.commit, "terms": terms}
        if name not in ("backs", "runs"):
            self.recorder.log(server.name, "changed", round=server.term, **state)

    def reboot(self, server):
        if not self.restarts:
            return
        if self.bug == "forgets-log":
            del server.log[1:]
        super().reboot(server)

    def append(self, server, line, command):
        if self.bug == "leader-overwrites" and server.last > server.commit:
            server.log.pop()
        super().append(server, line, command)
        if self.bug == "commits-alone":
            self.commit(server, "counts", server.last)

    def on_request(self, server, peer, term, end):
        if self.bug == "votes-twice":
            server.vote = "-1"
        super().on_request(server, peer, term, end)

    def on_entries(self, server, peer, term, previous, previous_term, entries, commit):
        if self.bug == "ignores-previous-term" and previous <= server.last:
            previous_term = server.log[previous][0]
        super().on_entries(server, peer, term, previous, previous_term, entries, commit)


def simulate(seed, bug, restarts):
    return RecordedCluster(seed, bug, restarts).recorder.rows


def judge(rows):
    leaders = {(row["round"], row["node"]) for row in select(rows, "won")}
    if has_conflict(leaders):
        yield Proof("two leaders in a term")
    if has_conflict(((row["node"], row["round"]), row["choice"]) for row in select(rows, "voted")):
        yield Proof("two votes in a term")
    if has_conflict((row["slot"], row["order"]) for row in select(rows, "applied")):
        yield Proof("two commands applied at an index")

    # An entry's term is known if its row states it, or if its server leads the row's term.
    entries = [
        (row.get("born") or row["round"], row["slot"], row.get("order"))
        for row in select(rows, "stored", "proposed")
        if "born" in row or (row["round"], row["node"]) in leaders
    ]
    if has_conflict(((term, index), command) for term, index, command in entries):
        yield Proof("two commands with the same index and term")
    for commit in select(rows, "committed"):
        if any(term > commit["round"] and index <= commit["slot"] for term, index, _ in entries):
            yield Proof("a later leader creates an entry at a committed index")

    logs = {(tuple(row["terms"]), row["safe"]) for row in select(rows, "changed")}
    if has_conflict(entry for terms, commit in logs for entry in enumerate(terms[:commit])):
        yield Proof("two entries committed at an index")
    prefixes = (terms[:end] for terms, _ in logs for end in range(1, len(terms) + 1))
    if has_conflict(((len(prefix), prefix[-1]), prefix) for prefix in prefixes):
        yield Proof("two logs share an entry but not the entries before it")

    if has_conflict(_replay_commits(rows)):
        yield Proof("the stored entries differ at a committed index", needs_all_rows=True)


def _replay_commits(rows):
    """Yields each index that a server commits, with the entry that it last stored there."""
    logs = {row["node"]: {} for row in rows}
    for row in rows:
        log = logs[row["node"]]
        if row["event"] == "stored":
            log[row["slot"]] = (row.get("born"), row.get("order"))
        elif row["event"] == "committed":
            yield from ((index, log[index]) for index in log if index <= row["slot"])


LEADERS = {"*": "term={round}", "won": "leader"}
VOTES = {"stood": "candidate", "yielded": "follower", "voted": "vote candidate={choice}"}
COMMITS = {"committed": "commit index={slot}"}
PROPOSALS = {"proposed": "propose index={slot} command={order}"}
ENTRIES = {"stored": "entry index={slot} command={order}"}
ENTRY_TERMS = {"stored": "entry index={slot} entry_term={born} command={order}"}
TRUNCATIONS = {"dropped": "truncate index={slot}"}
APPLIED = {"applied": "apply index={slot} command={order}"}
WHOLE_LOGS = {"changed": "raft.state role={rank} commit={safe} log_from=1 entry_terms={terms}"}

RAFT = Subject(
    simulate,
    judge,
    (
        "votes-twice",
        "forgets-vote",
        "forgets-log",
        "votes-blindly",
        "commits-alone",
        "leader-overwrites",
        "ignores-previous-term",
    ),
    {
        "elections": View(LEADERS | VOTES),
        "entries": View(LEADERS | ENTRIES | COMMITS),
        "entry-terms": View(LEADERS | ENTRY_TERMS | COMMITS),
        "no-commands": View(
            {
                "won": "leader term={round}",
                "stored": "entry index={slot} term={born}",
                "committed": "commit index={slot} term={round}",
            }
        ),
        "proposals": View(LEADERS | PROPOSALS | COMMITS),
        "applied": View(APPLIED),
        "whole-logs": View({"*": "term={round}"} | WHOLE_LOGS),
        "all": View(
            LEADERS | VOTES | ENTRY_TERMS | TRUNCATIONS | COMMITS | APPLIED, {"complete": True}
        ),
    },
    judges_prefixes=True,
)
