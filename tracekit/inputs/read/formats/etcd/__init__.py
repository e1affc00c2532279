"""The files that etcd writes.

`server_log` and `wal` parse them, and `cluster` combines them into one run.
"""
