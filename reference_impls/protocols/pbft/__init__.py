"""PBFT: a replicated state machine that tolerates Byzantine replicas.

It follows Castro & Liskov, "Practical Byzantine Fault Tolerance" (OSDI 1999), and numbers in
comments refer to its sections. `ordering` has the client's request and the three phases (4.1, 4.2),
`checkpoints` has garbage collection (4.3), `views` has the view change (4.4), and `client` has the
client's side of 4.1.

Authentication is modeled: the runtime tells a replica who sent a message. A nested message, as in a
certificate, carries its signer's name, and no process ever forges one. A certificate is therefore a
list of names. A request also names its signer, because replicas forward it.

n replicas tolerate f = (n - 1) // 3 Byzantine ones. The paper has n = 3f + 1 and quorums of 2f + 1.
For any other n, the quorum is the smallest size at which any two quorums share f + 1 replicas.

Differences from the paper:

* The optimizations of section 5 are omitted: digest replies, tentative execution, read-only
  requests, batching and MACs.
* Messages of a later view are kept, instead of being discarded until they are resent (4.2).
* The paper assumes eventual delivery. Here a replica that makes no progress sends its status, and
  the others retransmit what it lacks (Castro, "Practical Byzantine Fault Tolerance", thesis, 2001,
  5.2).
* A crashed replica resumes from its stable state. The paper counts it among the f faulty ones.
"""
