"""A store's bug that the rows prove never passes, and a correct store is never accused.

A case simulates a store, and logs the run in our own schema with some omissions. The whole run's
finding suggests a few operations. They are a proof only if the brute-force definition rejects what
the log still says about them. Every written value is unique, so no other operation can excuse them.
"""

import json
import random
from functools import cache, lru_cache

import pytest

import tracekit
from tests.oracle import causal, linearizability, sessions
from tracekit import Verdict
from tracekit.trace.schema import Kind

LINEARIZABLE = "consistency.linearizable"
CONVERGENT = "consistency.causal-convergence"
MONOTONIC = "session.monotonic-reads"
CHECKS = {"abd": LINEARIZABLE, "causal-kv": CONVERGENT, "primary-backup": MONOTONIC}
MUTANTS = (
    ("abd", "no-write-back"),
    ("abd", "sloppy-quorum"),
    ("causal-kv", "dependencies-unchecked"),
    ("causal-kv", "skewed-last-writer"),
    ("primary-backup", "volatile-backup"),
)
FIELDS = ("process", "kind", "name", "f", "key", "value", "op", "message", "peer")
LOST_FIELDS = {"message ids": "message", "call ids": "op", "times": "time_ns"}
LOST_ROWS = ("one receipt", "write responses", "timeouts", "invocations")
OMISSIONS = ("one file", "end marker", *LOST_FIELDS, *LOST_ROWS)
MAX_PROOF = 5
"""The definitions of the session models take seconds for more operations."""


def simulate(store, mutant, seed):
    return tracekit.simulate(store, mutant=mutant, seed=seed, clients=4, operations=100)


def choose_omissions(seed):
    """Yields each omission alone, and then some combinations."""
    rng = random.Random(seed)
    yield from ({omission} for omission in OMISSIONS)
    for _ in range(6):
        yield {omission for omission in OMISSIONS if rng.random() < 0.4}


@lru_cache(maxsize=1)
def list_events(trace):
    return [
        trace.fields(row) | {"process": trace.processes[process], "kind": Kind(kind).label}
        for row, (process, kind) in enumerate(zip(trace.process, trace.kind, strict=True))
    ]


def keep_rows(trace, omissions, seed):
    """Returns the rows that are logged, with times from one clock."""
    rows = [
        {name: row[name] for name in FIELDS if row.get(name) is not None}
        | {"time_ns": row["true_time_ns"]}
        for row in list_events(trace)
        if row["kind"] != "fault"
    ]
    receipts = sorted({row["name"] for row in rows if row["kind"] == "receive"})
    receipt = random.Random(seed).choice(receipts)

    def is_lost(row):
        kind = row["kind"]
        is_of_type = {
            "one receipt": kind == "receive" and row["name"] == receipt,
            "write responses": kind == "ok" and row["f"] == "write",
            "timeouts": kind in ("info", "fail"),
            "invocations": kind == "invoke",
        }
        return any(is_of_type.get(omission) for omission in omissions)

    return [row for row in rows if not is_lost(row)]


def write_logs(folder, rows, omissions):
    lost = {LOST_FIELDS.get(omission) for omission in omissions}
    logs = {}
    for row in rows:
        name = row["process"] if "one file" in omissions else "run"
        logs.setdefault(name, []).append({key: row[key] for key in row if key not in lost})
    end = [] if "end marker" in omissions else [{"tracekit.complete": True}]
    for name, lines in logs.items():
        text = "".join(json.dumps(line) + "\n" for line in lines + end)
        (folder / f"{name}.jsonl").write_text(text)
    return [folder / f"{name}.jsonl" for name in logs]


def analyze_logs(folder, rows, omissions, check):
    """Yields the result without ``--complete``, and with it if that is true."""
    paths = write_logs(folder, rows, omissions)
    yield tracekit.analyze(paths, check=check)
    if omissions.isdisjoint(LOST_ROWS):
        yield tracekit.analyze(paths, check=check, complete=True)


