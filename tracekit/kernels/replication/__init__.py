"""The loops over replicated logs. Start with `raft.py`, which stores all servers' logs as a tree."""
