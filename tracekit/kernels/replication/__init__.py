"""The loops over replicated logs. Start with `raft.py`, which stores all logs as one tree."""
