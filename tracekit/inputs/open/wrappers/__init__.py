"""Removes what Docker, Kubernetes, journald, syslog and the shell put around each line.

The result is `UnwrappedLines`: each text with its number, and the source and time that its wrapper
gave. `prefixes.py` lists the wrappers. Start with `unwrapping.py`.
"""
