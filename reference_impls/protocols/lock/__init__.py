"""A replicated lock service with leases and fencing tokens.

Leases follow Gray & Cheriton, "Leases: An Efficient Fault-Tolerant Mechanism for Distributed File
Cache Consistency", SOSP 1989. The service follows Burrows, "The Chubby Lock Service for
Loosely-Coupled Distributed Systems", OSDI 2006. Fencing tokens are Chubby's sequencers (section
2.4); see also Kleppmann, "How to do distributed locking", 2016.

* `node.py`: a server. The leader changes the lock table one operation at a time, and reveals a
  change only once a majority has stored it. A new leader takes over in a later epoch with the
  newest table of a majority. These are the two phases of Paxos (Lamport, "Paxos Made Simple",
  2001), with each table as a value. It restarts every lease before it lets one expire, like
  Chubby's new master (section 2.9), which extends leases to the longest that its predecessor may
  have granted.
* `client.py`: a client. It times a lease on its own clock from when it asked, and uses only part of
  it, because its clock and the server's may run at different rates (Gray & Cheriton).
* `storage.py`: the resource. It rejects a write whose token is below one that it has accepted. This
  is the only place that can stop a client which was paused for longer than its lease.

At most one change is stored but not yet revealed when a leader takes over, so repeating the last
one closes any gap in the recording. Clients record no operations, because a lease can expire
without a release, which no mutex allows.

Clocks run within 10% of the true rate and are never set. A clock that jumps breaks the assumption
behind leases.

Not implemented from Chubby: sessions and KeepAlives (each lock has its own lease here), files and
their contents, events, caching, lock delay, read mode, proxies and partitioning.
"""
