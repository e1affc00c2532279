"""The rules of Raft, in the order of the paper (Ongaro & Ousterhout 2014, extended version).

Read them side by side.

`elections` has sections 5.1 and 5.2, `replication` 5.3, `safety` 5.4, `membership` 6, and
`compaction` 7. ``docs/reference/checks/raft.md`` explains each rule. A violation is `certain` if
recorded values contradict each other on their own, so that no unrecorded event could explain it.
"""
