"""Single-decree Paxos, after Lamport, "Paxos Made Simple" (2001), with many independent instances.

Numbers in comments refer to the paper's sections. Every node is proposer, acceptor and learner at
once (2.5).

Differences from the paper:

* There is no distinguished proposer (2.4). Every node proposes what its clients ask for, and
  competing proposers back off for a random time. This affects progress, but not safety.
* Acceptors do not inform every learner (2.3). They inform the proposer, which acts as the
  distinguished learner and tells the others. A node that misses the news learns the value by
  proposing, as that section describes.
* The replicated state machine of section 3 is in `multi_paxos`.

An acceptor's promise and accepted proposal, and a proposer's highest ballot, are persisted before
anything is sent (2.5). Learned values are not persisted, because they can be learned again.
"""
