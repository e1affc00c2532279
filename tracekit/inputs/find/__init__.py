"""Finds the files that arguments mean: in folders, globs and archives, rotated or in parts.

Whatever is found becomes a `Path`, as do the objects on S3 (`tracekit.trace.files.storage`). Start
with `paths.py`.
"""
