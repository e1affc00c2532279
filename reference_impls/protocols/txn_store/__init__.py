"""A sharded store of registers with transactions, under one of three kinds of concurrency control.

* Two-phase locking with range locks (Eswaran et al. 1976). Wait-die prevents deadlock (Rosenkrantz
  et al. 1978).
* Snapshot isolation: reads see a snapshot, and the first committer wins (Berenson et al. 1995,
  4.2).
* Serializable snapshot isolation also forbids two consecutive read-write conflicts (Cahill, Röhm &
  Fekete 2008).

Every node has a `shard` and is the `coordinator` for the clients that ask it. A coordinator buffers
writes and commits them in two phases. The first node is also the timestamp `oracle`, as in
Percolator (Peng & Dabek 2010). Cahill's test runs there at commit time, because no shard sees all
conflicts.

There is no garbage collection and no replication, so a transaction aborts or waits while a node
that it needs is down.
"""
