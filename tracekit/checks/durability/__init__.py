"""The check `consistency.durability`. It reads both plain operations and transactions.

checks.py      registers it, and chooses the code that judges a run
converging.py  the final reads of sets and counters, and queues that are drained
totals.py      counters, sets and lists that end in replicas' states, or that no one model covers
marks.py       which histories end with final reads of lists, registers or queues
accesses.py    their writes and final reads
losses.py      which writes no final read accounts for
verdict.py     the verdict and its proof
"""
