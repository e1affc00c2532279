"""Judges a growing run, and decides which of its violations are certain.

Rows wait in the backlog until every log has passed them, and then make a window. The windows'
results add up to the verdict. So that no violation has to wait for a full window, the backlog is
also judged *ahead*, on a copy. What that finds is certain if no line that is still to come can
precede it, or if it stands although the logs' ends are missing.

A short run never makes a window. At its end it is analyzed whole.
"""

import time
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from math import ceil

import numpy as np

from tracekit.analysis.follow.backlog import ENOUGH, LOGICAL, Backlog, Past, may_have_calls
from tracekit.analysis.follow.groups import (
    MORE_MEMORY,
    Collected,
    Group,
    assign,
    best_splitter,
    copy_of,
    look_ahead,
)
from tracekit.analysis.follow.inputs import Arrival
from tracekit.analysis.follow.keyed_windows import WindowsByKey
from tracekit.analysis.follow.logs import (
    FollowedLog,
    freeze,
    while_growing,
    whole_run,
    with_servers_joined,
    with_unknown_calls,
)
from tracekit.analysis.follow.state import CollectedChecks, Event, RunState, Waiting, WindowedChecks
from tracekit.analysis.parts.analysis import comparable_models
from tracekit.analysis.parts.estimate import analysis_bytes
from tracekit.analysis.parts.judging import Job, judge
from tracekit.analysis.parts.merging import Merged, identity
from tracekit.analysis.parts.ordering import EARLIEST, readings
from tracekit.analysis.parts.splitter import Windower
from tracekit.analysis.parts.splitters.registers import has_offsets
from tracekit.analysis.parts.windows import Windows
from tracekit.analysis.request import Request
from tracekit.base.arrays import Bool, Int64
from tracekit.base.statements import Assumed, Statement, Why, has_code
from tracekit.checks.consistency import ladder
from tracekit.checks.consistency.ladder import LINEARIZABLE
from tracekit.execution import Execution
from tracekit.inputs.config import Config
from tracekit.results import CheckResult, Violation
from tracekit.trace.join import first_seqs
from tracekit.trace.provenance.guesses import in_every_reading
from tracekit.trace.trace import Trace

FIRST_WINDOW = 10
"""The first window is this many horizons long, so that the run has shown what it records."""
MAX_BACKLOG = 500_000
"""How many rows may wait for a log that is behind, if there is memory for them."""
MIN_CALLS = 1000
"""The horizon for clients' events is rounded up to a multiple of this."""
LISTED = 200
"""How many violations of a check are described in one window."""
# A backlog is searched for further culprits this often, or until this many rows have been judged.
MIN_TRIES = 5
TRIED_ROWS = 1_000_000
MAX_CULPRITS = 5000
BYZANTINE_DOMAINS = ("pbft.", "generals.")
AHEAD_BUDGET_S = 1.0
"""The budget of a search when judging ahead. The windows and the end have the user's."""
REST = 4
"""Checks that are judged on all rows so far rest this many times as long as that took."""


@dataclass
class CheckerState:
    """All that must be saved in order to resume.

    Attributes
    ----------
    certain: by check, the result with the certain violations that judging ahead has found.
    culprits: the latest responses that were found not to be linearizable.
    has_more_culprits: whether a window may have had more of them than were looked for.
    printed: by the id of each violation that has been printed, its check.
    """

    logs: list[FollowedLog]
    past: Past = field(default_factory=Past)
    groups: list[Group] = field(default_factory=list)
    certain: dict[str, CheckResult] = field(default_factory=dict)
    culprits: list[str] = field(default_factory=list)
    has_more_culprits: bool = False
    printed: dict[str, str] = field(default_factory=dict)


