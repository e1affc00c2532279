"""A primary with asynchronously (lazily) replicated backups.

Every write goes to the primary, and a backup forwards the writes of its clients (Alsberg & Day, "A
Principle for Resilient Sharing of Distributed Resources", ICSE 1976). However, the primary responds
before any backup has the write. This is the lazy master replication of Gray, Helland, O'Neil &
Shasha, "The Dangers of Replication and a Solution", SIGMOD
1996. Backups apply the primary's log in order, and serve reads from their own state.

Each client therefore sees a growing prefix of one order of all writes. That gives monotonic reads,
monotonic writes and writes follow reads (Terry et al., "Session Guarantees for Weakly Consistent
Replicated Data", PDIS 1994). A client may miss its own last write, so read your writes fails, and
with it every model stronger than those three guarantees.

Failover is not implemented. Nobody can write while the primary is down, and a restarted primary has
its log.
"""
