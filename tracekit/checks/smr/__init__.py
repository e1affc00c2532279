"""Replicated state machines: applying the same commands in the same order gives the same states.

A replica is one machine at one process. See Schneider 1990, "Implementing fault-tolerant services
using the state machine approach", and for exactly-once execution Lampson 1996, "How to build a
highly available system using consensus".
"""
