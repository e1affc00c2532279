"""What the windows of a Raft run forget, and which rules can do without it.

An event that touches one of these things makes every rule of Raft unknown, also one that is added
later. The comments give the argument for each exemption, and ``tests/laws/test_windows.py``
compares them with whole runs. One event may touch several things. A rule must then be exempt from
all of them.
"""

from tracekit.analysis.parts.splitter import Forgotten


def rules(*names: str) -> tuple[str, ...]:
    """The full names of some rules of Raft."""
    return tuple(f"raft.{name}" for name in names)


OWN_STATE = rules("term-monotonic", "commit-index-monotonic")
"""They compare an event with the previous state of its server. Every window has that, so they are
always exempt."""
ELECTIONS = rules("election-safety", "one-vote-per-term")
"""They read terms, roles and votes, and nothing about entries."""
OWN_LOG = rules("leader-append-only", "truncate-on-conflict", "commit-stability")
"""They compare a change of a log with the same server's role, commit index and log before it."""
VOTING = rules("leader-quorum", "vote-up-to-date")
"""They judge an election by its votes, and by the ends of the logs and the voters at that time."""
COMMITTING = rules("commit-quorum", "commit-current-term")
"""They judge a leader's commit by its term, and by what the logs have at that index."""
CONFIGURATIONS = rules("configuration-change", "configuration-in-use")
"""They judge a leader by its own log, commit index and voters."""
MATCHING, COMPLETENESS, MACHINES, SNAPSHOTS = rules(
    "log-matching", "leader-completeness", "state-machine-safety", "snapshot-safety"
)
DECISIONS = (*VOTING, *COMMITTING, *CONFIGURATIONS)
ALL_LOGS = (MATCHING, COMPLETENESS, MACHINES, SNAPSHOTS)
"""They compare what different servers have at an index."""

# Terms

NOT_ACROSS_TERMS = (
    *OWN_STATE,
    *OWN_LOG,
    *COMMITTING,
    *CONFIGURATIONS,
    MATCHING,
    MACHINES,
    SNAPSHOTS,
)
"""They read no vote, and no role but that of the server which they judge."""

# A vote is judged where it is cast, whoever goes on to lead.
LEADER = Forgotten(
    "the leader of an old term",
    exempt=(*NOT_ACROSS_TERMS, "raft.one-vote-per-term", "raft.vote-up-to-date"),
    may_explain=rules("election-safety"),
)
# Leaders are compared with each other and with commits, whoever has voted for them.
NOT_ABOUT_VOTES = (*NOT_ACROSS_TERMS, "raft.election-safety", COMPLETENESS)
# The votes that may still elect someone are kept. A leader that needs others touches `ELECTION`.
VOTE = Forgotten(
    "a vote in an old term",
    exempt=(*NOT_ABOUT_VOTES, "raft.leader-quorum"),
    may_explain=rules("one-vote-per-term"),
)
# The quorum counts a vote where it arrives, and that is this event.
RESPONSE = Forgotten(
    "an earlier response that names no receiver",
    exempt=(*NOT_ABOUT_VOTES, "raft.leader-quorum"),
    may_explain=rules("vote-up-to-date", "one-vote-per-term"),
)
ELECTION = Forgotten(
    "the votes of an old election", exempt=NOT_ABOUT_VOTES, may_explain=rules("leader-quorum")
)
# Only one rule compares a leader with what was committed before its term.
COMMITS_BEFORE_TERM = Forgotten(
    "the entries that were committed before its term",
    exempt=(*NOT_ACROSS_TERMS, *ELECTIONS, *VOTING),
    may_explain=(COMPLETENESS,),
)
LATER_LEADERS = Forgotten(
    "the logs of later leaders", exempt=COMMITS_BEFORE_TERM.exempt, may_explain=(COMPLETENESS,)
)

# Entries

NOT_ABOUT_ENTRIES = (*OWN_STATE, *ELECTIONS)

# The window does not know what the change replaced, so whatever reads this log may be wrong from
# here on.
OWN_ENTRY = Forgotten(
    "an old entry of its own log",
    exempt=NOT_ABOUT_ENTRIES,
    may_explain=(*OWN_LOG, MATCHING, COMPLETENESS),
)
# The server's own log is known where it changes, or the event touches `OWN_ENTRY` too. A commit
# that counts this replica touches `REPLICAS`. So only the rules that compare the entry with those
# of other servers lack something.
WITHOUT_OTHER_LOGS = (*NOT_ABOUT_ENTRIES, *OWN_LOG, *DECISIONS)
ENTRY = Forgotten("an old entry", exempt=WITHOUT_OTHER_LOGS, may_explain=(MATCHING,))
PREFIX = Forgotten(
    "the entries before the end of its log", exempt=WITHOUT_OTHER_LOGS, may_explain=ALL_LOGS
)
COMMITTED_ENTRY = Forgotten(
    "an old committed entry",
    exempt=(*WITHOUT_OTHER_LOGS, MATCHING),
    may_explain=(COMPLETENESS, MACHINES, SNAPSHOTS),
)
# A commit changes no log. What it commits is compared with others unless it touches
# `COMMITTED_ENTRY` too.
REPLICAS = Forgotten(
    "the replicas of an old entry",
    exempt=(*NOT_ABOUT_ENTRIES, *OWN_LOG, *VOTING, *ALL_LOGS),
    may_explain=rules("commit-quorum"),
)
# What a snapshot does to the log touches `ENTRY`, `OWN_ENTRY` or `PREFIX`. Only one rule reads the
# snapshot itself.
SNAPSHOT = Forgotten(
    "the state at an old index",
    exempt=(*WITHOUT_OTHER_LOGS, MATCHING, COMPLETENESS, MACHINES),
    may_explain=(SNAPSHOTS,),
)
# Other rules read only how far a server has applied its log, which is kept. See `SNAPSHOT` for the
# snapshots.
APPLIED_ENTRY = Forgotten(
    "an entry that was applied long ago",
    exempt=(*WITHOUT_OTHER_LOGS, MATCHING, COMPLETENESS, SNAPSHOTS),
    may_explain=(MACHINES,),
)

# Messages

SEND = Forgotten("a send", exempt=NOT_ABOUT_ENTRIES, may_explain=(*OWN_LOG, *ALL_LOGS, *DECISIONS))
# Only these three rules ask what a server had heard of.
BY_ORDER = (*rules("leader-quorum", "commit-quorum"), SNAPSHOTS)
RECEIPTS = Forgotten(
    "the messages that it had received",
    exempt=(
        *NOT_ABOUT_ENTRIES,
        *OWN_LOG,
        *CONFIGURATIONS,
        *rules("vote-up-to-date", "commit-current-term"),
        MATCHING,
        COMPLETENESS,
        MACHINES,
    ),
    may_explain=BY_ORDER,
)
OTHER_GROUP = Forgotten("another Raft group")
