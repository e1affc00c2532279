"""Consistency checks for client histories: one check for each consistency model.

Start with the files that all models share:

1. `history`: the recorded operations, how to describe one, and how to build a witness from a few of
   them.
2. `subhistories`: the operations grouped by the object that they act on.
3. `findings`: what a method reports for each key: it holds, it is violated, or it is undecided.
4. `client_check`: what every check shares. `doubts` allows for missing events, `corrected_clocks`
   for clocks that differ, and `caveats` says what would explain a violation. `initial` guesses
   initial values, and `examined` says why nothing could have failed.
5. `session_history`: each client's reads and writes in program order, with the write that each read
   saw. `session_checks` declares the checks that use it.
6. `ladder`: which model implies which. `effort`: how long each check is expected to take.

`linearizability/` judges one key at a time. Read its `check`, then `methods`, which picks the first
of these that applies:

=====================  ==========================================================================================
`revisions`            registers whose store numbers its changes
`registers`            registers in which no value is written twice (Gibbons & Korach 1997), in O(n log n)
`containers/`          queues, stacks, priority queues and sets with distinct elements (Lee & Mathur 2025)
`repeated/`            long histories of queues and stacks with repeated elements
`search/`              everything else: tracks all possible orders, event by event
=====================  ==========================================================================================

Its `skewed` then judges the violations again if the clients' clocks may differ. The other models
look at whole histories:

=====================  ==========================================================================================
`causal/`              causal consistency, causal convergence, causal memory, PRAM and sequential consistency
`sessions/`            read your writes, monotonic reads, monotonic writes, writes follow reads
`reads_from/`          for those two, which write each read saw if values are written more than once
`convergence/`         eventual and strong eventual consistency
`staleness/`           how many versions, and how long, reads lag behind
`store_revision`       whether one revision rises across all keys
`tally`                the sentence that counts the lost writes which `tracekit.checks.durability` finds
=====================  ==========================================================================================
"""
