"""Builds the unlinked trace of one run in one log, with the parts that every mapping uses."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import concat
from tracekit.inputs.parse.times.columns import Times
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.accounts.rejects import Rejects
from tracekit.inputs.read.descriptions.doubts.paxos_instances import doubt_instances
from tracekit.inputs.read.descriptions.events import HAS_ENTRY, ORIGIN, WHOLE, Translator
from tracekit.inputs.read.descriptions.linking.names import resolve_names
from tracekit.inputs.read.descriptions.linking.single_process import FILE, PLACEHOLDER
from tracekit.inputs.read.descriptions.linking.snapshots import BY_CHANNEL, BY_PROCESS
from tracekit.inputs.read.descriptions.linking.vectors import AS_WRITTEN, with_processes
from tracekit.inputs.read.descriptions.log import DescribedLog, deduplicate
from tracekit.inputs.read.descriptions.operations.calls import (
    complete_calls,
    infer_starts,
    take_process_from_call,
)
from tracekit.inputs.read.descriptions.operations.transactions import (
    doubt_single_calls,
    group_statements,
)
from tracekit.inputs.read.language.claims import choose_claims, find_undecidable
from tracekit.inputs.read.language.description import Description
from tracekit.inputs.read.language.line import Clause, Line
from tracekit.inputs.read.language.mapping import Source
from tracekit.inputs.read.mappings.events.building import build_trace
from tracekit.inputs.read.mappings.events.column_reader import ColumnReader
from tracekit.inputs.read.mappings.events.from_rows import Events
from tracekit.inputs.read.mappings.events.timing import Timeline, guess_date_order
from tracekit.inputs.read.mappings.guessing import Guesses
from tracekit.inputs.read.tables.records import as_strings
from tracekit.inputs.read.tables.table import LogTable
from tracekit.order.precedence.real_time import break_ties
from tracekit.trace.columns import from_arrow
from tracekit.trace.join import without_line_order
from tracekit.trace.provenance.marks import (
    DESCRIBED,
    LATE_RELEASES,
    NO_TXN,
    ONE_LINE_CALLS,
    UNLINKED,
)
from tracekit.trace.run import Run
from tracekit.trace.schema import NEMESIS
from tracekit.trace.trace import TIME_IS, Trace
from tracekit.vocabulary.raft_verbs import ENTRY_COMMAND, ENTRY_TERM

FROM_OUTSIDE = {"crash": "fault.kill", "restart": "fault.kill-end"}
RECENT_NS = 10**18
"""A larger number counts from 1970. A smaller one may be an uptime, which can start again."""


def build_run(
    path: Path, events: Events, translator: Translator, guesses: Guesses, number: int = 0
) -> Trace:
    """Returns the trace of some events.

    number: how many `new-run` lines precede them.
    """
    log = translator.log
    description = translator.description
    run = _declare(events, description, guesses, number)
    guesses.add_choices_of_draft()
    guess_date_order(translator.parser.dates, guesses)
    guesses.mapping = replace(guesses.mapping, events=(_time_sources(translator.times),))
    events = _with_processes(take_process_from_call(events, log), log)
    if "raft.term" in description.evidence and not log.scope.is_chunked:
        events = _as_faults_if_of_tester(events)
    if not description.evidence.isdisjoint(("paxos.ballot", "paxos.value")):
        guesses.made += doubt_instances(events, description, log)
    if TIME_IS in events.columns and log.scope.is_whole:
        events = infer_starts(events, translator.times, guesses)
    events = _on_one_axis(events, translator, guesses)
    if "f" in events.columns and description.has_transactions:
        events = group_statements(events, log, has_begins=description.has("txn-begin"))
    elif "f" in events.columns:
        guesses.made += doubt_single_calls(events, log)
        steps = {
            column: max(times.step for times in some) for column, some in translator.times.items()
        }
        steps = {column: log.scope.finest(column, step) for column, step in steps.items()}
        events = complete_calls(events, log, steps, guesses)

    columns = {
        name: values for name, values in events.columns.items() if name not in (ORIGIN, WHOLE)
    }
    clocks = {
        name: from_arrow(columns.pop(name).texts())
        for name in AS_WRITTEN.values()
        if name in columns
    }
    entries = _pop_entries(columns) if HAS_ENTRY in columns else {}
    if "commit.vote" in columns and "commit.participants" not in columns:
        columns["commit.participants"] = (
            columns["process"].only(columns["commit.vote"].present).map(lambda name: [name])
        )

    guesses.mapping = replace(guesses.mapping, run=run, processes=())
    reader = ColumnReader(LogTable(log.numbers, pa.nulls(len(log)), {}), Rejects(log.name), guesses)
    trace = build_trace(path, guesses, reader, replace(events, columns=columns))
    trace = _with_lists(replace(trace, columns={**trace.columns, **clocks}), entries)
    if description.names_files:  # A process may have no line that matches.
        idle = log.writers.labels if len(log.writers.labels) > 1 or not len(trace) else ()
        trace = with_processes(trace, list(dict.fromkeys([*trace.processes, *idle])))
    if not len(trace):
        return without_line_order(trace)
    return trace if guesses.mapping.drafted else break_ties(trace)


def _pop_entries(columns: dict[str, Values]) -> dict[str, pa.Array]:
    """Takes the lines' single entries out of the columns, and returns them as lists."""
    has_entry = columns.pop(HAS_ENTRY).present
    absent = Values.absent(len(has_entry))
    terms = as_strings(columns.pop(ENTRY_TERM, absent))
    is_proposed = columns["name"].among(("raft.propose",))
    terms = terms.or_else(as_strings(columns.get("raft.term", absent)).only(is_proposed))
    terms = terms.or_else(Values.constant("-1", len(has_entry))).only(has_entry)
    commands = columns.pop(ENTRY_COMMAND, absent)

    def as_lists(values: Values, item_type: pa.DataType) -> pa.Array:
        bounds = concat(0, np.cumsum(values.present))
        items = values.texts().drop_null().cast(item_type)
        return pa.ListArray.from_arrays(bounds, items, mask=pa.array(~has_entry))

    return {
        "raft.entry_terms": as_lists(terms, pa.int64()),
        "raft.entry_digests": as_lists(commands, pa.string()),
    }


