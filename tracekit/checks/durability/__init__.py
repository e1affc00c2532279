"""The check `consistency.durability`. It reads both plain operations and transactions.

checks.py      registers it, and chooses the judge
marks.py       which histories end with final reads of lists, registers or queues
accesses.py    their writes and final reads
losses.py      which writes no final read accounts for
verdict.py     the verdict and its proof
drains.py      the same losses, worded for the workload total-queue
totals.py      the final values of counters and sets, and of lists that no model covers
contents.py    whether one such value accounts for its updates
"""
