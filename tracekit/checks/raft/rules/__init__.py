"""The rules of Raft, in the order of the paper (Ongaro & Ousterhout 2014, extended version).

`elections` has sections 5.1 and 5.2, `replication` 5.3, `safety` 5.4, `membership` 6, and
`compaction` 7. Read them beside the paper, and start with `safety.vote_up_to_date`. A rule takes
these steps:

1. It selects its cases, such as all votes. Each is a row of some arrays, in which `at` is the
   position of its event, and -1 means unknown.
2. It states the paper's condition for all cases at once.
3. It asks `evidence` which cases the recording decides. Any other is undecided, and never a
   violation. One is `certain` if recorded values contradict each other, whatever is missing.
4. It returns a finding, such as "`every` case obeys" or "`one` leader per term", with a function
   from `violations` that puts a broken case into words.

``docs/reference/checks/raft.md`` explains each rule to users.
"""
