"""What is known of each growing log, and the run that they make together."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from tracekit.analysis.follow.inputs import Arrival
from tracekit.analysis.follow.recent import FileTail
from tracekit.analysis.follow.state import Event, LogState, Loss, Mode
from tracekit.analysis.parts.linking import as_one_log, is_unlinked, without_open_links
from tracekit.analysis.parts.rows import stack
from tracekit.analysis.parts.sample import sample_of
from tracekit.analysis.parts.stats import ChunkSummary, sample_of_log
from tracekit.base.statements import Key, without_key
from tracekit.inputs.assemble.ordering import in_real_order, with_doubts_of_order
from tracekit.inputs.config import Config
from tracekit.inputs.read.chunk_scope import not_in_chunks
from tracekit.inputs.recognize.choice import has_lines
from tracekit.inputs.whole.many_files import Origins
from tracekit.inputs.whole.runs import as_run, join_aligned
from tracekit.trace.damage.repetitions import without_repetitions
from tracekit.trace.provenance.accounts import DRAFTED
from tracekit.trace.provenance.guesses import in_every_reading
from tracekit.trace.provenance.marks import SAMPLED
from tracekit.trace.schema import Kind
from tracekit.trace.trace import WEIGHT, SetAside, SetAsides, Trace
lazy from tracekit.inputs.assemble.described_runs import group_described
lazy from tracekit.inputs.read.descriptions.doubts.unused_templates import (
    UnusedTemplate,
    find_unused,
)

SPREAD = 256
"""How many evenly spread rows a log's sample has."""
LOST_LINES = "lines may have been lost"


@dataclass
class FollowedLog:
    """One log of the run.

    Attributes
    ----------
    name: as the user gave it.
    position, logs_calls_at_end: as in its latest `Arrival`.
    events: how many it has had.
    chunks: the rows that have not been handed to the windows.
    summary: has the log's sample with its latest metadata, and its clients' overlap so far.
    repeats: the guess that no line was shipped twice, if two chunks have given cause for one.
    lines: the last lines, which a pipe does not give twice. They are not saved.
    """

    name: str
    state: LogState = field(default_factory=LogState)
    position: Mapping[str, Any] | None = None
    logs_calls_at_end: bool = False
    events: int = 0
    chunks: list[Trace] = field(default_factory=list)
    summary: ChunkSummary | None = None
    repeats: tuple[str, ...] = ()
    lines: FileTail | None = None

    @property
    def file(self) -> Path | None:
        """Where its lines can be read again."""
        if Path(self.name).is_file():
            return Path(self.name)
        return self.lines.as_file() if self.lines else None

    @property
    def sample(self) -> Trace:
        """An example of everything that it records. It must have a summary."""
        assert self.summary is not None
        return self.summary.sample

    @property
    def waiting(self) -> int:
        """How many rows have not been handed to the windows."""
        return sum(map(len, self.chunks))

    @property
    def has_calls(self) -> bool:
        """Whether it has recorded a client's operation."""
        if self.summary is None:
            return False
        return bool(self.sample.is_kind(Kind.INVOKE, Kind.OK, Kind.FAIL, Kind.INFO).any())

    @property
    def is_of_server(self) -> bool:
        """Whether it is reread and has no calls.

        Such a log may have a line about elections once in a month.
        """
        return Mode.REREAD in self.state and not self.has_calls

    def add(self, arrival: Arrival) -> None:
        """Takes what has been read."""
        self.state.handle(arrival.outcome)
        self.position = arrival.position or self.position
        self.lines = arrival.lines or self.lines
        self.logs_calls_at_end = arrival.logs_calls_at_end

        if arrival.is_reread:
            self._replace_rows(arrival)
        elif arrival.rows is not None and arrival.summary is not None:
            self._add_rows(arrival.rows, arrival.summary)

        if arrival.lost:
            self.state.handle(Event.LOSS_SUSPECTED, arrival.lost)
        # No later row can show that nothing was lost.
        if arrival.is_loss_earlier or self.state.has_ended:
            self.state.handle(Event.GAP_POSSIBLE)

    def _replace_rows(self, arrival: Arrival) -> None:
        if arrival.lost:
            self.state.handle(Event.LINES_LOST, arrival.lost)
        if arrival.rows is not None and Mode.FROZEN not in self.state:
            self.state.handle(Event.REREAD)
            self.summary = arrival.summary
            self.events = len(arrival.rows)
            self.chunks = [arrival.rows]
        self.logs_calls_at_end = self.has_calls

    def _add_rows(self, rows: Trace, summary: ChunkSummary) -> None:
        if len(rows):
            self.state.handle(Event.GOT_ROWS)
            if Loss.SUSPECTED in self.state:
                is_seamless = self._goes_on_with(rows)
                self.state.handle(Event.SEQ_CONTINUED if is_seamless else Event.GAP_POSSIBLE)
        self.events += len(rows)
        self.chunks.append(rows)
        if self.summary is not None:
            sample, overlap = sample_of_log([self.summary, summary])
            self.repeats = self.repeats or sample.inferred[len(summary.sample.inferred) :]
            sample = replace(sample_of(sample, SPREAD), inferred=summary.sample.inferred)
            summary = replace(summary, sample=sample, stats=replace(summary.stats, overlap=overlap))
        self.summary = summary

    def _goes_on_with(self, rows: Trace) -> bool:
        """Whether the log has one process, whose recorded `seq` continues in these rows."""
        if not self.events or not rows.numbered:
            return False
        names = {
            trace.processes[code]
            for trace in (self.sample, rows)
            for code in set(trace.process.tolist())
        }
        return len(names) == 1 and int(rows.seq[0]) == int(self.sample.seq.max()) + 1

    def rows(self) -> Trace:
        """The rows that have not been handed to the windows. It must have a summary."""
        self.chunks = [stack(self.chunks)]
        return self.chunks[0]


