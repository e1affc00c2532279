"""A causally consistent store whose replicas converge.

Updates take effect in causal order, as in Ahamad, Neiger, Burns, Kohli & Hutto, "Causal Memory:
Definitions, Implementation, and Programming", Distributed Computing 1995, section 4. Each carries a
version vector and waits until every update that the vector covers has taken effect. Among
concurrent writes the last one by Lamport timestamp wins, as in Lloyd, Freedman, Kaminsky &
Andersen, "Don't Settle for Eventual", SOSP 2011 (COPS, sections 3.2 and 4). Timestamps respect
causal order, so one total order of all writes explains every replica. This is causal convergence.

Not implemented from COPS: get transactions, and partitioning of the key space. Dependencies
therefore need no check across servers.
"""