def _with_lists(trace: Trace, lists: Mapping[str, pa.Array]) -> Trace:
    """Adds lists to those that other lines have put in the same columns."""
    columns = dict(trace.columns)
    for name, own in lists.items():
        others = [columns[name].to_arrow().cast(own.type)] if name in columns else []
        columns[name] = from_arrow(pc.coalesce(*others, own))
    return replace(trace, columns=columns)


def _declare(events: Events, description: Description, guesses: Guesses, number: int) -> Run:
    """Returns what the mapping declares, with the checks that its verbs require.

    It also returns what linking needs to know.
    """
    mapping = guesses.mapping
    memory = guesses.scope.memory
    origins = events.columns[ORIGIN].labels if ORIGIN in events.columns else []
    seen = {
        term
        for line, clause in description.events
        if line.at in origins
        for term in description.evidence_of(line, clause)
    }
    if guesses.scope.is_chunked:
        seen.update(memory.get("evidence", ()))
        memory["evidence"] = sorted(seen)

    in_flight = []
    for line, clause in description.events:
        fields = description.fields_of(line, clause)
        if clause.name == "in-flight":
            in_flight.append(BY_CHANNEL if "peer" in fields else BY_PROCESS)
    compared_origins = {
        _origin_of_process(description, line, clause)
        for line, clause in description.events
        if clause.verb.compares
    }
    undescribed = [
        verb for verb in ("committed", "aborted") if not (description.has(verb) or mapping.drafted)
    ]
    facts = {
        "run": number,
        "processes": list(mapping.processes),
        "in_flight": min(in_flight, default=""),
        "compares": sorted(compared_origins),
        "undescribed": undescribed,
        "sections": "process" in description.of_headers,
    }
    run = mapping.run
    if run.claims is None:
        claims = choose_claims(description, seen, is_drafted=mapping.drafted)
        undecidable = (*run.undecidable, *find_undecidable(description, claims))
        run = replace(run, claims=claims, undecidable=undecidable)
    repeats = run.repeats or (None if mapping.drafted else "keep")
    marks: dict[str, object] = (
        {UNLINKED: facts} if mapping.drafted else {UNLINKED: facts, DESCRIBED: True}
    )
    if any("f" in clause.verb.constants for _, clause in description.events):
        marks[ONE_LINE_CALLS] = True
    if description.has_late_releases(is_drafted=mapping.drafted):
        marks[LATE_RELEASES] = True
    evidence = description.evidence
    if "commit.txn" not in evidence and not evidence.isdisjoint(("commit.vote", "commit.decision")):
        marks[NO_TXN] = True
    return replace(run, repeats=repeats, other={**run.other, **marks})


