"""Joins the logs of several processes into the trace of one execution."""

import json
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import fields, replace
from functools import partial, reduce
from itertools import combinations, pairwise
from operator import add
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

from tracekit.base.arrays import concat, max_by_group, min_by_group, unique
from tracekit.base.statements import Assumed, Key, Statement, has_key, without_key, worded
from tracekit.errors import TracekitError
from tracekit.trace.building.vectors import VECTORS, reorder
from tracekit.trace.columns import AnyColumn, Column, ListColumn, concatenate_alike, from_arrow
from tracekit.trace.origins.subjects import joint_claims, joint_questions
from tracekit.trace.provenance.accounts import about_whole_run, joint_accounts
from tracekit.trace.provenance.guesses import SETTLED, joint_guesses
from tracekit.trace.provenance.marks import SEVERAL_TESTS, TEST
from tracekit.trace.run import DECLARED, Run
from tracekit.trace.schema import NEMESIS, Kind
from tracekit.trace.trace import SetAsides, Trace, process_order, without_columns
from tracekit.trace.values.long_integers import keep_digits
lazy from tracekit.trace.building.components import share_names
lazy from tracekit.trace.building.interleaving import number_by_time
lazy from tracekit.trace.origins.time_sources import joint_sources

NO_ORDER_ACROSS_LOGS = worded(
    "each log numbers its own events, so `index` does not order events across logs",
    "the order of lines or their numbers counts only within each log",
)


def as_log(trace: Trace) -> Trace:
    """Marks what a partial log shows to be missing as not covered, and says so in `inferred`.

    A process is missing if a vector clock or a received message names it but it has no events. Its
    start is missing if its `seq` does not begin at 0. The run's own declarations take precedence.
    """
    return with_coverage(trace, first_seqs(trace), mentioned_processes(trace))


def with_coverage(trace: Trace, first: Mapping[str, int], mentioned: Iterable[str]) -> Trace:
    """Does what `as_log` does, given the `first_seqs` and the `mentioned_processes` of the log."""
    absent = [name for name in mentioned if name not in first and name != NEMESIS]
    late = [name for name, place in first.items() if place > 0 and name != NEMESIS]
    coverage: dict[str, Mapping[str, bool]] = {name: {"start": False, "end": True} for name in late}
    coverage.update((name, {"start": False, "end": False}) for name in absent)
    notes = tuple(
        Statement(
            Assumed.READER, f"{what} of {_list(names)} are not recorded", key=Key.ABSENT_EVENTS
        )
        for what, names in (("the events", absent), ("the first events", late))
        if names
    )
    coverage.update(trace.run.coverage)
    return replace(
        trace, run=replace(trace.run, coverage=coverage), inferred=(*trace.inferred, *notes)
    )


def index_from_line_order(why: str = "", *, is_declared: bool = False) -> Statement:
    """Says that a reader made up `index` from line order.

    `join` drops this statement together with the column.
    """
    return Statement(
        Assumed.READER,
        "events are in the order of their lines" + (f" ({why})" if why else ""),
        key=Key.LINE_ORDER,
        routine=True,
        **({DECLARED: True} if is_declared else {}),
    )


def has_line_order(trace: Trace) -> bool:
    """Whether the trace's `index` is only the order of its lines."""
    return has_key(trace.inferred, Key.LINE_ORDER)


def without_line_order(trace: Trace) -> Trace:
    """Drops an `index` that is only the order of the lines."""
    return _without_index(trace) if has_line_order(trace) else trace


def _without_index(trace: Trace, *notes: str) -> Trace:
    inferred = (*without_key(trace.inferred, Key.LINE_ORDER), *notes)
    return replace(without_columns(trace, ["index"]), inferred=inferred)


