"""Paxos. `steps` reads the recording, and `rules` has the rules in the order of the paper.

`promises`, `choice` and `quorums` compute what the harder rules need, and `violations` has the
wording.
"""
