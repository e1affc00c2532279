"""Reads a file whose lines have a wrapper.

Each container or host in it is a log of its own, and they are one run.
"""

import re
from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import cache, partial
from pathlib import Path

import numpy as np

from tracekit.errors import ErrorKind, TracekitError
from tracekit.inputs.assemble.aligning import align
from tracekit.inputs.assemble.wrapper_times import (
    has_full_times,
    in_wrapper_order,
    needs_finer_ends,
)
from tracekit.inputs.open.memory_files import MemoryPath, with_origin
from tracekit.inputs.open.text import HEAD, head_of
from tracekit.inputs.open.wrappers.prefixes import has_log_records, is_otlp
from tracekit.inputs.open.wrappers.unwrapping import Unwrapped
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.accounts.ledger import Ledger
from tracekit.inputs.read.accounts.rejects import Clues
from tracekit.inputs.read.formats.tracing.span_files import merge_traced
from tracekit.inputs.recognize.catalog import format_named
from tracekit.inputs.recognize.choice import ByDraft, Choice, WithMapping
from tracekit.inputs.recognize.detection import own_reader, recognise
from tracekit.inputs.recognize.drafting import draft_by_kind, unknown_sources
from tracekit.inputs.whole.one_log import (
    MISFITS,
    read_drafted,
    read_known,
    read_log,
    read_mapped,
    skipped_rows,
    try_each,
)
from tracekit.order.precedence.real_time import needs_real_time, order_sources, ordering_clock
from tracekit.order.precedence.reordering import by_lines
from tracekit.trace.damage.repetitions import without_repetitions
from tracekit.trace.join import has_line_order, join, without_line_order
from tracekit.trace.origins.time_sources import on_machine
from tracekit.trace.provenance.accounts import UNREAD, Account
from tracekit.trace.provenance.guesses import in_every_reading
from tracekit.trace.trace import Trace
lazy from tracekit.inputs.read.descriptions.reader import read_described
lazy from tracekit.inputs.read.language.mapping import MappingFile
lazy from tracekit.inputs.read.mappings.rows.table import without_extensions
lazy from tracekit.inputs.recognize.kinds_of_logs import NO_EVENTS

Read = Callable[[Path], list[Trace]]


def read_wrapped(path: Path, choice: Choice | None) -> list[Trace]:
    """Returns one trace for each format among the sources.

    If the wrapper was none, the file is read as it is.
    """
    if isinstance(choice, WithMapping):
        return _with_mapping(path, choice.load())
    if traces := _by_content(Unwrapped(path), choice):
        return traces
    if isinstance(choice, ByDraft):  # Its drafts are for the lines without the wrapper.
        choice = replace(choice, drafts=None)
    return list(map(without_repetitions, read_log(path, choice)))


def _by_content(unwrapped: Unwrapped, choice: Choice | None) -> list[Trace]:
    by_format = defaultdict(list)
    for source in unwrapped.sources:
        by_format[_format_of(unwrapped, source, choice)].append(source)
    unknown = by_format.pop("", [])
    traces = []
    for name, sources in by_format.items():
        siblings = [source for source in unknown if _service(source) in map(_service, sources)]
        unknown = [source for source in unknown if source not in siblings]
        read = partial(read_known, format=format_named(name))
        forms = (False, True) if unwrapped.adds_times else (False,)
        traces += _best(
            [
                partial(_each, unwrapped, [*sources, *siblings], read, with_times)
                for with_times in forms
            ]
        )

    servers: list[str] = []
    if isinstance(choice, ByDraft) and unknown:
        drafts = choice.drafts
        if drafts is None:
            drafts = draft_by_kind(unknown_sources(unwrapped))
        by_draft = defaultdict(list)
        for source in unknown:
            by_draft[drafts.get(unwrapped.path_of([source]))].append(source)
        servers = by_draft.pop(NO_EVENTS, [])
        unknown = [source for source in unknown if source not in servers]
        for draft, sources in by_draft.items():
            if draft is not None and (draft.checkable or not traces):
                read = partial(read_drafted, draft=draft)
                traces += _mapped(unwrapped, sources, draft.mapping, with_times=True, read=read)
                unknown = [source for source in unknown if source not in sources]
    if traces and servers:
        traces[0] = _with_unread(traces[0], unwrapped, servers, Clues(dismissed=("...",)))
    if traces and unknown:
        traces[0] = _with_unread(traces[0], unwrapped, unknown, Clues(by_likeness=False))
    return traces


