"""The order of a table that several services share, against its definition."""

import random
from functools import partial
from itertools import product
from typing import NamedTuple

import pytest

import tracekit
from tests.laws.containers import as_csv, as_json_lines, as_parquet

pytestmark = pytest.mark.usefixtures("in_own_folder")
RULES = ("sent only after paid", "paid followed by sent", "paid followed by sent within 2s")
IDS = [f"o-{number}" for number in range(1, 10)]


class Row(NamedTuple):
    number: int
    second: int
    id: str
    step: str


def random_rows(rng):
    """Each id has both steps. In half of the tables, the services' clocks are seconds apart."""
    steps = [
        (name, step) for name in IDS for step in ("paid", "sent", rng.choice(["paid", "sent"]))
    ]
    steps.sort(key=lambda step: IDS.index(step[0]) + rng.uniform(0, 2))
    ahead = rng.choice([0, 0, -2, 3])
    return [
        Row(number, 5 + number // 2 + ahead * (step == "sent"), name, step)
        for number, (name, step) in enumerate(steps)
    ]


def find_suspects(rows, rng, **options):
    records = [
        {
            "time": f"2026-05-01T10:00:{row.second:02}Z",
            "service": "till" if row.step == "paid" else "dock",
            "order_id": row.id,
            "event": row.step,
        }
        for row in rows
    ]
    table = rng.choice([as_csv, as_json_lines, as_parquet])(records, "run")
    checks = tracekit.analyze(table, per="order_id", rules=RULES, complete=True, **options).checks
    return [
        [{one.facts["id"] for one in some} for some in (check.violations, check.suspected)]
        for check in checks
    ]


def find_broken(rows, precedes, deadline):
    """Returns, for each rule, the ids that break it."""
    paid = [row for row in rows if row.step == "paid"]
    sent = [row for row in rows if row.step == "sent"]
    pairs = [(a, b) for a in paid for b in sent if a.id == b.id and precedes(a, b)]
    in_time = [(a, b) for a, b in pairs if b.second - a.second <= deadline]
    return [
        {row.id for row in set(sent) - {b for _, b in pairs}},
        {row.id for row in set(paid) - {a for a, _ in pairs}},
        {row.id for row in set(paid) - {a for a, _ in in_time}},
    ]


@pytest.mark.sweep(slow=5)
@pytest.mark.parametrize("seed", range(100))
def test_declared_rows_decide_and_otherwise_rows_and_times_together_prevent_a_pass(seed):
    rng = random.Random(seed)
    rows = random_rows(rng)
    by_rows = find_broken(rows, lambda a, b: a.number < b.number, deadline=3)
    assert find_suspects(rows, rng, order="lines") == [[broken, set()] for broken in by_rows]

    by_either = find_broken(rows, lambda a, b: a.number < b.number or a.second <= b.second, 2)
    as_written = find_broken(rows, lambda a, b: a.number < b.number, deadline=2)
    with_slack = find_broken(rows, lambda a, b: a.second <= b.second + 1, deadline=3)
    for number, (accused, suspected) in enumerate(find_suspects(rows, rng)):
        assert accused == with_slack[number]
        assert by_either[number] <= accused | suspected
        assert not suspected - as_written[number]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("options", "code"), [({}, 3), ({"skew": 0.5}, 3), ({"skew": 1}, 0), ({"order": "times"}, 0)]
)
def test_a_declared_skew_may_explain_rows_that_are_reversed(options, code):
    records = [
        {"time": "2026-05-01T10:00:05Z", "service": "dock", "order_id": "o-1", "event": "sent"},
        {"time": "2026-05-01T10:00:06Z", "service": "till", "order_id": "o-1", "event": "paid"},
    ]
    result = tracekit.analyze(as_csv(records, "run"), per="order_id", rules=RULES[0], **options)
    assert result.exit_code == code


@pytest.mark.slow
@pytest.mark.parametrize("container", [as_csv, as_json_lines, as_parquet])
def test_declared_rows_are_read_from_the_top_although_their_times_fall(container):
    records = [
        {"time": f"2026-05-01T10:00:{59 - number}Z", "order_id": name, "event": step}
        for number, (name, step) in enumerate(product(IDS, ("sent", "paid")))
    ]
    analyze = partial(tracekit.analyze, container(records, "run"), per="order_id", complete=True)
    assert analyze(rules=RULES[0]).exit_code == 0
    assert analyze(rules=RULES[0], order="lines").exit_code == 1
