"""Reads a test's output, in which state lines lie among the program's other lines."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import compress
from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.inputs.open.text import first_line, read_text
from tracekit.inputs.parse.columns import collector_paused
from tracekit.inputs.parse.lines import lines_by_number
from tracekit.inputs.parse.runners.output import RunnerOutput
from tracekit.inputs.read.accounts.ledger import Ledger
from tracekit.inputs.read.accounts.rejects import Clues
from tracekit.inputs.read.format import Format, wrong_format
from tracekit.inputs.read.formats.raft_states.doubts import (
    find_doubt,
    find_misplaced_command,
    note_losses,
)
from tracekit.inputs.read.formats.raft_states.events import Translator, build_trace
from tracekit.inputs.read.formats.raft_states.fields import MARK
from tracekit.inputs.read.formats.raft_states.files import as_fragment
from tracekit.inputs.read.formats.raft_states.lines import Line, parse_lines
from tracekit.inputs.read.formats.raft_states.lives import (
    Cluster,
    drop_undone_steps,
    find_clusters,
    find_divided_tests,
)
from tracekit.trace.columns import matching, numbers_of
from tracekit.trace.origins.runner_tests import PASSED, RunnerTest, mark_test, merge_tests
from tracekit.trace.provenance.marks import ONLY_CHANGES
from tracekit.trace.run import Run
from tracekit.trace.trace import TORN, Trace

NAME = "raft-states"
EXAMPLE = (
    "2026-05-04T09:30:00.123456Z tracekit-raft/1 state server=2 term=4 role=follower vote=1 "
    "commit=2 log=1x5,4x2 in=AppendEntries file=raft.go seq=17"
)
LINE_END = r"\blife=\d+ seq=\d+\s*$"
BATCH = 1 << 14
"""Lines are split this many at a time, since that copies them several times."""
BEYOND_THE_LINES = (
    "raft.log-matching",
    "raft.state-machine-safety",
    "smr.state",
    "smr.exactly-once",
)
"""These checks need the stored commands, or the service's states and requests."""


def can_read(path: Path, head: bytes) -> bool:
    """Whether a state line occurs. The source code that prints one does not count."""
    return re.search(rb"tracekit-raft/\d+\s+\w+\s[^\n]*\bseq=\d", head) is not None


@collector_paused()
def read(path: Path) -> list[Trace]:
    """Reads one run for each cluster. Raises TracekitError TK201 if no state line can be read."""
    data = read_text(path)
    texts = lines_by_number(data)
    ledger = Ledger(path.name, NAME, data)
    lines = list(_parse_lines(texts, ledger))
    if not lines:
        found = next(iter(ledger.counts), first_line(data))
        raise wrong_format(path, NAME, found, f"lines such as  {EXAMPLE}")
    account, set_aside = ledger.settle(Clues(by_likeness=False))
    output = RunnerOutput(texts)
    tests = output.split_tests(find_divided_tests(lines, output))
    clusters = find_clusters(lines, tests)

    traces = []
    for cluster in clusters:
        trace = _build_trace(path, cluster)
        notes = note_losses(cluster)
        own_account = replace(account, notes=notes) if notes else account
        trace = replace(trace, accounts=(own_account,), set_aside=set_aside)
        test = _find_own_test(cluster, clusters, tests)
        traces.append(mark_test(trace, test) if test else trace)
    return traces


def _parse_lines(texts: pa.Array, ledger: Ledger) -> Iterator[Line]:
    """Yields the state lines. One that was shipped twice counts once."""
    has_mark = matching(texts, f"{MARK}|{LINE_END}")
    ledger.ignore(np.flatnonzero(~has_mark) + 1)
    numbers = np.flatnonzero(has_mark) + 1
    torn_number = 0 if ledger.data.endswith(b"\n") else len(texts)
    previous = pa.array([""], texts.type)
    for start in range(0, len(numbers), BATCH):
        batch = numbers[start : start + BATCH]
        marked = texts.take(batch - 1)
        is_new = numbers_of(pc.not_equal(marked, pa.concat_arrays([previous, marked[:-1]])))
        previous = marked[-1:]
        lines, errors = parse_lines(batch, marked)
        is_damaged = is_new & (errors != "")
        for number, error in zip(batch[is_damaged].tolist(), errors[is_damaged], strict=True):
            ledger.add(number, TORN if number == torn_number else error, texts[number - 1].as_py())
        ledger.use(batch[~is_damaged])
        yield from compress(lines, is_new & ~is_damaged)


def _build_trace(path: Path, cluster: Cluster) -> Trace:
    doubt = find_doubt(cluster)
    obstacle = doubt or find_misplaced_command(cluster)
    drop_undone_steps(cluster)
    run = Run(
        n=len(cluster.servers),
        undecidable=BEYOND_THE_LINES,
        unsure=(doubt,) if doubt else (),
        unread=(obstacle,) if obstacle else (),
        repeats="keep",
        other={ONLY_CHANGES: True},
    )
    trace = build_trace(str(path), cluster, Translator(cluster), run)
    return as_fragment(trace, cluster) if cluster.may_have_other_files else trace


def _find_own_test(
    cluster: Cluster, clusters: Sequence[Cluster], tests: Sequence[RunnerTest]
) -> RunnerTest | None:
    """Returns the cluster's test. Where the runner shows no end, its verdict is the last one's."""
    own = tests[cluster.first_test : cluster.last_test + 1]
    sharing = [other for other in clusters if other.first_test == cluster.first_test]
    first = cluster.lives[0].lines[0].number
    if own and sharing[-1] is cluster:
        test = merge_tests(own)
        first = first if len(sharing) > 1 else min(first, test.first_line)
        may_be_neighbor = test.has_failed and len(own) > 1
        name = test.name if may_be_neighbor else cluster.name or test.name
        return replace(test, name=name, first_line=first)
    last = max(life.lines[-1].number for life in cluster.lives)
    verdict = PASSED if own and all(test.verdict == PASSED for test in own) else None
    return RunnerTest(cluster.name, verdict, "", first, last) if cluster.name else None


FORMAT = Format(
    name=NAME,
    summary="Raft servers' state lines among a test's output (tracekit record raft)",
    can_read=can_read,
    read=read,
    scattered=True,
    phrases=(MARK,),
    example=EXAMPLE,
)