class Checker:
    """Takes the rows of growing logs, and returns the violations that are certain.

    Some are returned again.

    Attributes
    ----------
    room: the bytes that kept rows and their analysis may take.
    required: the checks that decide, as far as the run has shown.
    measuring: those of them that lack a bound to judge by, and are therefore left out.
    ahead, holding_back: see `Backlog`.
    """

    def __init__(self, progress: CheckerState, config: Config, room: int, horizon: int) -> None:
        self.progress = progress
        self.config = config
        self.room = room
        self.horizon = horizon
        self.settings = config.settings(*(log.name for log in progress.logs))
        self.required: frozenset[str] = frozenset()
        self.expected: frozenset[str] = frozenset()
        self.measuring: frozenset[str] = frozenset()
        self.ahead: set[str] = set()
        self.holding_back: dict[str, int] = {}
        self.state = RunState()
        self._collected_due = 0.0

    @property
    def has_work(self) -> bool:
        """Whether `advance` may find something new."""
        is_due = WindowedChecks.STALE in self.state or self._are_collected_due()
        return is_due and any(log.events for log in self.progress.logs)

    def _are_collected_due(self) -> bool:
        return CollectedChecks.STALE in self.state and time.monotonic() >= self._collected_due

    def receive(self, log: FollowedLog, arrival: Arrival) -> None:
        """Takes what has been read of a log."""
        if arrival.rows is not None:
            self._excuse_by_late_rows(arrival.rows)
        if arrival.is_loss_earlier:
            self._excuse_by_loss(arrival.lost)

        reading_before = log.state.reading
        log.add(arrival)
        if arrival.rows is not None or log.state.reading is not reading_before:
            self.state.handle(Event.LOG_CHANGED)
        if arrival.position is not None:
            self.state.handle(Event.POSITION_MOVED)

    def _excuse_by_loss(self, why: str) -> None:
        """Withdraws the violations that were found before a loss among their events was known."""
        self.progress.certain.clear()
        self._excuse_all(Statement(Why.INPUT_SKIPPED, f"lines may have been lost: {why}"))

    def _excuse_all(self, reason: Statement) -> None:
        for group in self.progress.groups:
            for merged in group.findings.values():
                merged.excuse(reason)

    def _excuse_by_late_rows(self, rows: Trace) -> None:
        """A window's violation stands only if its log was in order."""
        clock = self.progress.past.clock
        violated = [
            (one, merged)
            for one in self.progress.groups
            for merged in one.findings.values()
            if merged.moments
        ]
        if clock is None or clock in LOGICAL or not violated:
            return
        times = readings(rows, clock)
        for group, merged in violated:
            late = np.flatnonzero(
                (times > EARLIEST) & (times < merged.moments[0]) & group.splitter.rows(rows)
            )
            if len(late):
                why = (
                    f"{rows.event(int(late[0]))} happened earlier than the violation but was "
                    "logged later"
                )
                merged.excuse(Statement(Why.ORDER_UNKNOWN, why))

    def advance(self) -> tuple[list[Violation], bool]:
        """Judges what can be judged now. Also returns whether that made a window."""
        backlog = self.backlog()
        if backlog.has_reread_logs and len(backlog) > self._capacity(backlog) // 4:
            freeze(self.progress.logs)
            backlog = self.backlog()

        job = self.plan(backlog)
        has_caught_up = not any(log.state.is_behind for log in self.progress.logs)
        window_size = self._size_of_window(backlog)

        violations = []
        if self._are_collected_due() and (has_caught_up or window_size):
            violations += self._judge_collected(backlog, job)

        if window_size:
            violations += self._make_window(backlog, window_size, job)
        elif WindowedChecks.STALE in self.state:
            if has_caught_up:
                windowed = [group for group in self.progress.groups if isinstance(group, Windows)]
                violations += self.judge_ahead(windowed, backlog, job)
            self.state.handle(Event.JUDGED_WINDOWED)

        self.ahead = backlog.ahead()
        self.holding_back = backlog.holding_back()
        return violations, bool(window_size)

    def _judge_collected(self, backlog: Backlog, job: Job) -> list[Violation]:
        started = time.monotonic()
        collected = [group for group in self.progress.groups if isinstance(group, Collected)]
        violations = self.judge_ahead(collected, backlog, job)
        self._collected_due = time.monotonic() + REST * (time.monotonic() - started)
        self.state.handle(Event.JUDGED_COLLECTED)
        return violations

    def postpone(self) -> None:
        """Does no more work until a log has changed."""
        self.state.handle(Event.POSTPONED)
        self.ahead = set()

    def backlog(self) -> Backlog:
        """Puts the waiting rows in order. Some log must have a summary."""
        logs = with_servers_joined(self.progress.logs)
        return Backlog(logs, self.progress.past, self.config, self.settings.options, self.horizon)

    # Choosing

    def plan(self, backlog: Backlog) -> Job:
        """Gives each required check a group.

        Returns the job for a run that goes on, so that no end marker is due.
        """
        progress = self.progress
        settings = self.settings
        complete_sample = replace(backlog.outline.sample, complete=True)
        outline = replace(backlog.outline, sample=complete_sample, events={})
        sample = Execution(replace(complete_sample, outline=outline), settings.options)

        request = Request.of(settings.check, settings.expect, settings.all, sample)
        applicable = request.applicable(sample)
        chosen, required = request.choose(applicable, sample)
        self.measuring = frozenset(
            name for name in required if not settings.all and chosen[name].only_measures(sample)
        )
        names = set(chosen) if settings.all else required - self.measuring

        if progress.past.sample is None:
            progress.groups = []  # No group has been fed yet, so the choice is still free.
        elif set(sample.trace.byzantine) != set(progress.past.sample.byzantine):
            self._excuse_all(Statement(Why.OTHER_PART, "a process was declared Byzantine later"))

        weaker = names & ladder.implied(LINEARIZABLE)
        if weaker and LINEARIZABLE in applicable and _decides_weaker_models(backlog, sample):
            if LINEARIZABLE in required:
                names = names - weaker
            names = names | {LINEARIZABLE}

        assign(progress.groups, names, sample, progress.past.sample, self.horizon)
        self._size_groups(backlog, complete_sample)

        self.required = frozenset(required)
        self.expected = request.expected_by_name
        deciding = self.required | (names & {LINEARIZABLE})
        options = replace(settings.options, listed=LISTED)
        return Job(
            outline=outline,
            options=options,
            required=deciding,
            asked=request.asked,
            named=frozenset(request.patterns),
            everything=settings.all,
        )

    def _size_groups(self, backlog: Backlog, sample: Trace) -> None:
        """Shares the memory among the groups that are still running."""
        running = [group for group in self.progress.groups if not group.stopped]
        collecting = sum(isinstance(group, Collected) for group in running)
        for group in running:
            if isinstance(group, WindowsByKey) and self.progress.past.sample is None:
                group.horizon = self._horizon_for(group.splitter.rows(sample), backlog.weights)
            if isinstance(group, Windows):
                group.max_kept = self._capacity(backlog) // (4 * len(running))
            else:
                group.max_bytes = self.room // (1 + collecting)

    def _horizon_for(self, is_call: Bool, weights: Int64) -> int:
        """Scales the horizon, which counts all events, to the clients' share of the sample."""
        share = weights[is_call].sum() / max(1, int(weights.sum()))
        rounded_up = MIN_CALLS * max(1, ceil(self.horizon * share / MIN_CALLS))
        return min(self.horizon, rounded_up)

    def _capacity(self, backlog: Backlog) -> int:
        """How many of the run's rows can be analyzed at once."""
        needed = analysis_bytes(backlog.outline.sample, backlog.weights)
        return self.room * int(backlog.weights.sum()) // max(1, needed)

    def _size_of_window(self, backlog: Backlog) -> int:
        """How many rows make the next window, or 0."""
        wanted_limit = max(MAX_BACKLOG, 2 * FIRST_WINDOW * self.horizon)
        limit = min(wanted_limit, self._capacity(backlog) // 4)
        if backlog.has_reread_logs:
            return 0

        is_full = len(backlog) > limit
        if is_full:
            self._leave_slow_logs_behind(backlog)

        is_first = self.progress.past.sample is None
        least = FIRST_WINDOW * self.horizon if is_first else self.horizon
        ready = backlog.ready()
        return ready if ready >= least or is_full else 0

    def _leave_slow_logs_behind(self, backlog: Backlog) -> None:
        """Stops waiting for the slowest logs, until half of the backlog can make a window."""
        for log in sorted(backlog.logs, key=lambda log: backlog.watermarks[log.name]):
            is_enough = backlog.ready() >= (len(backlog) - self.horizon) // 2
            will_catch_up = log.state.is_behind and backlog.clock
            if is_enough or will_catch_up:
                break
            log.state.handle(Event.BACKLOG_FULL)

    # Windows

    def _make_window(self, backlog: Backlog, count: int, job: Job) -> list[Violation]:
        left_behind = [log for log in backlog.logs if Waiting.LEFT_BEHIND in log.state]
        job = with_open_ends(job, [log for log in left_behind if not log.state.has_ended])

        chosen = backlog.consistent(count)
        rows = slice(0, count) if chosen[:count].all() else np.flatnonzero(chosen)
        window = backlog.rows.select(rows)

        violations = []
        for group in self.progress.groups:
            before = copy_of(group) if isinstance(group, Windows) else group
            fresh = feed(group, window, job, False)
            if fresh:
                # The rows after the window may explain them.
                violated = sorted({violation.check for violation in fresh})
                later = _look_ahead(replace(before, names=violated), backlog.rows, job)
                violations += _confirm(group, fresh, later, window)
            is_violated = any(merged.moments for merged in group.findings.values())
            if isinstance(before, WindowsByKey) and is_violated:
                violations += self._further_culprits(before, backlog, job)

        backlog.hand_on(chosen, window)
        for name in {violation.check for violation in violations}:
            self.progress.certain.pop(name, None)  # The windows have it now, and may take it back.
        return [violation for violation in violations if violation.check in self.required]

    # Judging ahead

    def judge_ahead(self, groups: Sequence[Group], backlog: Backlog, job: Job) -> list[Violation]:
        """Returns the violations in the backlog that are certain already."""
        budget_s = min(job.options.budget_s, AHEAD_BUDGET_S)
        job = replace(job, options=replace(job.options, budget_s=budget_s))
        certain = self.progress.certain
        has_loss = any(log.state.lost for log in backlog.logs)

        violations = []
        for group in groups:
            names = [name for name in group.names if name in self.required]
            if group.stopped or not names:
                continue

            # After a loss, what was certain before may no longer be found.
            if not has_loss:
                for name in names:
                    certain.pop(name, None)

            results = self._certain_results(replace(group, names=names), backlog, job)
            for name, result in results.items():
                certain[name] = result
                if result.implied_by not in self.required:
                    violations += [replace(one, check=name) for one in result.violations]

            has_culprit = LINEARIZABLE in certain or self.progress.culprits
            if isinstance(group, WindowsByKey) and has_culprit:
                violations += self._further_culprits(group, backlog, job)
        return violations

    def _further_culprits(
        self, windows: WindowsByKey, backlog: Backlog, job: Job
    ) -> list[Violation]:
        """Returns the violations that remain if the responses blamed so far count as unknown."""
        progress = self.progress
        tries = min(LISTED, max(MIN_TRIES, TRIED_ROWS // max(1, len(backlog))))
        if has_offsets(backlog.outline.sample, job.options):  # Each try searches for offsets.
            tries = 1
        violations: list[Violation] = []
        for _ in range(tries):
            excused = replace(windows, excused=tuple(progress.culprits), findings={})
            results = self._certain_results(excused, backlog, job)
            fresh = [
                violation
                for violation in results.get(LINEARIZABLE, CheckResult()).violations
                if violation.events and violation.events[-1].event not in progress.culprits
            ]
            if not fresh:
                return violations

            culprits = progress.culprits + [violation.events[-1].event for violation in fresh]
            progress.culprits = culprits[-MAX_CULPRITS:]
            violations += fresh
        progress.has_more_culprits = True
        return violations

    def _certain_results(self, group: Group, backlog: Backlog, job: Job) -> dict[str, CheckResult]:
        if all(log.is_of_server for log in backlog.logs if log.summary):
            results = self._judge_servers(group, backlog, job)
        else:
            results = self._judge_backlog(group, backlog, job)

        certain = {}
        for name, result in results.items():
            if proven := _proven(result.violations, result, group):
                certain[name] = _with_only(result, proven)
        return certain

    def _judge_servers(self, group: Group, backlog: Backlog, job: Job) -> dict[str, CheckResult]:
        """Judges reread logs as a whole, where the other readings of their guesses can be tried."""
        growing = [log for log in backlog.logs if not log.state.has_ended]
        run = whole_run(list(map(while_growing, self.progress.logs)), self.config)
        run = in_every_reading(partial(_unended, growing), run)
        if _may_have_traitors(run):
            return {}
        return judge(Execution(run, job.options), job, group.names)

    def _judge_backlog(self, group: Group, backlog: Backlog, job: Job) -> dict[str, CheckResult]:
        # A violation is certain if no line that is still to come can precede it.
        results = _look_ahead(group, backlog.rows, job)
        # If clocks differ, a later line may precede any call. Windows allow for that themselves.
        is_unordered = isinstance(group, Collected) and has_offsets(job.outline.sample, job.options)
        certain = {
            name: [] if is_unordered and name == LINEARIZABLE else _settled(name, result, backlog)
            for name, result in results.items()
            if result.violations and name in group.names
        }
        doubtful = [name for name in certain if len(certain[name]) < len(results[name].violations)]

        # Any other is certain if it stands although the ends of the logs are missing.
        if doubtful and not _may_have_traitors(job.outline.sample):
            growing = [log for log in backlog.logs if not log.state.has_ended]
            open_job = with_open_ends(job, growing)
            open_results = _look_ahead(replace(group, names=doubtful), backlog.rows, open_job)
            for name, result in open_results.items():
                assumes_new_values = has_code(result.rests_on, Assumed.NEW_VALUES)
                is_guessed = assumes_new_values and not _has_examined_enough(result)
                if name not in doubtful or is_guessed:
                    continue
                known = set(map(identity, certain[name]))
                certain[name] += [one for one in result.violations if identity(one) not in known]
                if not known:
                    results[name] = result

        return {name: _with_only(results[name], violations) for name, violations in certain.items()}


def _decides_weaker_models(backlog: Backlog, sample: Execution) -> bool:
    """Whether windows can show that the run is linearizable, and so satisfies weaker models."""
    models = comparable_models(backlog.outline, backlog.numbering.in_order, sample)
    return LINEARIZABLE in models and isinstance(best_splitter(LINEARIZABLE, sample), Windower)


def _may_have_traitors(sample: Trace) -> bool:
    """Whether a later line may declare a process Byzantine, which excuses whatever it did."""
    return bool(sample.byzantine) or any(
        name.startswith(BYZANTINE_DOMAINS) for name in (*sample.names, *sample.columns)
    )


def feed(group: Group, rows: Trace, job: Job, final: bool) -> list[Violation]:
    """Feeds a group. If memory runs out, only its own checks become unknown."""
    try:
        return group.feed(_described(rows, job), job, final)
    except MemoryError:
        group.stop(Statement(Why.MEMORY, "this check's events do not fit in memory"), MORE_MEMORY)
        return []


def _look_ahead(group: Group, rows: Trace, job: Job) -> dict[str, CheckResult]:
    try:
        return look_ahead(group, _described(rows, job), job)
    except MemoryError:
        return {}


def _described(rows: Trace, job: Job) -> Trace:
    """The rows with the job's view of what the run lacks."""
    return replace(
        rows, run=job.outline.sample.run, complete=job.outline.sample.complete, outline=job.outline
    )


def with_open_ends(job: Job, logs: Collection[FollowedLog]) -> Job:
    """The job in which the rest of some logs is missing.

    Only violations that it could not explain are found.
    """
    if not logs:
        return job
    outline = job.outline
    sample = _unended(logs, job.outline.sample)
    names = _writers(logs)
    if clients := next((log for log in logs if may_have_calls(log)), None):
        sample = with_unknown_calls(sample, f"operations in {clients.name} may be still to come")
    return replace(
        job,
        outline=replace(
            outline, sample=sample, missing={**dict.fromkeys(names, 1), **outline.missing}
        ),
    )


def _writers(logs: Collection[FollowedLog]) -> list[str]:
    return [name for log in logs for name in (first_seqs(log.sample) if log.events else [log.name])]


def _unended(logs: Collection[FollowedLog], trace: Trace) -> Trace:
    ends = {name: {**trace.run.coverage.get(name, {}), "end": False} for name in _writers(logs)}
    return replace(trace, run=replace(trace.run, coverage={**trace.run.coverage, **ends}))


def _settled(name: str, result: CheckResult, backlog: Backlog) -> list[Violation]:
    """The violations whose events precede all that is still to come.

    That is not enough for a model that ignores real time, because a much later write may explain a
    read.
    """
    if name.partition(".")[0] in ladder.FAMILIES and name != LINEARIZABLE:
        return []
    count = backlog.settled_calls() if name == LINEARIZABLE else backlog.settled()

    def is_settled(violation: Violation) -> bool:
        rows = [backlog.rows.find(event.event) for event in violation.events]
        return bool(rows) and all(row is None or row < count for row in rows)

    return list(filter(is_settled, result.violations))


def _has_examined_enough(result: CheckResult) -> bool:
    return sum(result.examined.values()) >= ENOUGH


def _proven(violations: Sequence[Violation], result: CheckResult, group: Group) -> list[Violation]:
    """Leaves out the violations of a convention that too few cases have shown."""
    return [
        one
        for one in violations
        if one.anomaly not in group.splitter.contingent or _has_examined_enough(result)
    ]


def _with_only(result: CheckResult, violations: Sequence[Violation]) -> CheckResult:
    return replace(
        result, violations=tuple(violations), violations_total=len(violations), reasons=(), tried=()
    )


def _confirm(
    group: Group, fresh: Sequence[Violation], later: Mapping[str, CheckResult], window: Trace
) -> list[Violation]:
    """Returns a window's violations that later rows do not explain, and retracts the others.

    later: the results of the same window together with those rows.
    """
    found = {
        (name, *identity(violation))
        for name, result in later.items()
        for violation in result.violations
    }
    confirmed = [
        violation for violation in fresh if (violation.check, *identity(violation)) in found
    ]
    for name in dict.fromkeys(violation.check for violation in fresh):
        own = [violation for violation in fresh if violation.check == name]
        merged = group.findings[name]
        result = later.get(name, CheckResult(reasons=("",)))
        if len(result.violations) >= LISTED or any(
            violation.check == name for violation in confirmed
        ):
            continue  # The verdict is the same.
        _take_back(merged, own)
        culprits = (
            violation.events[-1].event for violation in result.violations if violation.events
        )
        if result.reasons or any(window.find(event) is not None for event in culprits):
            why = Statement(Why.OTHER_PART, "But the events after it may explain it.")
            merged.doubt(why.after_finding(own[0].summary), "keep more events with --horizon")
    return [one for one in confirmed if _proven([one], group.findings[one.check].sums, group)]


def _take_back(merged: Merged, violations: Sequence[Violation]) -> None:
    wrong = set(map(identity, violations))
    sums = merged.sums
    kept = [
        pair
        for pair in zip(merged.moments, sums.violations, strict=True)
        if identity(pair[1]) not in wrong
    ]
    total = max(len(kept), sums.violations_total - len(wrong)) if kept else 0
    merged.moments = [moment for moment, _ in kept]
    merged.sums = replace(
        sums, violations=tuple(violation for _, violation in kept), violations_total=total
    )
