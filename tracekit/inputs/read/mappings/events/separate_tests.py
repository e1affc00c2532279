"""Applies ``tests = true``, which separates the tests in a runner's output.

Each test gets its own cluster, state machines, locks and so on.

Every family has a field that says which instance an event is about, so naming that after the test
separates them all. A subtest or a parallel test is a weak sign. It separates nothing, but a
violation must not depend on it.
"""

from collections.abc import Mapping, Sequence
from dataclasses import asdict, replace
from functools import partial

import numpy as np
import pyarrow as pa

from tracekit.base.arrays import Bool, Int64, factorize
from tracekit.base.immutable import immutable
from tracekit.base.statements import Assumed
from tracekit.inputs.parse.runners.headers import Header
from tracekit.inputs.parse.runners.position import RunnerPosition
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.chunk_scope import ChunkScope
from tracekit.inputs.read.mappings.events.from_rows import Events
from tracekit.inputs.read.mappings.guessing import Guesses
from tracekit.trace.provenance.guesses import ONE_AT_A_TIME, VIOLATION, Alternative, Guess

INSTANCES = {"smr": "smr.machine", "lock": "lock.name", "commit": "commit.txn"}
"""By domain, the field that names an instance. Raft has `CLUSTER` for this."""
CLUSTER = "raft.cluster"
BEFORE_TESTS = "setup"


@immutable
class Tests:
    """For each event, its test and its step as in `RunnerPosition`.

    It also says whether other tests wrote at the same time.
    """

    test: Values
    step: Values
    is_mixed: Bool


def separate_tests(
    events: Events, lines: Int64, headers: Sequence[Header], guesses: Guesses
) -> Events:
    """Returns the events with the instances of their tests. `lines` has the line of each."""
    scope = guesses.scope
    tests = _find_tests(lines, headers, scope)
    is_several = _has_several(tests.test, scope, "test")
    if guesses.mapping.subtests:
        events = name_instances(events, tests.step, with_keys=True)
        rows = np.flatnonzero(~tests.is_mixed)
        columns = {
            target: values.only(~tests.is_mixed).take(rows)
            for target, values in events.columns.items()
        }
        return replace(events, rows=events.rows[rows], columns=columns)
    if evidence := _find_weak_sign(tests, scope, has_calls=is_several and "f" in events.columns):
        guesses.made.append(
            _guess_shared(evidence, guesses, can_try=scope.is_whole and not tests.is_mixed.all())
        )
    if is_several:
        chosen = "each test has its own servers and locks"
        declare = f"if they share them, remove `tests` from {guesses.mapping.title}"
        guesses.made.append(
            Guess(Assumed.READER, chosen, "inferred from the test runner's headers", declare)
        )

    # A later piece may have another test.
    if is_several or not scope.is_whole:
        return name_instances(events, tests.test, with_keys=False)
    return events


def _find_tests(lines: Int64, headers: Sequence[Header], scope: ChunkScope) -> Tests:
    progress = RunnerPosition(**scope.memory.get("tests", {}))
    own = [header for header in headers if header.line in scope.own]
    states = [(progress.test, progress.step, progress.is_mixed)]
    for header in own:
        progress.advance(header)
        states.append((progress.test, progress.step, progress.is_mixed))
    scope.memory["tests"] = asdict(progress)
    state = np.searchsorted([header.line for header in own], lines, side="right")
    tests = [test or BEFORE_TESTS for test, _, _ in states]
    steps = [
        f"{test} ({step})" if step else test
        for test, (_, step, _) in zip(tests, states, strict=True)
    ]
    is_mixed = np.array([is_mixed for _, _, is_mixed in states])
    return Tests(_spread(tests, state), _spread(steps, state), is_mixed[state])


def _spread(names: list[str], state: Int64) -> Values:
    """The name of each event's state. Names without events are left out."""
    used, codes = factorize(state)
    distinct = Values.of_texts(pa.array([names[number] for number in used.tolist()], pa.string()))
    return distinct.take(codes)


def _has_several(names: Values, scope: ChunkScope, sort: str) -> bool:
    """Whether the log has had events of two tests or steps so far."""
    key = f"{sort} names"
    seen = sorted({*scope.memory.get(key, ()), *names.labels})
    scope.memory[key] = seen[:2]
    return len(seen) > 1


def _find_weak_sign(tests: Tests, scope: ChunkScope, *, has_calls: bool) -> str:
    if tests.is_mixed.any():
        return "some tests ran in parallel"
    if _has_several(tests.step, scope, "step") and set(tests.step.labels) != set(tests.test.labels):
        return "the log has subtests or parallel tests"
    return "the calls are from several tests" if has_calls else ""


def _guess_shared(evidence: str, guesses: Guesses, *, can_try: bool) -> Guess:
    reread = partial(guesses.read, replace(guesses.mapping, subtests=True)) if can_try else None
    other = Alternative("each has its own", evidence, ONE_AT_A_TIME, reread, reverses=(VIOLATION,))
    if "calls" in evidence:
        shared = "all tests use one store"
    else:
        shared = "subtests and parallel tests share their servers"
    return Guess(Assumed.READER, shared, "assumed", ONE_AT_A_TIME, [other])


def name_instances(events: Events, test: Values, *, with_keys: bool) -> Events:
    """Names the instances after the tests.

    A store may well outlive a test, so its keys are only separated on trial.
    """
    columns = dict(events.columns)
    is_of_raft = _of_domain(columns, "raft")
    if is_of_raft.any() and CLUSTER not in columns:
        columns[CLUSTER] = test.only(is_of_raft)
    rows = {field: _of_domain(columns, domain) for domain, field in INSTANCES.items()}
    if with_keys and "f" in columns:
        rows["key"] = columns["f"].present
    for field in (field for field, chosen in rows.items() if chosen.any()):
        own = columns.get(field)
        columns[field] = (
            test.only(rows[field])
            if own is None
            else Values.joined([own.texts(), " in ", test.texts()])
        )
    return replace(events, columns=columns)


def _of_domain(columns: Mapping[str, Values], domain: str) -> Bool:
    """Which events have a field or a name of a domain."""
    prefix = f"{domain}."
    chosen = np.zeros(len(columns["kind"]), np.bool_)
    for target, values in columns.items():
        if target.startswith(prefix):
            chosen |= values.present
        elif target == "name":
            chosen |= values.among([name for name in values.labels if name.startswith(prefix)])
    return chosen