def join(traces: Sequence[Trace], *, is_asked: bool = False, by_time: bool = False) -> Trace:
    """Concatenates the logs of an execution's processes.

    O(n) for n events, and O(n p) for their clocks.

    - A process may appear in several logs only if their sequence numbers continue each other.
    - Skipped rows add up, and the result is complete only if every log is.
    - A process's own log overrides what other logs say about its `coverage`.
    - An `index` orders the events of one recorder only. If several logs have one, it is dropped,
      and the trace says so.
    - Logs with the same file name keep their folders in `source`.
    - Each log is a source of times; see `tracekit.trace.origins.time_sources`.

    Parameters
    ----------
    is_asked: whether the user says that the logs are one run. They may then name different systems,
        and times order a process's events if its logs record no `seq`.
    by_time: whether the user says that they do so even if those logs overlap.

    Raises
    ------
    TracekitError: TK207 if the vector clocks are too large, TK208 if a process is in two unrelated
        logs, TK209 if the logs declare different runs.
    """
    if len(traces) == 1:
        return traces[0]
    join_again = partial(join, is_asked=is_asked, by_time=by_time)
    guesses = joint_guesses(traces, join_again)
    if combine := next((trace.fragment.combine for trace in traces if trace.fragment), None):
        fragments = [
            trace for trace in traces if trace.fragment and trace.fragment.combine is combine
        ]
        run = join_again(combine(fragments, [trace for trace in traces if trace not in fragments]))
        if by_file := joint_sources(traces):  # The format may merge files, and rename processes.
            sources = {name: by_file.get(name, name) for name in first_seqs(run)}
            run = replace(run, run=replace(run.run, sources=sources))
        # The format rebuilds its events, and knows nothing of the order in which it got its lines.
        about_order = [guess for guess in guesses.values() if SETTLED in guess.facts]
        others = (phrase for phrase in run.inferred if phrase not in about_order)
        return replace(run, inferred=(*others, *about_order))

    _refuse_spans(traces)
    shared = shared_without_seq(traces) if is_asked else []
    _require_continuation(traces, set(shared))
    run = _concatenate_logs(_with_one_system(traces) if is_asked else traces, guesses)
    if shared:
        return number_by_time(run, traces, shared, may_overlap=by_time)
    return run


def shared_without_seq(traces: Sequence[Trace]) -> list[str]:
    """Returns the processes that are in several logs, none of which records `seq`."""
    logs = Counter(name for trace in traces for name in first_seqs(trace))
    numbered = {name for trace in traces if trace.numbered for name in first_seqs(trace)}
    return [name for name, number in logs.items() if number > 1 and name not in numbered]


def _with_one_system(traces: Sequence[Trace]) -> list[Trace]:
    system = " and ".join(dict.fromkeys(trace.run.system for trace in traces if trace.run.system))
    return [replace(trace, run=replace(trace.run, system=system or None)) for trace in traces]


def _concatenate_logs(traces: Sequence[Trace], guesses: Mapping[str, str]) -> Trace:
    traces = disambiguate_sources(_without_own_index(traces))
    traces = keep_digits(traces)
    if any(has_key(trace.inferred, Key.COMPONENTS) for trace in traces):
        traces = share_names(traces)
    with_events = dict.fromkeys(name for trace in traces for name in first_seqs(trace))
    every_process = [name for trace in traces for name in trace.processes]

    # Among the components of the clocks, the processes that have events come first.
    components = _components(traces)
    active = [name for name in with_events if name in components]
    silent = [name for name in components if name not in active]
    processes, count = process_order([*with_events, *every_process], [*active, *silent])
    codes = _new_codes(traces, processes)

    column_names = dict.fromkeys(name for trace in traces for name in trace.columns)
    inferred = dict.fromkeys(
        phrase for trace in traces for phrase in without_key(trace.inferred, Key.ABSENT_EVENTS)
    )
    accounts = [account for trace in traces for account in trace.accounts]
    in_incomplete_logs = (first_seqs(trace) for trace in traces if not trace.complete)

    joined = Trace(
        processes=processes,
        components=count,
        process=np.concatenate(
            [code[trace.process] for code, trace in zip(codes, traces, strict=True)]
        ),
        seq=np.concatenate([trace.seq for trace in traces]),
        kind=np.concatenate([trace.kind for trace in traces]),
        columns={name: _column(name, traces, codes) for name in column_names},
        run=_merge_runs(traces, set(with_events.keys())),
        set_aside=reduce(add, (trace.set_aside for trace in traces), SetAsides()),
        complete=all(trace.complete for trace in traces),
        numbered=all(trace.numbered for trace in traces),
        closed=frozenset(with_events.keys()).difference(*in_incomplete_logs),
        path=joint_path(traces),
        inferred=about_whole_run((guesses.get(phrase, phrase) for phrase in inferred), accounts),
        accounts=joint_accounts(accounts),
    )
    return as_log(joined)


