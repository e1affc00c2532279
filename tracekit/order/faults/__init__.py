"""When a run was under faults. Start with `episodes.py`, which pairs each fault with its end."""
