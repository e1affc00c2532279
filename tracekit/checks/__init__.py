"""One file or folder for each family of checks. ``tracekit/pages`` explains what each check means."""

MESSAGES, CALLS = ("send", "receive"), ("invoke", "ok", "fail", "info")

IMPORTED_FOR = {
    "checks.atomic_commit": ("commit",),
    "checks.broadcast": ("broadcast",),
    "checks.cap": CALLS,
    "checks.channel": MESSAGES,
    "checks.clock.hybrid": ("hlc",),
    "checks.clock": ("hlc", "lamport", "vclock"),
    "checks.clock_physical": (*MESSAGES, "vclock"),
    "checks.consensus": ("consensus",),
    "checks.dht": ("dht",),
    "checks.generals": ("generals",),
    "checks.leaders.failover": ("raft",),
    "checks.leaders": ("raft", "zab", "paxos", "pbft", "lock"),
    "checks.lock": ("lock", "unlock", "acquire", "release"),
    "checks.partition": ("partition",),
    "checks.partition_strict": ("partition",),
    "checks.paxos": ("paxos",),
    "checks.pbft": ("pbft",),
    "checks.predicates": ("expression",),
    "checks.raft": ("raft",),
    "checks.request": ("span",),
    "checks.smr": ("smr",),
    "checks.snapshot": ("snapshot",),
    "checks.system_model": ("crash", "fault"),
    "checks.timing": MESSAGES,
    "checks.watch": ("watch",),
    "checks.watch_contents": ("watch",),
    "checks.zab": ("zab",),
    "consistency": (*CALLS, "f", "model", "replica"),
    "consistency.convergence.strong_eventual": ("replica",),
}
"""For each module, the `Execution.topics` that its checks need. It is imported only for runs that have one.

Importing all modules takes longer than checking a small trace. A module that is not listed is always imported.
"""