def _format_of(unwrapped: Unwrapped, source: str, choice: Choice | None) -> str:
    if choice and not isinstance(choice, ByDraft):
        return choice.name
    for with_times in (False, True) if unwrapped.adds_times else (False,):
        log = unwrapped.log([source], with_times=with_times)
        if known := (own_reader if choice else recognise)(log, head_of(log)):
            return known.name
    return ""


def _service(source: str) -> str:
    return re.sub(r"[\d_-]+", "", source)


def _with_mapping(path: Path, mapping: MappingFile) -> list[Trace]:
    """Reads the lines in the form that the mapping fits best.

    It may well be written for the wrapper.
    """
    if mapping.unwrap is False or mapping.layout.keeps_escapes:
        return _as_it_is(path, mapping)
    if mapping.lines:
        return _with_lines(path, mapping)
    unwrap = cache(partial(Unwrapped, encoding=mapping.layout.encoding))
    in_utf8 = mapping.with_layout(encoding="")

    def without_wrapper(file: Path, with_times: bool) -> list[Trace]:
        return _mapped(unwrap(file), unwrap(file).sources, in_utf8, with_times)

    forms: list[Read] = [
        partial(without_wrapper, with_times=times)
        for times in (mapping.drafted, not mapping.drafted)
    ]
    if not mapping.unwrap:
        needs_sources = _names_files(mapping) and len(unwrap(path).sources) > 1
        forms.insert(len(forms) if needs_sources else 0, partial(_as_it_is, mapping=mapping))
    head = head_of(path)
    if len(head) >= HEAD and not is_otlp(head):
        start = MemoryPath.of_file(Path(path, "start"), head[: head.rfind(b"\n") + 1])
        scores = [_score(outcome) for outcome in try_each([partial(form, start) for form in forms])]
        forms = [forms[scores.index(max(scores))]] if max(scores)[0] else forms
    return _best([partial(form, path) for form in forms])


def _with_lines(path: Path, mapping: MappingFile) -> list[Trace]:
    """Each container or host is the process of its lines.

    A template may also have been copied with its wrapper.
    """
    unwrapped = Unwrapped(path, encoding=mapping.layout.encoding)
    sources = unwrapped.sources
    writers = Values.of(unwrapped.source_codes.astype(np.int32), list(sources))
    if len(sources) == 1:
        writers = Values.constant(
            mapping.layout.file_names.get(str(path), without_extensions(path)), len(writers)
        )

    in_utf8 = mapping.with_layout(encoding="")
    read = partial(read_described, mapping=in_utf8, writers=writers)
    traces = _together(unwrapped, sources, read, with_times=False)
    if any(needs_finer_ends(trace, unwrapped) for trace in traces):
        unwrapped.adds_times = True
        traces = _together(unwrapped, sources, read, with_times=True)
    elif unwrapped.adds_times and not any(map(has_full_times, traces)):
        traces = _together(unwrapped, sources, read, with_times=True)
    uses = traces[0].accounts[0].templates
    if mapping.unwrap or all(use.count for use in uses):
        return traces
    # One line of OTLP has many records, of which a template would see only the first.
    spells_out_otlp = any(re.search("(?:string|int)Value", use.line) for use in uses)
    if not spells_out_otlp and has_log_records(path):
        return traces

    wrapped = _as_it_is(path, mapping)
    return max(
        traces,
        wrapped,
        key=lambda some: sum(bool(use.count) for use in some[0].accounts[0].templates),
    )


def _as_it_is(path: Path, mapping: MappingFile) -> list[Trace]:
    return list(map(without_repetitions, read_mapped(path, mapping)))


def _score(outcome: list[Trace] | TracekitError) -> tuple[int, int]:
    if isinstance(outcome, TracekitError):
        return (0, 0)
    return (sum(map(len, outcome)), -skipped_rows(outcome))


def _best(readings: Sequence[Callable[[], list[Trace]]]) -> list[Trace]:
    """Returns the first of the readings with the most events and the fewest skipped rows.

    If that reading failed, it raises its error.
    """
    best = max(try_each(readings), key=_score)
    if isinstance(best, TracekitError):
        raise best
    return best


def _names_files(mapping: MappingFile) -> bool:
    return any(path in ("@file", "@path") for source in mapping.sources for path in source.paths)


