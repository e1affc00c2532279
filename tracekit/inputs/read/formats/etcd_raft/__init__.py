"""State traces of etcd's Raft library.

`trace` is the reader, and the other modules rebuild what events leave out.
"""
