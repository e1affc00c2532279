"""``--per`` is suggested only for an id that follows something through its steps."""

import pytest

from tracekit.analysis.ids.suggesting import suggest_per

STEPS = ("queued", "charged", "shipped")


def lines_of(layout, rounds=1):
    return [
        "2026-03-04 10:00:00 " + layout.format(n=n, step=step)
        for _ in range(rounds)
        for n in range(10, 22)
        for step in STEPS
    ]


@pytest.mark.parametrize(
    ("layout", "per"),
    [
        ("INFO [main] order ord-{n} {step}", "order {id}"),
        ("INFO [job=j-{n}] {step}", "job"),
        ("INFO [instance: vm-{n}] {step}", "instance: {id}"),
        ("INFO Task shop.charge[7f3a-{n}] {step}", "shop.charge[{id}]"),
        ("INFO {step} in /srv/depot/disk-{n}/spare", ""),
        ("INFO {step} in /srv/depot/disk-{n}", ""),
        ("INFO [http-{n}] {step}", ""),
        ("INFO http-{n} {step}", ""),
        ("INFO ThreadId({n}) shop::orders: {step}", ""),
    ],
)
def test_an_id_is_neither_in_a_path_nor_the_writer_of_its_line(layout, per):
    assert suggest_per(lines_of(layout)) == per


def test_what_repeats_its_steps_is_not_an_id():
    assert suggest_per(lines_of("{step} by=pool-{n}")) == "by"
    assert suggest_per(lines_of("{step} by=pool-{n}", rounds=3)) == ""


def test_an_id_may_be_polled_and_a_few_may_be_retried():
    lines = lines_of("{step} job=j-{n}")
    polls = [f"still waiting for job=j-{n}" for n in range(10, 22)] * 9
    assert suggest_per(lines + lines[:6] + polls) == "job"
