"""The files that ZooKeeper writes.

`server_log` and `txnlog` parse them, and `ensemble` combines them into one run.
"""
