"""PBFT.

`messages` reads the recording; `rules` and then `views` have the rules in the order of the paper.
"""