def in_sequence(earlier: Trace, later: Trace) -> Trace:
    """Concatenates two stretches of one log. The result has the metadata of the later one."""
    traces = keep_digits([earlier, later])
    names = earlier.processes + later.processes
    processes, count = process_order(names, list(_components(traces)))
    codes = _new_codes(traces, processes)
    column_names = dict.fromkeys(name for trace in traces for name in trace.columns)

    kept = None
    if earlier.kept is not None and later.kept is not None:
        kept = concat(earlier.kept, later.kept)

    return replace(
        later,
        processes=processes,
        components=count,
        process=concat(codes[0][earlier.process], codes[1][later.process]),
        seq=concat(earlier.seq, later.seq),
        kind=concat(earlier.kind, later.kind),
        columns={name: _column(name, traces, codes) for name in column_names},
        kept=kept,
    )


def _components(traces: Sequence[Trace]) -> dict[str, None]:
    """Returns the processes that have a component in the vector clocks of any trace, in order."""
    return dict.fromkeys(name for trace in traces for name in trace.processes[: trace.components])


def _new_codes(traces: Sequence[Trace], processes: Sequence[str]) -> list[NDArray[np.int32]]:
    """Returns, for each trace, the position of each of its processes in `processes`."""
    code_of = {name: code for code, name in enumerate(processes)}
    return [np.array([code_of[name] for name in trace.processes], np.int32) for trace in traces]


def _refuse_spans(traces: Sequence[Trace]) -> None:
    """Refuses several files of spans.

    Each numbers its messages from 0, so their ids would collide.
    """
    numbered = [
        t
        for t in traces
        if "span.id" in t and (ids := t.get("message")) is not None and ids.texts is None
    ]
    if len(numbered) > 1:
        raise TracekitError(
            "TK240",
            "these span files cannot be joined",
            at=_paths(numbered),
            help=(
                "analyze them with --separate; tracekit explain TK240 says which files can be "
                "merged"
            ),
        )


def _without_own_index(traces: Sequence[Trace]) -> list[Trace]:
    if sum("index" in trace for trace in traces) < 2:
        return list(traces)
    return [_without_index(trace, NO_ORDER_ACROSS_LOGS) for trace in traces]


def disambiguate_sources(traces: Sequence[Trace]) -> list[Trace]:
    """Prefixes the folder to file names that several logs share."""
    names = [Path(trace.path or "").name for trace in traces]
    return [
        in_folder(trace) if trace.path and names.count(name) > 1 else trace
        for trace, name in zip(traces, names, strict=True)
    ]


def in_folder(trace: Trace) -> Trace:
    """Prefixes the folder to the name of the log's own file in `source`."""
    path = Path(trace.path or "")
    source = trace.get("source")
    if source is None or source.texts is None:
        return trace
    texts = [
        f"{path.parent.name}/{text}" if text == path.name else text
        for text in source.texts.to_pylist()
    ]
    return replace(
        trace,
        columns={**trace.columns, "source": replace(source, texts=pa.array(texts, pa.string()))},
    )


def first_seqs(trace: Trace) -> dict[str, int]:
    """Returns the smallest seq of each process that has events, in the order of the processes."""
    first = min_by_group(trace.process, trace.seq, len(trace.processes), np.iinfo(np.int64).max)
    present = np.bincount(trace.process, minlength=len(trace.processes)) > 0
    return {name: int(first[code]) for code, name in enumerate(trace.processes) if present[code]}


def mentioned_processes(trace: Trace) -> dict[str, None]:
    """Returns the processes that must have had events.

    These are the components of clocks, and the senders of received messages.
    """
    named = dict.fromkeys(trace.processes[: trace.components] if "vclock" in trace else ())
    peer = trace.get("peer")
    message = trace.get("message")
    if peer is not None and peer.texts is not None and message is not None:
        received = (trace.kind == Kind.RECEIVE) & message.filled & peer.filled
        named.update(dict.fromkeys(peer.text(code) for code in unique(peer.array[received])))
    return named


def _list(names: Sequence[str]) -> str:
    return ", ".join(names[:5]) + (f" and {len(names) - 5} more" if len(names) > 5 else "")


def _paths(traces: Iterable[Trace]) -> str:
    return ", ".join(trace.path or "a trace" for trace in traces)


def joint_path(traces: Iterable[Trace]) -> str:
    """Returns the `path` of the run that some logs make up."""
    return ", ".join(Path(trace.path or "a trace").name for trace in traces)


