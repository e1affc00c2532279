"""An implementation of Raft.

It follows Ongaro & Ousterhout, "In Search of an Understandable Consensus Algorithm" (extended
version, 2014).

Comments refer to the paper's sections and to the rules in its Figures 2 and 13. "Thesis 6.4" is a
section of Ongaro's thesis, "Consensus: Bridging Theory and Practice" (2014). Each concern has its
own file, and `node.py` combines them:

* `elections.py`: paper 5.2, 5.4.1; pre-vote, thesis 9.6; servers that hear a leader disregard vote
  requests, paper 6.
* `replication.py`: paper 5.3, 5.4.2.
* `snapshots.py`: paper 7, Figure 13. A server takes one by itself once it has applied enough
  entries since the last.
* `membership.py`: joint consensus, paper 6; alternatively one server at a time, thesis 4.1, with
  Ongaro's correction of 2015 (raft-dev, "bug in single-server membership changes"); learners,
  thesis 4.2.1; leadership transfer, thesis 3.10.
* `reads.py`: paper 8; read index and leases, thesis 6.4 and 6.4.1.

Leases assume that no clock runs faster than another by more than `reads.DRIFT`, and that no clock
is stepped.

Differences from the paper and the thesis:

* Paper 5.1, "servers retry RPCs": the heartbeat repeats AppendEntries. A vote request is only
  repeated by the next election.
* Paper 7: a snapshot is sent in one message, not in chunks.
* Thesis 4.2.1: catch-up rounds are not timed. A new server has caught up when it has every
  committed entry.
* Thesis 6.4: followers do not serve reads.

`--effective apply` is not in the paper. With it a configuration is used once it is committed, as in
etcd, and each server persists which one it uses.

Client sessions follow paper section 8: requests have serial numbers, the state machine remembers
each client's latest one with its result, and a leader starts its term with a no-op entry.
"""