def pair_calls(rows, is_timed):
    """Returns the key and the operation of each logged call, by its client and number."""
    halves = {}
    for row in rows:
        if row["kind"] in ("invoke", "ok", "fail", "info"):
            halves.setdefault((row["process"], row["op"]), {})[row["kind"]] = row

    calls = {}
    for name, by_kind in halves.items():
        *_, (kind, last) = by_kind.items()
        start = by_kind.get("invoke", {}).get("time_ns") if is_timed else None
        value = by_kind.get("ok" if last["f"] == "read" else "invoke", last).get("value")
        outcome = "info" if kind == "invoke" else kind
        op = linearizability.Op(last["f"], value, value, outcome, start, last["time_ns"])
        if outcome == "ok" or (op.f == "write" and outcome == "info"):
            calls[name] = (last["key"], op)
    return calls


@cache
def satisfies(check, program):
    if check == MONOTONIC:
        return sessions.satisfiable(program, frozenset({sessions.MR}))
    return causal.is_ccv(program)


def is_proof(check, calls, suspects):
    """Whether some calls, with the writes that they read, break the definition."""
    writers = {(key, op.argument): name for name, (key, op) in calls.items() if op.f == "write"}
    names = set()
    for name in suspects & calls.keys():
        key, op = calls[name]
        if op.answer is None:
            names.add(name)
        elif (key, op.answer) in writers:
            names |= {name, writers[key, op.answer]}
    if check == LINEARIZABLE:
        return not linearizability.linearizable(calls[name][1] for name in names)

    program = {}
    for client, number in sorted(names):
        key, op = calls[client, number]
        step = causal.Op(op.f[0], key, op.answer, op.outcome == "info")
        program.setdefault(client, []).append(step)
    return len(names) <= MAX_PROOF and not satisfies(check, tuple(map(tuple, program.values())))


def find_proven_run(store, mutant, seed):
    """Returns the first run from a seed on that proves the bug, and the calls of the proof."""
    check = CHECKS[store]
    for attempt in range(1000):
        trace = simulate(store, mutant, 1000 * seed + attempt)
        for result in tracekit.analyze(trace, check=check).checks:
            for violation in result.violations:
                rows = keep_rows(trace, set(), seed)
                shown = [list_events(trace)[trace.find(event.event)] for event in violation.events]
                suspects = {(row["process"], row["op"]) for row in shown}
                if is_proof(check, pair_calls(rows, is_timed=True), suspects):
                    return trace, suspects
    raise AssertionError("no run proves the bug")


@pytest.mark.sweep(slow=1)
@pytest.mark.parametrize(("store", "mutant"), MUTANTS)
@pytest.mark.parametrize("seed", range(20))
def test_a_proven_bug_never_passes(store, mutant, seed, tmp_path):
    check = CHECKS[store]
    trace, suspects = find_proven_run(store, mutant, seed)
    for omissions in choose_omissions(seed):
        rows = keep_rows(trace, omissions, seed)
        calls = pair_calls(rows, is_timed=not {"times", "one file"} <= omissions)
        if not is_proof(check, calls, suspects):
            continue
        for result in analyze_logs(tmp_path, rows, omissions, check):
            verdicts = {one.check: one.verdict for one in result.checks}
            assert result.exit_code in (1, 3), omissions
            assert verdicts[check] is not Verdict.HOLDS, omissions


@pytest.mark.sweep(slow=1)
@pytest.mark.parametrize("store", CHECKS)
@pytest.mark.parametrize("seed", range(20))
def test_a_correct_store_is_never_accused(store, seed, tmp_path):
    trace = simulate(store, None, seed)
    for omissions in choose_omissions(seed):
        rows = keep_rows(trace, omissions, seed)
        for result in analyze_logs(tmp_path, rows, omissions, CHECKS[store]):
            assert not [one.summary for check in result.checks for one in check.violations], (
                omissions
            )