def with_accounts_of(traces: Sequence[Trace], merged: Trace) -> Trace:
    """Gives a run that a format has built anew the accounts and the skipped input of its logs."""
    accounts = tuple(account for trace in traces for account in trace.accounts)
    skipped = sum((trace.set_aside for trace in traces), SetAsides())
    return replace(merged, accounts=accounts, set_aside=skipped + merged.set_aside)


def _require_continuation(traces: Sequence[Trace], exempt: set[str]) -> None:
    """Requires a process's logs to continue each other, as rotated logs do.

    Otherwise two processes share a name.
    """
    spans: dict[str, list[tuple[int, int, Trace]]] = {}
    for trace in traces:
        last = max_by_group(trace.process, trace.seq, len(trace.processes), -1)
        for name, first in first_seqs(trace).items():
            spans.setdefault(name, []).append((first, int(last[trace.process_code(name)]), trace))
    for name, parts in spans.items():
        if name in exempt:
            continue
        parts.sort(key=lambda part: part[:2])
        for (_, end, before), (start, _, after) in pairwise(parts):
            if start <= end and not (before.numbered or after.numbered):
                raise TracekitError(
                    "TK208",
                    f"process {name} is in two logs",
                    at=_paths((before, after)),
                    help="add --join if one continues the other, or put each run in its own folder",
                )
            gap = start != end + 1 and not before.set_aside.count
            if start <= end or gap:
                raise TracekitError(
                    "TK208",
                    f"process {name} is in two logs that do not continue each other",
                    at=_paths((before, after)),
                    found=f"seq up to {end}, then from {start}",
                    want=f"seq continuing from {end + 1}, as in a rotated log",
                    help=(
                        "give each process its own name; a restarted process must continue its own "
                        "log"
                    ),
                )


def _column(name: str, traces: Sequence[Trace], codes: Sequence[NDArray[np.int32]]) -> AnyColumn:
    """Returns a column for all rows, with absent values for the logs that lack it."""
    parts: list[AnyColumn | None] = []
    for trace, code in zip(traces, codes, strict=True):
        column = trace.columns.get(name)
        if name in VECTORS and isinstance(column, ListColumn):
            column = reorder(column, code[: trace.components].astype(np.int64), trace.path or name)
        parts.append(column if column is not None and column.filled.any() else None)
    return concatenate(parts, [len(trace) for trace in traces])


def concatenate(parts: Sequence[AnyColumn | None], rows: Sequence[int]) -> AnyColumn:
    """Concatenates columns. A missing one contributes as many absent values as it has rows."""
    alike = [part for part in parts if isinstance(part, Column)]
    if len(alike) == len(parts) and len({(part.dtype, part.texts is None) for part in alike}) == 1:
        return concatenate_alike(alike)

    # A column without values says nothing about its type, so it counts only if all are empty.
    with_values = [part if part is not None and part.filled.any() else None for part in parts]
    if any(part is not None for part in with_values):
        parts = with_values
    shapes = {
        (type(part), type(getattr(part, "items", None))) for part in parts if part is not None
    }
    if len(shapes) == 1 and shapes.pop()[0] is ListColumn:
        return _concatenate_lists(parts, rows)

    arrays = [pa.nulls(n) if p is None else _scalars(p) for p, n in zip(parts, rows, strict=True)]
    kinds = {a.type for a in arrays} - {pa.null()}

    # Only some logs' clocks are stored in 32 bits.
    if pa.int64() in kinds:
        kinds.discard(pa.int32())

    if len(kinds) == 1:
        target = kinds.pop()
    elif kinds == {pa.int64(), pa.float64()}:
        target = pa.float64()
    else:
        target = pa.string()

    if pa.types.is_dictionary(target) or target == pa.string():
        arrays = [
            a if pa.types.is_dictionary(a.type) else a.cast(pa.string()).dictionary_encode()
            for a in arrays
        ]
    else:
        arrays = [a.cast(target, safe=False) for a in arrays]  # See `keep_digits`.
    return from_arrow(pa.chunked_array(arrays))


def _scalars(column: AnyColumn) -> pa.Array:
    """Converts a column to Arrow.

    Lists become JSON, because another log has this field with another type.
    """
    if isinstance(column, Column):
        return column.to_arrow()
    return pa.array(
        [
            None if (v := column.at(row)) is None else json.dumps(v, separators=(",", ":"))
            for row in range(len(column))
        ],
        pa.string(),
    )


