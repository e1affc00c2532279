"""One file or folder for each family of checks, and their building blocks in `rules`.

``docs/reference/checks`` explains what each check means.
"""

MESSAGES = ("send", "receive")
CALLS = ("invoke", "ok", "fail", "info")

IMPORTED_FOR = {
    "atomic_commit": ("commit",),
    "broadcast": ("broadcast",),
    "broadcast_causal": ("broadcast",),
    "cap": ("name",),
    "channel": MESSAGES,
    "channel_causal": MESSAGES,
    "clock.hybrid": ("hlc",),
    "clock": ("hlc", "lamport", "vclock"),
    "clock_physical": (*MESSAGES, "vclock"),
    "consensus": ("consensus",),
    "consistency": (*CALLS, "f", "model", "replica"),
    "consistency.convergence.strong_eventual": ("replica",),
    "dht": ("dht",),
    "durability": (*CALLS, "f", "model", "replica"),
    "generals": ("generals",),
    "leaders.failover": ("raft",),
    "leaders": ("raft", "zab", "paxos", "pbft", "lock"),
    "lock": ("lock", "unlock", "acquire", "release"),
    "partition": ("partition",),
    "partition_strict": ("partition",),
    "paxos": ("paxos",),
    "pbft": ("pbft",),
    "predicates": ("expression",),
    "raft": ("raft",),
    "request": ("span",),
    "smr": ("smr",),
    "snapshot": ("snapshot",),
    "system_model": ("crash", "fault"),
    "timing": MESSAGES,
    "watch": ("watch",),
    "watch_contents": ("watch",),
    "zab": ("zab",),
}
"""For each module, the `Execution.topics` that its checks need. It is imported only for runs that
have one.

Importing all modules takes longer than checking a small trace. A module that is not listed is
always imported.
"""
