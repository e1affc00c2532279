"""One file or folder for each family of properties. What a check means stands in ``tracekit/pages``."""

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
    "checks.failover": ("raft",),
    "checks.generals": ("generals",),
    "checks.lock": ("lock", "unlock", "acquire", "release"),
    "checks.partition": ("partition",),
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
    "checks.zab": ("zab",),
    "consistency": (*CALLS, "f", "model", "replica"),
    "consistency.convergence.strong_eventual": ("replica",),
}
"""Modules whose checks cannot apply to a run without one of these `Execution.topics`, and are not imported then.

To import all of them takes longer than to check a small trace. A module that is not listed is always imported.
"""
