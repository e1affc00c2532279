"""The clients that give the protocols something to do. Start with `kv.py`."""
