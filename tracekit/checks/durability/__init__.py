"""The check `consistency.durability`. It reads both plain operations and transactions.

checks.py      registers it, and leaves sets and counters to `tracekit.checks.consistency.durability`
totals.py      counters, sets and lists that end in replicas' states, or that no one model covers
marks.py       which histories end with final reads of lists, registers or queues
accesses.py    their writes and final reads
losses.py      which writes no final read accounts for
verdict.py     the verdict and its proof
"""
