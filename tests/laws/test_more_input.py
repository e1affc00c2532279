"""More input never buys a pass: a violation stays unless the new lines can explain it."""

from dataclasses import replace

import pytest

import tracekit
from tests.laws.drafted import ECHOES, PLANTED, STYLES, analyze, at, calls, election, planted
from tracekit.trace.join import join

SERVERS = [
    "[s7] became leader for epoch 90",
    "[s8] following s7 (epoch 90)",
    "[s7] flushed 12 pages to disk",
]


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize("name", [name for name in PLANTED if not name.startswith("two_leaders")])
def test_adding_server_logs_does_not_hide_a_violation(name, tmp_path):
    lines = planted(name, faulty=True)
    day = (
        "2025-12-31 23:59:58"
        if any(mark in lines[1] for mark in ("23:59", "17672"))
        else "2026-03-04 10:00:00"
    )
    servers = [f"{day},{100 + k} INFO {text}" for k, text in enumerate(SERVERS)]
    model = "bag" if name.startswith("job") else None
    assert analyze(tmp_path, {"run.log": lines}, model=model).exit_code == 1
    assert analyze(tmp_path, {"run.log": lines, "cluster.log": servers}, model=model).exit_code == 1


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize("stale", [True, False])
@pytest.mark.parametrize(
    ("client", "server"), [("pairs", "pairs"), ("json", "json"), ("json", "pairs")]
)
def test_a_line_with_a_clients_request_id_is_not_another_call(client, server, stale, tmp_path):
    own = calls(STYLES[client], stale=stale)
    echoes = calls(ECHOES[server], stale=stale, early=0.001)
    runs = [{"client.log": own, "n1.log": echoes}]
    if server == "pairs":
        runs.append(
            {"client.log": own, "n1.log": [f"{at(0)} INFO [n1] listening on port 80", *echoes]}
        )
        runs.append({"client.log": own, "cluster.log": election() + echoes})
    if client == server:
        runs.append({"all.log": sorted(own + echoes)})
    for files in runs:
        result = analyze(tmp_path, files)
        assert (result.exit_code, result["consistency.linearizable"].examined["operations"]) == (
            stale,
            4,
        ), files


def test_a_question_about_one_log_does_not_withhold_a_violation_in_another(tmp_path):
    anonymous = [
        f'{{"op":"{op}","key":"x","value":1,"ts":"{at(k)}"}}' for k, op in enumerate(("put", "get"))
    ]
    result = analyze(tmp_path, {"calls.json": anonymous, "cluster.log": election(two_leaders=True)})
    assert result.execution.trace.run.unsure and result.exit_code == 1


@pytest.mark.slow
def test_the_claims_of_one_log_do_not_turn_off_the_checks_of_another(tmp_path):
    grants = [f"{at(k)} INFO [w{k}] acquired lock orders" for k in (1, 2)] + [
        f"{at(3)} INFO [w1] released lock orders"
    ]
    locks, servers = (
        analyze(tmp_path, {name: lines}).execution.trace
        for name, lines in (("a", grants), ("b", election()))
    )
    unclaimed = replace(locks, run=replace(locks.run, claims=None))
    narrow = replace(servers, run=replace(servers.run, claims=("raft.election-safety",)))
    assert tracekit.analyze(join([unclaimed, narrow])).exit_code == 1
