"""Divides a log into runs, at `new-run` lines or where the servers of a test start anew."""
