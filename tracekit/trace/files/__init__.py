"""Reaches files on disk and in object storage. Start with `storage.py`."""
