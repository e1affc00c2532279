"""Chooses the splitters for each check, and has an engine work through their parts.

A check tries its splitters one after another until one decides it. Checks with the same splitter
share a pass over the run, and so do all windowers.
"""

import gc
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from math import ceil

from tracekit.analysis.parts.engines import Progress, Workplace
from tracekit.analysis.parts.estimate import analysis_bytes, ran_out_of_memory
from tracekit.analysis.parts.judging import Findings, Job, add_findings, judge
from tracekit.analysis.parts.large_run import LargeRun
from tracekit.analysis.parts.merging import Merged
from tracekit.analysis.parts.ordering import consistent_chunks, in_time
from tracekit.analysis.parts.scratch import Scratch, StoredChunk
from tracekit.analysis.parts.shuffling import (
    Shuffle,
    judge_stored,
    pack_buckets,
    rows_in,
    shuffle_later,
    shuffle_source,
)
from tracekit.analysis.parts.splitter import LATER, Partitioner, Splitter, Windower
from tracekit.analysis.parts.splitters import WHOLE, splitters_of, suits
from tracekit.analysis.parts.traffic import BY_ID, Traffic, traffic_of
from tracekit.analysis.parts.windows import Windows
from tracekit.analysis.result import SplitSummary
from tracekit.base.immutable import immutable
from tracekit.base.memory import BASE
from tracekit.base.statements import Statement, Why, code_of, has_code
from tracekit.base.words import size
from tracekit.checks.consistency import ladder
from tracekit.checks.consistency.ladder import LINEARIZABLE
from tracekit.execution import Execution
from tracekit.results import CheckResult, Verdict

# Larger parts are no faster, unless there would be more than a few. Every chunk writes a chunk for
# every bucket.
PART_ROWS = 1 << 20
FEW_PARTS = 24
MAX_OPTIONAL_ROWS = 1 << 22
"""A larger part is not loaded for optional checks alone."""
BUCKETS_PER_PART = 3
"""Buckets differ in size, so there are several for each part."""
INTERRUPTED = Statement(Why.INTERRUPTED, "interrupted")


@immutable
class Sizes:
    """How large things are, in events.

    Attributes
    ----------
    chunk: what is read at once, and the new events of a window.
    horizon: how many recent events a window can hand on, whether they are known to matter or not.
    part: split into parts of about this size even where one would do. With 0, memory decides.
    """

    chunk: int
    horizon: int
    part: int = 0


