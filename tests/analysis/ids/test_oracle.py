"""The rules against their definitions, and on healthy runs that are cut off."""

import random
from typing import NamedTuple

import pytest

from tests.analysis.ids.support import analyze

SLACK = 26
DEADLINE = 40
RULES = (
    "paid at most once",
    "paid followed by sent",
    f"paid followed by sent within {DEADLINE}ms",
    "sent only after paid",
    "never both paid and sent",
    "never sent",
)


class Line(NamedTuple):
    time: int
    number: int
    file: str
    words: tuple
    ids: tuple


def as_logs(lines):
    logs = {}
    for line in sorted(lines):
        logs.setdefault(line.file, []).append(
            f"{line.time} {' '.join(line.words + line.ids)} n={line.number}"
        )
    return {file: " / ".join(texts) for file, texts in logs.items()}


def random_lines(rng):
    ids = [f"o-{number}" for number in range(1, 14)]
    lines = [Line(1, 0, file, ("started",), ()) for file in ("a.log", "b.log", "c.log")]
    lines += [Line(1, 1, "a.log", ("queued",), (name,)) for name in ids]
    for number in range(2, 42):
        words = rng.choices([("paid",), ("sent",), ("paid", "sent")], [10, 10, 1])[0]
        own = tuple(rng.sample(ids, rng.choice([1, 1, 1, 2])))
        lines.append(Line(rng.randrange(2, 130), number, rng.choice("abc") + ".log", words, own))
    return lines


def follows(first, second, within=10**6):
    gap = second.time - first.time
    if first.file == second.file:
        return first < second and gap <= within + 1
    return -SLACK <= gap <= within + SLACK


def find_broken(lines):
    """Returns, for each rule, the ids that break it."""
    broken = {rule: set() for rule in RULES}
    for name in {name for line in lines for name in line.ids}:
        paid = [line for line in lines if name in line.ids and "paid" in line.words]
        sent = [line for line in lines if name in line.ids and "sent" in line.words]
        holds = (
            len(paid) <= 1,
            all(any(follows(a, b) for b in sent) for a in paid),
            all(any(follows(a, b, DEADLINE) for b in sent) for a in paid),
            all(any(follows(a, b) for a in paid) for b in sent),
            not (paid and sent),
            not sent,
        )
        for rule, is_obeyed in zip(RULES, holds, strict=True):
            if not is_obeyed:
                broken[rule].add(name)
    return broken


def ids_of(violations):
    return {violation.facts["id"] for violation in violations}


@pytest.mark.sweep(quick=1, slow=8)
@pytest.mark.parametrize("seed", range(200))
def test_the_rules_agree_with_their_definitions(seed):
    lines = random_lines(random.Random(seed))
    broken = find_broken(lines)
    complete = analyze(as_logs(lines), *RULES, complete=True).checks
    partial = analyze(as_logs(lines), *RULES).checks
    for rule, certain, cautious in zip(RULES, complete, partial, strict=True):
        assert ids_of(certain.violations) == broken[rule], rule
        assert ids_of(cautious.violations + cautious.suspected) == broken[rule], rule
        assert bool(certain) == bool(cautious) == (not broken[rule]), rule


def healthy_lines(rng):
    """Each job is queued, fetched up to three times, paid and sent. The producer logs late."""
    lines = []
    for number in range(8):
        ids = (f"job=o-{number}",)
        time = 101 + 150 * number
        lines.append(Line(time + rng.randrange(20), len(lines), "web.log", ("queued",), ids))
        for word in (
            ["fetched"] * rng.randint(1, 3) + ["paid", "sent"] + ["fetched"] * rng.randrange(2)
        ):
            time += rng.randrange(1, 90)
            lines.append(Line(time, len(lines), rng.choice("ab") + ".log", (word,), ids))
    return lines


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize("seed", range(20))
def test_a_healthy_run_is_not_accused_wherever_it_is_cut(seed):
    rules = (
        "paid at most once",
        "queued followed by sent",
        "paid followed by sent within 90ms",
        "fetched only after queued",
        "paid only after fetched",
        "never both paid and refunded",
    )
    lines = sorted(healthy_lines(random.Random(seed)))
    assert analyze(as_logs(lines), *rules, per="job")
    for cut in range(1, len(lines)):
        for part in (lines[:cut], lines[cut:]):
            assert not analyze(as_logs(part), *rules, per="job").violations, cut
