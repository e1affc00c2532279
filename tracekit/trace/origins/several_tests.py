"""Which test each event belongs to, if one run has several tests that may share their servers.

The run stores this by line number, so that it can still be taken apart after a conversion.
"""

from dataclasses import asdict, replace
from functools import partial

import numpy as np

from tracekit.base.arrays import Bool, Int64, order_by, ordinals, unique
from tracekit.base.immutable import immutable
from tracekit.base.statements import Key, without_key
from tracekit.trace.columns import Column
from tracekit.trace.origins.runner_tests import (
    RunnerTest,
    keep_failure,
    mark_test,
    marked_test,
    parse_test,
)
from tracekit.trace.provenance.guesses import in_every_reading
from tracekit.trace.provenance.marks import ONE_OF_SEVERAL, SEVERAL_TESTS
from tracekit.trace.run import Run
from tracekit.trace.trace import RUN_SEQ, WEIGHT, Trace, event_lines

LINE_BITS = 40


@immutable
class SeveralTests:
    """The tests of a run, and the stretches of lines in which they write.

    Attributes
    ----------
    parents: a number for each test. The subtests of one test have the same.
    starts, owners: the first line of each stretch, and the position of its test.
    is_unclear: for each stretch, whether some of its lines may be another test's.
    """

    tests: tuple[RunnerTest, ...]
    parents: Int64
    starts: Int64
    owners: Int64
    is_unclear: Bool

    def find_stretches(self, trace: Trace) -> Int64:
        """Returns the stretch of each event."""
        return np.maximum(np.searchsorted(self.starts, event_lines(trace), "right") - 1, 0)

    def stored_in(self, trace: Trace) -> Trace:
        """Returns a trace that is marked with these tests."""
        stretches = np.column_stack([self.starts, self.owners, self.is_unclear])
        plain = {
            "tests": [asdict(test) for test in self.tests],
            "parents": self.parents.tolist(),
            "stretches": stretches.tolist(),
        }
        return replace(trace, run=trace.run.with_mark(SEVERAL_TESTS, plain))


def marked_tests(run: Run) -> SeveralTests | None:
    """Returns the tests that a run is marked with. A malformed mark is ignored."""
    try:
        plain = run.other[SEVERAL_TESTS]
        tests = tuple(filter(None, map(parse_test, plain["tests"])))
        parents = np.array(plain["parents"], np.int64).reshape(len(tests))
        starts, owners, is_unclear = np.array(plain["stretches"], np.int64).reshape(-1, 3).T
    except KeyError, TypeError, ValueError, OverflowError:
        return None
    is_valid = len(owners) and owners.min() >= 0 and owners.max() < len(tests)
    return SeveralTests(tests, parents, starts, owners, is_unclear > 0) if is_valid else None


def can_separate(trace: Trace) -> bool:
    """Whether all events are in memory, and are lines of the one log that announces the tests."""
    source = trace.get("source")
    has_one_log = source is None or len(unique(source.array)) < 2
    # Linking pairs messages and joins a snapshot's lines across tests, which cannot be undone.
    is_linked = trace.run.is_described and ("message" in trace or "snapshot.id" in trace)
    can_unlink = trace.link_anew is not None or not is_linked
    is_whole = trace.outline is None and WEIGHT not in trace
    return is_whole and "line" in trace and has_one_log and can_unlink


def take_stretches(trace: Trace, several: SeveralTests, is_kept: Bool) -> Trace:
    """Returns the run that a log with only some of the stretches would give."""
    select = partial(in_every_reading, partial(_select, several, is_kept))
    return trace.link_anew(select) if trace.link_anew else select(trace)


def _select(several: SeveralTests, is_kept: Bool, trace: Trace) -> Trace:
    part = trace.select(is_kept[several.find_stretches(trace)])
    part = replace(part, seq=ordinals(part.process, part.seq))
    if "vclock" not in part:  # The other tests' servers must not count toward a majority.
        codes, process = np.unique(part.process, return_inverse=True)
        names = tuple(part.processes[code] for code in codes.tolist())
        components = int(np.count_nonzero(codes < part.components))
        part = replace(
            part, processes=names, components=components, process=process.astype(np.int32)
        )
    return as_one_test(part)


def with_names_from(whole: Trace, part: Trace) -> Trace:
    """Gives each event of a part the name that the event of its line has in the whole run."""
    codes = np.array([whole.process_code(name) for name in part.processes], np.int64)
    places = codes[part.process] << LINE_BITS | event_lines(part)
    known = whole.process.astype(np.int64) << LINE_BITS | event_lines(whole)
    order = order_by(known, whole.seq)
    # One line may give several events.
    positions = np.searchsorted(known[order], places) + ordinals(places, part.seq)
    numbers = whole.run_seq[order[np.minimum(positions, len(order) - 1)]]
    part = replace(part, columns={**part.columns, RUN_SEQ: Column(numbers)})
    return replace(part, run=part.run.with_mark(ONE_OF_SEVERAL))


def split_into_tests(trace: Trace) -> list[Trace]:
    """Returns a run for each test that has events, or else the run itself."""
    several = marked_tests(trace.run)
    if several is None or not can_separate(trace):
        return [trace]
    owners = unique(several.owners).tolist()
    tests = [several.tests[owner] for owner in owners]
    if whole := marked_test(trace.run):
        tests = keep_failure(whole, tests)

    runs = []
    stem = f"{trace.path}." if "#" in (trace.path or "") else f"{trace.path}#"
    for number, (owner, test) in enumerate(zip(owners, tests, strict=True), 1):
        is_own = several.owners == owner
        run = take_stretches(trace, several, is_own)
        if several.is_unclear[is_own].any():
            run = several.stored_in(run)
        runs.append(replace(mark_test(run, test), path=f"{stem}{number}"))
    return runs


def as_one_test(trace: Trace) -> Trace:
    """Returns a run whose tests are known to share their servers."""
    run = trace.run.without_marks(SEVERAL_TESTS)
    inferred = without_key(trace.inferred, Key.SHARED_SERVERS)
    return replace(trace, run=run, inferred=inferred, link_anew=None)