@dataclass
class Schedule:
    """The analysis of one large run.

    Attributes
    ----------
    models: those of the ladder whose implications are valid for the run.
    results: the best result of each check so far.
    skipped: by optional check, why it was left out.
    summaries: what has been done.
    shown: by check, the stored part with its first violation.
    """

    run: LargeRun
    job: Job
    place: Workplace
    sizes: Sizes
    models: frozenset[str]
    results: dict[str, CheckResult] = field(default_factory=dict)
    skipped: dict[str, Why] = field(default_factory=dict)
    summaries: list[SplitSummary] = field(default_factory=list)
    shown: dict[str, StoredChunk] = field(default_factory=dict)

    def work(self, names: Sequence[str], sample: Execution) -> None:
        """Judges the checks. After Ctrl-C, those that are not decided yet are unknown."""
        turn = sorted(ladder.in_turn(names), key=lambda name: name not in self.job.required)
        untried = {name: self._choose(name, sample) for name in turn}
        try:
            while untried := self._undecided(untried):
                done = self._try_next_splitter(untried)
                untried |= {name: self._after(name, untried[name], sample) for name in done}
        except KeyboardInterrupt:
            interrupted = [name for name in untried if not self._is_decided(name)]
            self.results |= dict.fromkeys(interrupted, CheckResult(reasons=(INTERRUPTED,)))
        self._undecided({name: [] for name in turn})

    def _try_next_splitter(self, untried: Mapping[str, list[Splitter]]) -> list[str]:
        """Tries the next splitter of the first check. Returns the checks that shared that work."""
        first = next(iter(untried.values()))[0]
        together: dict[Splitter, list[str]] = {}
        for name, (splitter, *_) in untried.items():
            are_both_windowers = isinstance(first, Windower) and isinstance(splitter, Windower)
            if splitter is first or are_both_windowers:
                together.setdefault(splitter, []).append(name)
        names = [name for some in together.values() for name in some]

        is_optional = self.job.required.isdisjoint(names) and not self.job.everything
        if is_optional and type(first) is Splitter and self._rows(first) > MAX_OPTIONAL_ROWS:
            self.skipped |= dict.fromkeys(names, Why.BUDGET)
            return names

        try:
            self._judge_together(together)
            self._allow_for_lost_sends(together)
        except MemoryError:  # The other checks may still fit.
            self.results |= dict.fromkeys(names, _ran_out(f"splitting the run {first.name}"))
        return names

    def _judge_together(self, splitters: Mapping[Splitter, Sequence[str]]) -> None:
        """Makes one pass over the run: for some windowers, or for one other splitter."""
        first = next(iter(splitters))
        if isinstance(first, Windower):
            self._in_windows(splitters)
        else:
            self._in_partitions(first, splitters[first])

    def needs_help(self, sample: Execution) -> bool:
        """Whether a required model that linearizability implies does not fit in memory."""
        weaker = self.job.required & ladder.implied(LINEARIZABLE)
        fits = (
            self._bytes(self._whole(name, sample)) <= self.place.engine.memory for name in weaker
        )
        return LINEARIZABLE in self.models and not all(fits)

    # Choosing

    def _choose(self, name: str, sample: Execution) -> list[Splitter]:
        """The splitters to try.

        One part is best if it fits, unless there are workers to share the work.
        """
        whole = self._whole(name, sample)
        memory = self.place.engine.memory
        divided = self._divided(name, sample)
        if self.sizes.part:
            return divided or [whole]

        needed = self._bytes(whole)
        if needed <= memory:
            shared = [
                splitter
                for splitter in divided
                if self.place.engine.workers and isinstance(splitter, Partitioner)
            ]
            return [*shared, WHOLE if self._bytes(WHOLE) <= memory else whole]
        if not any(splitter.proves for splitter in divided):
            self._note(
                name, _too_large("this check cannot be split into parts, and", needed, memory)
            )
        return divided

    def _after(self, name: str, splitters: list[Splitter], sample: Execution) -> list[Splitter]:
        """The splitters that are left after the first.

        If one part took more memory than was estimated, several may not.
        """
        was_underestimated = (
            type(splitters[0]) is Splitter
            and name in self.results
            and ran_out_of_memory(self.results[name])
        )
        return self._divided(name, sample) if was_underestimated else splitters[1:]

    def _divided(self, name: str, sample: Execution) -> list[Splitter]:
        return [
            splitter
            for splitter in splitters_of(name)
            if type(splitter) is not Splitter and suits(splitter, name, sample)
        ]

    def _whole(self, name: str, sample: Execution) -> Splitter:
        """The rows and columns that a check needs if it runs in one part."""
        return next(
            splitter
            for splitter in splitters_of(name)
            if type(splitter) is Splitter and suits(splitter, name, sample)
        )

    def _undecided(self, untried: Mapping[str, list[Splitter]]) -> dict[str, list[Splitter]]:
        """Applies what the ladder implies, and returns the checks worth another splitter."""
        decided = {name: result for name, result in self.results.items() if self._is_decided(name)}
        for name in untried.keys() - decided.keys():
            answer = ladder.follows(name, decided, self.models)
            if answer is not None:
                self.results[name] = answer
                self.skipped.pop(name, None)
        return {
            name: splitters
            for name, splitters in untried.items()
            if splitters and self._is_worth_trying(name)
        }

    def _is_decided(self, name: str) -> bool:
        return name in self.results and self.results[name].verdict is not Verdict.UNKNOWN

    def _is_worth_trying(self, name: str) -> bool:
        is_optional = name not in self.job.required and not self.job.everything
        return not self._is_decided(name) and not (
            is_optional and (name in self.results or name in self.skipped)
        )

    def _bytes(self, splitter: Splitter) -> int:
        sample = self.run.outline.sample
        return analysis_bytes(
            sample, self.run.weights * splitter.rows(sample), splitter.columns(sample)
        )

    def _rows(self, splitter: Splitter) -> int:
        return self.run.estimate(splitter.rows(self.run.outline.sample))

    def _row_bytes(self, splitter: Splitter) -> float:
        sample = self.run.outline.sample
        rows = self._rows(splitter)
        if rows:
            return self._bytes(splitter) / rows
        return analysis_bytes(sample) / max(1, len(sample))

    def _capacity(self, splitter: Splitter) -> int:
        """How many of a splitter's rows fit in a task."""
        return int(self.place.engine.memory / max(1.0, self._row_bytes(splitter)))

    # Working

    def shuffle(self, splitter: Splitter) -> tuple[Shuffle, list[list[StoredChunk]]]:
        """Shuffles the rows of a splitter, and returns the chunks of each part too."""
        part_rows = self.sizes.part or self._part_rows(splitter)
        buckets = 1
        if isinstance(splitter, Partitioner):
            parts = ceil(self._rows(splitter) / max(1, part_rows))
            buckets = BUCKETS_PER_PART * max(1, parts)

        shuffle = Shuffle()
        common = (self.job.outline, splitter, buckets, self.place.scratch)
        tasks = [(source, *common) for source in self.run.sources]
        for more in self.place.tasks(f"splitting {splitter.name}", shuffle_source, tasks):
            shuffle.add(more)
        if LATER in shuffle.buckets:
            task = (shuffle.buckets[LATER], *common)
            shuffle.add(next(self.place.engine.starmap(shuffle_later, [task])))
        return shuffle, pack_buckets(shuffle, part_rows)

    def _part_rows(self, splitter: Splitter) -> int:
        """How many rows a part should have. It must fit, and each worker should get two."""
        total = self._rows(splitter)
        rows = min(max(PART_ROWS, total // FEW_PARTS), self._capacity(splitter) // 2)
        if self.place.engine.workers:
            rows = min(rows, ceil(total / (2 * self.place.engine.workers)))
        return rows

    def _in_partitions(self, splitter: Splitter, names: Sequence[str]) -> None:
        shuffle, parts = self.shuffle(splitter)
        findings: Findings = {name: Merged() for name in names}
        largest = max(map(rows_in, parts), default=0)
        capacity = self._capacity(splitter)

        # One part was estimated to fit when it was chosen.
        is_chosen = self.sizes.part or type(splitter) is Splitter
        tasks = [
            (chunks, splitter, names, self.job)
            for chunks in parts
            if is_chosen or rows_in(chunks) <= capacity
        ]
        doubts = [CheckResult(reasons=shuffle.doubts)]
        if len(tasks) < len(parts):
            what = f"the largest part has {largest:,} events, and"
            needed = round(largest * self._row_bytes(splitter))
            doubts.append(_too_large(what, needed, self.place.engine.memory))

        try:
            for more in self.place.tasks(f"checking {splitter.name}", _judge_or_refuse, tasks):
                add_findings(findings, more, self.job)
                _pass_on_interruption(more)
        except KeyboardInterrupt:  # The violations so far are worth showing.
            doubts.append(CheckResult(reasons=(INTERRUPTED,)))

        for merged in findings.values():
            for reason in (*shuffle.doubts, *shuffle.excuses):
                merged.excuse(reason)
            for why, steps in ((why, doubt.tried) for doubt in doubts for why in doubt.reasons):
                merged.doubt(why, *steps)
        self._record(splitter, findings, len(parts), largest)
        _pass_on_interruption(findings)
        self.place.scratch.remove(shuffle.chunks)

    def _in_windows(self, splitters: Mapping[Splitter, Sequence[str]]) -> None:
        windows = [
            Windows(
                splitter,
                names,
                self.sizes.horizon,
                max(self._capacity(splitter) // (4 * len(splitters)), self.sizes.part),
            )
            for splitter, names in splitters.items()
            if isinstance(splitter, Windower)
        ]
        progress = None if self.place.engine.workers else self.place.progress
        self.place.progress("checking time windows", 0, self.run.events)
        task = (self.run, windows, self.job, self.sizes, self.place.scratch, progress)
        windows = next(self.place.engine.starmap(_judge_in_time, [task]))
        for one in windows:
            if one.ids.may_repeat and not one.stopped:
                one.confirm_ids(self._traffic.ids)

        for splitter, one in zip(splitters, windows, strict=True):
            findings = {name: one.findings.get(name, Merged()) for name in one.names}
            self._record(
                splitter, findings, max(merged.parts for merged in findings.values()), one.largest
            )
        for one in windows:
            _pass_on_interruption(one.findings)

    @cached_property
    def _traffic(self) -> Traffic:
        shuffle, parts = self.shuffle(BY_ID)
        traffic = sum(
            self.place.tasks("comparing ids", traffic_of, [(one, self.job) for one in parts]),
            Traffic(),
        )
        self.place.scratch.remove(shuffle.chunks)
        return traffic

    def _allow_for_lost_sends(self, splitters: Mapping[Splitter, Sequence[str]]) -> None:
        """Judges violated checks again if messages in other parts show that events are missing."""
        before = self.job.outline
        for splitter, names in splitters.items():
            violated = [
                name for name in names if name in self.results and self.results[name].violations
            ]
            if not (violated and splitter.needs_all_sends and "message" in before.sample):
                continue

            traffic = self._traffic
            may_be_cut_off = traffic.received_early and not before.sample.complete
            has_new_loss = traffic.lost_send and not before.lost_send
            if has_new_loss or (may_be_cut_off and not before.concatenated):
                concatenated = before.concatenated or may_be_cut_off
                outline = replace(before, lost_send=traffic.lost_send, concatenated=concatenated)
                self.job = replace(self.job, outline=outline)
                self._judge_again(splitter, violated)

    def _judge_again(self, splitter: Splitter, names: Sequence[str]) -> None:
        for name in names:
            del self.results[name]
            self.shown.pop(name, None)
        done = len(self.summaries)
        self._judge_together({splitter: names})
        del self.summaries[done:]  # The first pass is listed already.

    def _record(self, splitter: Splitter, findings: Findings, parts: int, largest: int) -> None:
        judged = []
        for name, merged in findings.items():
            if merged.parts or merged.sums.reasons:
                result = merged.result()
            else:
                result = self._without_rows(name)
            if merged.skipped and not result.violations:
                self.skipped[name] = Why.BUDGET
            elif splitter.proves or result.violations:
                judged.append(name)
                self._note(name, result)
                self.shown |= {name: merged.shown} if merged.shown else {}
        if judged:
            horizon = self.sizes.horizon if isinstance(splitter, Windower) else None
            self.summaries.append(
                SplitSummary(splitter.name, tuple(sorted(judged)), parts, largest, horizon)
            )

    def _without_rows(self, name: str) -> CheckResult:
        """The result of a check whose splitter chooses no rows.

        That may be because a field is missing.
        """
        sample = Execution(
            replace(self.job.outline.sample, outline=self.job.outline), self.job.options
        )
        reasons = judge(sample, self.job, [name]).get(name, CheckResult()).reasons
        return CheckResult(
            applicable=False,
            reasons=tuple(why for why in reasons if code_of(why) == Why.FIELD_MISSING),
        )

    def _note(self, name: str, result: CheckResult) -> None:
        """Keeps the better of two results.

        Of two that are unknown, one that lacked memory says less.
        """
        earlier = self.results.get(name)
        lacks_memory = result.verdict is Verdict.UNKNOWN and has_code(result.reasons, Why.MEMORY)
        if lacks_memory and earlier is None and name not in self.job.required:
            self.skipped[name] = Why.MEMORY
        elif earlier is None or not lacks_memory:
            is_empty = result.verdict is Verdict.NOT_APPLICABLE and earlier is not None
            self.results[name] = earlier if earlier is not None and is_empty else result
            self.skipped.pop(name, None)


def _too_large(what: str, needed: int, available: int) -> CheckResult:
    why = (
        f"{what} needs about {size(needed + BASE)} of memory, but the limit is "
        f"{size(available + BASE)}"
    )
    step = (
        f"--max-memory {ceil((needed + BASE) * 1.2 / 1e8) / 10:g}GB, "
        "on a machine with that much memory"
    )
    return CheckResult(reasons=(Statement(Why.MEMORY, why),), tried=(step,))


def _ran_out(what: str) -> CheckResult:
    why = Statement(Why.MEMORY, f"{what} needs more memory than is available", exhausted=True)
    return CheckResult(reasons=(why,), tried=("raise --max-memory",))


def _pass_on_interruption(findings: Findings) -> None:
    """A check answers Ctrl-C with a result, but the work on the other parts must end too."""
    if any(has_code(merged.sums.reasons, Why.INTERRUPTED) for merged in findings.values()):
        raise KeyboardInterrupt


def _judge_or_refuse(
    chunks: Sequence[StoredChunk], splitter: Splitter, names: Sequence[str], job: Job
) -> Findings:
    """A task.

    If one part takes more memory than was estimated, the others may still show a violation.
    """
    try:
        return judge_stored(chunks, splitter, names, job)
    except MemoryError:
        return {name: Merged(_ran_out(f"a part of {rows_in(chunks):,} events")) for name in names}


def _judge_in_time(
    run: LargeRun,
    windows: list[Windows],
    job: Job,
    sizes: Sizes,
    scratch: Scratch,
    progress: Progress | None,
) -> list[Windows]:
    """A task: makes one pass over the run for all windowers."""
    run = replace(run, outline=job.outline)
    done = 0
    columns = {name for one in windows for name in one.splitter.columns(job.outline.sample)}
    gc.freeze()  # The collection after each window then looks only at what is new.
    try:
        for chunk, final in consistent_chunks(
            in_time(run, columns, sizes.chunk, sizes.horizon, scratch), sizes.horizon
        ):
            for one in windows:
                one.feed(chunk, job, final)
                _pass_on_interruption(one.findings)
            if all(one.stopped for one in windows):
                break
            if progress:
                progress("checking time windows", done := done + len(chunk), run.events)
    except (KeyboardInterrupt, MemoryError) as error:
        if isinstance(error, MemoryError):
            end = _ran_out("a window")
        else:
            end = CheckResult(reasons=(INTERRUPTED,))
        for one in windows:
            one.stop(end.reasons[0], *end.tried)
    finally:
        gc.unfreeze()
    return [replace(one, kept=None) for one in windows]
