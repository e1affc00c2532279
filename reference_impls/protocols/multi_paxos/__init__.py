"""Multi-Paxos: a replicated state machine, after Lamport, "Paxos Made Simple" (2001), section 3.

The practical details are from van Renesse & Altinbuken, "Paxos Made Moderately Complex" (2015,
PMMC). The machine S = (Q, Sigma, delta, q0) is from Schneider, "Implementing Fault-Tolerant
Services Using the State Machine Approach" (1990). Comments refer to Lamport's sections and to
PMMC's names.

Every node is an acceptor and a replica, and the leader is the only proposer. A leader runs phase 1
once for all slots, after which a command needs only phase 2. A node that hears from no leader for a
random time starts a higher ballot.

Differences from the papers:

* There is no reconfiguration, and so no window of slots (end of section 3, and PMMC).
* Learners do not hear from acceptors (section 2.3). The leader learns first and tells the others. A
  replica that missed a decision asks the leader when a heartbeat shows that it is behind.
* Decisions stay in the log for the whole run, without PMMC's garbage collection. An acceptor does
  drop what it accepted for a slot once it knows the decision, and reports the decision instead.
* PMMC's read-only commands are not implemented. A read takes a slot like a write, which makes it
  linearizable.
"""