def while_growing(log: FollowedLog) -> FollowedLog:
    """Returns a log without what only the end of the run can link.

    Logs that have any such thing are reread.
    """
    if Mode.REREAD not in log.state or not is_unlinked(log.sample):
        return log
    rows = in_every_reading(without_open_links, log.rows())
    return replace(log, chunks=[rows], summary=ChunkSummary.of(rows))


def find_unused_templates(logs: Sequence[FollowedLog], config: Config) -> Iterator[UnusedTemplate]:
    """Yields the templates without a match, if all lines were read. Raises like `find_unused`."""
    if any(log.state.is_behind or log.state.lost for log in logs):
        return
    read = [log for log in logs if log.summary]
    choices = dict.fromkeys(choice for log in read for choice in config.settings(log.name).from_)
    for choice in filter(has_lines, choices):
        own = [log for log in read if choice in config.settings(log.name).from_]
        yield from find_unused(
            choice.load().lines, (account for log in own for account in log.sample.accounts)
        )


def with_servers_joined(logs: Sequence[FollowedLog]) -> list[FollowedLog]:
    """Puts one log in the place of the servers' logs that are reread.

    Joining may change their names and times.
    """
    logs = list(map(while_growing, logs))
    servers = [log for log in logs if log.is_of_server and not is_unlinked(log.sample)]
    if len(servers) < 2:
        return list(logs)
    rows = join_aligned([log.rows() for log in servers])
    joined = replace(
        servers[0],
        events=len(rows),
        chunks=[rows],
        summary=ChunkSummary.of(rows),
        state=LogState.joined([log.state for log in servers]),
    )
    return [joined, *(log for log in logs if all(log is not server for server in servers))]


def freeze(logs: Sequence[FollowedLog]) -> None:
    """Keeps the rows of the logs that are reread as they are, so that windows can have them."""
    joined = {log.name: log for log in with_servers_joined(logs)}
    for log in filter(lambda log: Mode.REREAD in log.state, logs):
        own = joined.get(log.name, FollowedLog(log.name))
        log.events = own.events
        log.chunks = own.chunks
        log.summary = own.summary
        why = f"{log.name} can only be read as a whole, which no longer fits in --max-memory"
        log.state.handle(Event.OUTGREW_MEMORY, why)


def sample_of_run(logs: Sequence[FollowedLog], config: Config) -> Trace:
    """Joins the samples of the logs that have a summary. Raises TracekitError like `join`."""
    samples = {
        log.name: replace(log.sample, inferred=(*log.sample.inferred, *log.repeats))
        for log in logs
        if log.summary
    }
    return _join(samples, logs, config)


def whole_run(logs: Sequence[FollowedLog], config: Config) -> Trace:
    """Joins logs that have handed no row to the windows, as if they had been read at once."""

    def read_at_once(rows: Trace) -> Trace:
        if rows.run.is_described:  # Only the reader saw the text that its guess rests on.
            return without_repetitions(rows)
        inferred = without_key(rows.inferred, Key.REPEATS)
        return without_repetitions(replace(rows, inferred=inferred))

    return _join({log.name: read_at_once(log.rows()) for log in logs if log.summary}, logs, config)


def _join(traces: Mapping[str, Trace], logs: Sequence[FollowedLog], config: Config) -> Trace:
    origins: Origins = {}
    for log in (log for log in logs if log.name in traces):
        rows = traces[log.name] if Mode.REREAD in log.state else as_one_log(traces[log.name])
        rows = with_doubts_of_order(rows) if WEIGHT in rows else in_real_order(rows)
        origins[rows.declaring(config.settings(log.name).complete, None)] = (log.name,)
    run = as_run(_only_run(origins), config)
    if any(account.reader == DRAFTED for account in run.accounts):
        # A violation's lines are read again, to see whether the draft has misread them.
        run = replace(run, files=tuple(filter(None, (log.file for log in logs))))
    for log in logs:
        if log.state.lost:
            entry = SetAside(log.name, LOST_LINES, log.state.lost)
            run = replace(
                with_unknown_calls(run, log.state.lost),
                set_aside=SetAsides.of([entry]) + run.set_aside,
            )
    return run


def _only_run(logs: Origins) -> Origins:
    """Raises TracekitError TK114 if `new-run` lines put the logs' events in different runs."""
    if not any(map(is_unlinked, logs)):
        return logs
    first, *others = group_described(logs, lambda alike: [alike], join=True)
    if others:
        names = ", ".join(name for (name,) in logs.values())
        raise not_in_chunks(names, "several runs (new-run)", "name the logs of one run")
    return first


def with_unknown_calls(trace: Trace, why: str) -> Trace:
    """Declares that operations which the trace lacks may have taken effect at any time."""
    return replace(trace, run=replace(trace.run, other={SAMPLED: why, **trace.run.other}))
