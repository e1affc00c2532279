"""The checks of Raft.

See Ongaro & Ousterhout, "In Search of an Understandable Consensus Algorithm", extended version,
2014.

Start with `rules`, which follows the paper's order. The other modules build on each other: `state`
has each server's term, role, vote and commit index after every event, and `logs` has its log.
`members`, `votes` and `snapshots` read those two, and `view` puts them all together. `clusters` has
the signs of several clusters, which it reads
from `lives` wherever `hints` suggests one. `groups` finds the groups and clusters of a run,
`batches` puts many into one view, and `each_group` applies a rule to them. `damage` and `picture`
help to explain a violation, and `described` allows for the log lines that have no template.
`lost_entries` finds the loss of a committed entry where the logs cannot be rebuilt.
"""