def _concatenate_lists(parts: Sequence[AnyColumn | None], rows: Sequence[int]) -> ListColumn:
    lengths = [
        np.diff(p.bounds) if isinstance(p, ListColumn) else np.zeros(n, int)
        for p, n in zip(parts, rows, strict=True)
    ]
    present = np.concatenate(
        [np.zeros(n, np.bool_) if p is None else p.filled for p, n in zip(parts, rows, strict=True)]
    )
    some = [part for part in parts if isinstance(part, ListColumn)]
    sizes = [int(part.bounds[-1]) for part in some]
    items: Any
    if isinstance(some[0].items, Column):
        items = concatenate([part.items for part in some if isinstance(part.items, Column)], sizes)
    else:
        members = [part.items for part in some if not isinstance(part.items, Column)]
        names = dict.fromkeys(name for member in members for name in member)
        items = {
            name: concatenate([member.get(name) for member in members], sizes) for name in names
        }
    offsets = np.concatenate([[0], np.cumsum(np.concatenate(lengths), dtype=np.int64)])
    return ListColumn(offsets, items, None if present.all() else present)


def _merge_runs(traces: Sequence[Trace], here: set[str]) -> Run:
    """Merges the declarations of all logs."""
    merged: dict[str, Any] = {}
    for entry in fields(Run):
        values = [(getattr(trace.run, entry.name), trace) for trace in traces]
        if entry.name == "coverage":
            merged[entry.name] = _merge_coverage(traces, here)
        elif entry.name == "sources":
            merged[entry.name] = joint_sources(traces)
        elif entry.name == "claims":
            merged[entry.name] = joint_claims(traces)
        elif entry.name == "unsure":
            merged[entry.name] = joint_questions(traces)
        elif entry.name in (
            "byzantine",
            "undecidable",
            "unread",
            "broken_assumptions",
            "ignored_columns",
        ):
            merged[entry.name] = tuple(
                dict.fromkeys(member for members, _ in values for member in members)
            )
        elif isinstance(values[0][0], Mapping):
            merged[entry.name] = _common_entries(entry.name, values)
        else:
            merged[entry.name] = _common_value(
                entry.name, [(v, trace) for v, trace in values if v is not None]
            )
    return Run(**merged)


def _merge_coverage(traces: Sequence[Trace], here: set[str]) -> dict[str, Mapping[str, bool]]:
    """Merges coverage.

    A process that has events is described only by the logs that contain them.
    """
    coverage: dict[str, Mapping[str, bool]] = {}
    inferred = [has_key(trace.inferred, Key.ABSENT_EVENTS) for trace in traces]
    for trace, guessed in zip(traces, inferred, strict=True):
        own = first_seqs(trace)
        for name, ends in trace.run.coverage.items():
            if name in own or name not in here:
                if guessed and own.get(name, 0) > 0:
                    # another log may have the first events; `as_log` checks the result again
                    ends = {**ends, "start": True}
                    if ends.get("end", True):
                        continue
                before = coverage.get(name, {})
                coverage[name] = {
                    end: ends.get(end, True) and before.get(end, True) for end in ("start", "end")
                }
    return coverage


def _common_entries(what: str, values: Sequence[tuple[Mapping[str, Any], Trace]]) -> dict[str, Any]:
    keys = dict.fromkeys(key for value, _ in values for key in value)
    if sum(TEST in value for value, _ in values) > 1:  # Such a run is not that of one test.
        del keys[TEST]
    common = {
        key: _common_value(f"{what}.{key}", [(v[key], t) for v, t in values if key in v])
        for key in keys
        if key != SEVERAL_TESTS
    }
    # Joined logs cannot be taken apart by their lines, so it only matters that there are tests.
    if SEVERAL_TESTS in keys:
        common[SEVERAL_TESTS] = next(v[SEVERAL_TESTS] for v, _ in values if SEVERAL_TESTS in v)
    return common


def _common_value(what: str, values: Sequence[tuple[Any, Trace]]) -> Any:
    for (one, first), (other, second) in combinations(values, 2):
        if one != other:
            raise TracekitError(
                "TK209",
                f"the logs declare different runs: {what} differs",
                at=_paths((first, second)),
                found=f"{str(one)[:60]} and {str(other)[:60]}",
                want="logs of one run",
            )
    return values[0][0] if values else None
