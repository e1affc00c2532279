"""A distributed hash table: keys on a ring of nodes, with replicas.

The replicas move when hosts join, leave and fail.

It follows these papers:

* Karger et al., "Consistent Hashing and Random Trees", STOC 1997: keys and nodes lie on one circle,
  and a key belongs to the first node at or after it. See `ring.py`.
* Stoica et al., "Chord: A Scalable Peer-to-Peer Lookup Protocol for Internet Applications",
  IEEE/ACM Transactions on Networking, 2003: how a key's node is found, and how the ring is
  maintained. See `chord.py` and `lookup.py`.
* Zave, "Reasoning about Identifier Spaces: How to Make Chord Correct", IEEE Transactions on
  Software Engineering, 2017: the correct versions of join, stabilize and rectify. The mutant
  ``original-chord`` has the flaws described in Zave, "Using Lightweight Modeling to Understand
  Chord", 2012.
* DeCandia et al., "Dynamo: Amazon's Highly Available Key-value Store", SOSP 2007, 4.3: replicas are
  on different hosts, although a host has several virtual nodes. See `copies.py`.

As in CFS (Dabek et al., SOSP 2001), a key's value never changes, so replicas cannot conflict.

The assumptions are those of Zave's proof. Messages between live hosts arrive within a bound, so
silence means failure. Fewer hosts fail at once than a key has replicas. The hosts that found the
ring never leave it. Nothing is on disk, so a failed host loses its replicas and rejoins as a new
host at new positions.
"""
