"""PBFT.

`messages` reads the recording; `rules`, `order` and `views` have the rules. `tallies` counts the
votes in described logs.
"""
