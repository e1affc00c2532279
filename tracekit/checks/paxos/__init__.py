"""Paxos. `steps` reads the recording, and `rules` has the rules in the order of the paper."""
