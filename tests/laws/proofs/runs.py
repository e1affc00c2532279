"""Finds runs of each system that are correct, or whose kept rows prove a bug."""

import random
from bisect import bisect_left
from itertools import product

from tests.laws.proofs.clocks import CLOCKS
from tests.laws.proofs.raft import RAFT
from tests.laws.proofs.snapshots import SNAPSHOTS
from tests.laws.proofs.stores import CAUSAL, EVENTUAL, STRONG
from tests.laws.proofs.views import Layout, describe, keep

SUBJECTS = {
    "clocks": CLOCKS,
    "raft": RAFT,
    "snapshots": SNAPSHOTS,
    "causal": CAUSAL,
    "eventual": EVENTUAL,
    "strong": STRONG,
}
VIEWS = [(name, view) for name, subject in SUBJECTS.items() for view in subject.views]
FILES = list(product(["text", "csv", "jsonl"], [False, True]))
RESTARTS = ("logged", "none", "unlogged")
ATTEMPTS = 100
"""How many runs with a bug are tried, before it counts as invisible in a view."""
PASSED, VIOLATED, UNKNOWN = 0, 1, 3


def choose_layout(view, number):
    """Any six numbers in a row give each container, whole and by process, and all restarts."""
    container, by_process = FILES[number % len(FILES)]
    restarts = RESTARTS[(number + number // len(FILES)) % len(RESTARTS)]
    if restarts == "unlogged" and view.options.get("complete"):
        restarts = "logged"
    return Layout(container, by_process, restarts, timed=random.Random(number).random() < 0.5)


def record(subject, view, layout, seed, bug=""):
    rows = subject.simulate(seed, bug, layout.restarts != "none")
    return keep(rows, describe(view, layout))


def find_proven_run(subject, view, layout, bugs, number=0):
    """Returns the rows and proofs of the first run that proves its bug, or None.

    After one round of the layouts, runs end at their first proof: a bug that shows only once is the
    easiest to miss.
    """
    for bug, attempt in product(bugs, range(ATTEMPTS)):
        rows = record(subject, view, layout, number * ATTEMPTS + attempt, bug)
        if not any(subject.judge(rows)):
            continue
        if subject.judges_prefixes and number >= len(FILES):
            rows = cut_after_first_proof(subject, rows)
        return rows, set(subject.judge(rows))
    return None


def cut_after_first_proof(subject, rows):
    def is_proven(end):
        return any(subject.judge(rows[:end]))

    return rows[: bisect_left(range(len(rows)), True, lo=1, key=is_proven)]
