"""One file or folder for each family of checks, and their building blocks in `rules`.

``docs/reference/checks`` explains what each check means.
"""

MESSAGES = ("send", "receive")
CALLS = ("invoke", "ok", "fail", "info")

IMPORTED_FOR: dict[str, tuple[str, ...] | None] = {
    "atomic_commit": ("commit",),
    "cap": ("name",),
    "channel": MESSAGES,
    "clock": ("hlc", "lamport", "vclock"),
    "clock.hybrid": ("hlc",),
    "clock.physical": (*MESSAGES, "vclock"),
    "consistency": (*CALLS, "f", "model", "replica"),
    "consistency.convergence.strong_eventual": ("replica",),
    "consistency.store_revision": ("history",),
    "durability.checks": (*CALLS, "f", "model", "replica"),
    "isolation.checks": None,
    "leaders": ("raft", "zab", "paxos", "pbft", "lock"),
    "leaders.failover": ("raft",),
    "lock": ("lock", "unlock", "acquire", "release"),
    "predicates": ("expression",),
    "request": ("span",),
    "system_model": ("crash", "fault"),
    "timing": MESSAGES,
}
"""The `Execution.topics` for which a module is imported, or None if every run imports it.

Importing all modules takes longer than checking a small trace. A family that is not listed is
imported for the topic of its own name: ``raft`` for runs with ``raft.*`` events or fields. A module
inside a family follows the family, unless it has an entry of its own.
"""

WORK_FOR = {
    "leaders.progress": ("raft", "zab", "server"),
    "paxos.progress": ("paxos",),
    "pbft.progress": ("pbft",),
    "raft.progress": ("raft", "smr"),
    "atomic_commit.progress": ("commit",),
    "lock.progress": ("lock",),
    "snapshot.progress": ("snapshot",),
    "rules.calls": ("f",),
}
"""The modules that declare work (`tracekit.checks.rules.work`), each with its topics.

Work comes after the work that it needs, so the first that is overdue is the root of the waits.
"""
