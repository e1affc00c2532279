"""Reads the lines in which Raft servers print their own state, as ``tracekit record raft`` does.

fields.py      splits lines into columns
lines.py       parses their values
lives.py       sorts lines into clusters, and drops those that a crash has undone
half_steps.py  tells real votes and roles from the leftovers of an unfinished step
events.py      turns a server's successive states into events
doubts.py      what keeps the lines from proving anything
files.py       joins the files of servers that print separately
reader.py      runs these steps
"""