def _mapped(
    unwrapped: Unwrapped,
    sources: Sequence[str],
    mapping: MappingFile,
    with_times: bool,
    read: Read | None = None,
) -> list[Trace]:
    read = read or partial(read_mapped, mapping=mapping)
    if _names_files(mapping):
        return _each(
            unwrapped, sources, read, with_times, Clues(by_words=True, dismissed=mapping.harmless)
        )
    return _together(unwrapped, sources, read, with_times)


def _together(
    unwrapped: Unwrapped, sources: Sequence[str], read: Read, with_times: bool
) -> list[Trace]:
    log = unwrapped.log(sources, with_times=with_times)
    add_times = partial(in_wrapper_order, unwrapped=unwrapped, sources=sources)
    traces = [
        without_repetitions(with_origin(in_every_reading(add_times, trace), log))
        for trace in read(log)
    ]
    return [_with_losses(trace, unwrapped, sources) for trace in traces]


def _with_losses(trace: Trace, unwrapped: Unwrapped, sources: Sequence[str]) -> Trace:
    """Adds the lines of some sources that the wrapper has lost."""
    lost = unwrapped.losses_of(sources)
    if not lost.count:
        return trace
    return in_every_reading(
        lambda reading: replace(reading, set_aside=lost + reading.set_aside), trace
    )


def _each(
    unwrapped: Unwrapped,
    sources: Sequence[str],
    read: Read,
    with_times: bool,
    clues: Clues | None = None,
) -> list[Trace]:
    """Reads the log of each source, and joins them.

    clues: how to judge the lines of a source that cannot be read.
    """
    if len(sources) == 1:
        return _together(unwrapped, sources, read, with_times)
    logs = {source: unwrapped.log([source], with_times=with_times) for source in sources}
    outcomes = dict(
        zip(sources, try_each([partial(read, log) for log in logs.values()]), strict=True)
    )
    errors = {
        source: error for source, error in outcomes.items() if isinstance(error, TracekitError)
    }
    for error in errors.values():
        if error.code not in MISFITS or len(errors) == len(sources):
            raise error

    parts = [
        in_every_reading(
            partial(in_wrapper_order, unwrapped=unwrapped, sources=[source]),
            without_repetitions(trace),
        )
        for source, traces in outcomes.items()
        if isinstance(traces, list)
        for trace in traces
    ]
    with suppress(TracekitError):
        run = _with_losses(_join(parts, unwrapped, logs), unwrapped, sources)
        idle = [source for source, error in errors.items() if error.kind is ErrorKind.ALL_IGNORED]
        run = _with_unread(
            run, unwrapped, [s for s in errors if s not in idle], clues or Clues(by_words=True)
        )
        return [_with_unread(run, unwrapped, idle, Clues(dismissed=("...",)))]
    # the lines name their processes, and some move about
    return _together(unwrapped, sources, read, with_times)


def _join(parts: list[Trace], unwrapped: Unwrapped, logs: Mapping[str, Path]) -> Trace:
    """Joins the sources' traces."""
    has_lines_only = all(has_line_order(part) and "time_ns" not in part for part in parts)
    if len(parts) > 1:
        parts = [in_every_reading(without_line_order, part) for part in parts]
    run = with_origin(join(align(merge_traced(parts))), *logs.values())
    run = on_machine(run, None)  # All containers in one file are one source of times.
    if not ordering_clock(run) and (has_lines_only or needs_real_time(run)):
        run = in_every_reading(partial(_in_line_order, unwrapped=unwrapped), run)
    return replace(run, path=str(unwrapped.path))


def _in_line_order(trace: Trace, unwrapped: Unwrapped) -> Trace:
    line = trace.get("line")
    if line is None:
        return trace
    rows = np.searchsorted(unwrapped.lines.numbers, line.array)
    source = unwrapped.source_codes.take(rows, mode="clip")
    return order_sources(by_lines(trace), source, unwrapped.source_codes)


def _with_unread(trace: Trace, unwrapped: Unwrapped, sources: Sequence[str], clues: Clues) -> Trace:
    """Accounts for the lines of sources that gave no event."""
    unread: list[Account] = []
    for source in sources:
        log = unwrapped.log([source])
        account, _ = Ledger(log.name, UNREAD, log.read_bytes()).settle(clues, trace)
        only_account = replace(trace, columns={}, inferred=(), accounts=(account,))
        unread += with_origin(only_account, log).accounts
    return in_every_reading(partial(_add_accounts, accounts=unread), trace) if unread else trace


def _add_accounts(trace: Trace, accounts: Sequence[Account]) -> Trace:
    return replace(trace, accounts=(*trace.accounts, *accounts))
