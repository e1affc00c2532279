"""Every server's log after every event.

Each module builds on those before it: `recording` says what is recorded, `entry_terms` fills in
terms, `changes` reads the changes, `tree` rebuilds the logs, `trust` says where they are right,
`commits` finds their committed parts, and `replicas` finds who held a committed entry.
"""

from tracekit.checks.raft.logs.commits import Commits, Committed, Logs
from tracekit.checks.raft.logs.entry_terms import Writes
from tracekit.checks.raft.logs.recording import MAX_INDEX
from tracekit.checks.raft.logs.tree import SHORT, Changes, Entries

__all__ = ["MAX_INDEX", "SHORT", "Changes", "Commits", "Committed", "Entries", "Logs", "Writes"]
