"""The ``watch.*`` checks, of streams of changes such as etcd's.

`rules` reads the watches, and checks which changes arrive and in what order. `contents` checks what
each event says about its change.
"""