def _origin_of_process(description: Description, line: Line, clause: Clause) -> str:
    if "process" not in description.fields_of(line, clause):
        return FILE
    return PLACEHOLDER if "process" in line.placeholders else "setting"


def _time_sources(times: Mapping[str, Sequence[Times]]) -> tuple[Source, ...]:
    """Returns the lines with which a mapping would declare these times."""
    return tuple(
        Source(column, 0, "", columns=("time",), unit=some[0].unit)
        for column, some in times.items()
    )


def _with_processes(events: Events, log: DescribedLog) -> Events:
    """The writer is the process of the lines that name none.

    If the others all call it ``1``, that is ``node1``.
    """
    named = events.columns["process"]
    if named.present.all():
        return events
    if len(named.labels) == len(log.writers.labels):
        aliases = resolve_names(named.labels, log.writers.labels)
        named = named.map(lambda name: aliases.get(name, name))
    process = deduplicate(named.or_else(log.writers.take(events.rows))).without_unused()
    return replace(events, columns={**events.columns, "process": process})


def _as_faults_if_of_tester(events: Events) -> Events:
    """A log of nothing but faults is the tester's, which cannot place them among a server's lines."""
    columns = events.columns
    kind = columns["kind"]
    if not kind.among((*FROM_OUTSIDE, "fault")).all() or kind.among(("restart",)).all():
        return events
    faults = {
        "name": kind.map(FROM_OUTSIDE.get).or_else(events.column("name")),
        "fault.process": events.column("fault.process").or_else(columns["process"]),
        "process": Values.constant(NEMESIS, len(kind)),
        "kind": Values.constant("fault", len(kind)),
    }
    return replace(events, columns={**columns, **faults})


def _on_one_axis(events: Events, translator: Translator, guesses: Guesses) -> Events:
    columns = dict(events.columns)
    instants = [times for name in ("time_ns", "start") for times in translator.times.get(name, ())]
    zones = {zone for times in instants for zone in times.zones}
    is_marked = translator.line_times is None and not zones and "time_ns" in columns
    if (
        is_marked
        and guesses.mapping.in_order is None
        and columns["time_ns"].integers().max(initial=0) > RECENT_NS
    ):
        # Such a time says when the event happened. Its line may have been written much later.
        guesses.mapping = replace(guesses.mapping, in_order=False)
    log = translator.log
    timeline = Timeline([columns], zones, log.numbers[events.rows], guesses)
    timeline.settle(lambda rows: log.texts_at(events.rows[rows]), _shortened_time(translator))
    return replace(events, columns=columns)


def _shortened_time(translator: Translator) -> str:
    """Returns an example from a column whose times are shortened in the lines of every template."""
    for name in ("start", "time_ns"):
        examples = [times.shortened for times in translator.times.get(name, ())]
        if examples and all(examples):
            return examples[0]
    return ""
