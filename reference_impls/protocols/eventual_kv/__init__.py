"""An eventually consistent store with anti-entropy.

It has last-writer-wins registers, a set and a counter.

Updates spread by direct mail and anti-entropy (Demers et al., PODC 1987), and take effect in
whatever order they arrive.
They must therefore all commute, so that replicas with the same updates are in the same state. This
is strong eventual consistency (Shapiro, Preguiça, Baquero & Zawirski, "Conflict-free Replicated
Data Types", SSS 2011, section 2). The objects are from their "A Comprehensive Study of Convergent
and Commutative Replicated Data Types", INRIA RR-7506, 2011.

Clients choose a random replica for each operation, so no session guarantee holds either.

Not implemented: garbage collection of tombstones.
"""
