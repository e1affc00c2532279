"""Records what became of each line, and which unread ones may matter. Start with `ledger.py`."""
