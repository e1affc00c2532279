"""Decodes the logs that servers keep on disk. Start with `zookeeper.py`, the simpler of the two."""
