"""Chooses the cuts for each check, and has an engine work through their parts.

A check tries its cuts one after another until one decides it. Checks with the same cut share a pass
over the run, and so do all cuts in time.
"""

from __future__ import annotations

import gc
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from math import ceil

from tracekit.analysis.parts.cut import LATER, ByColumn, Cut, InTime
from tracekit.analysis.parts.cuts import WHOLE, cuts_of
from tracekit.analysis.parts.dealing import (
    Deal,
    deal_later,
    deal_source,
    judge_blocks,
    pack_buckets,
    rows_in,
)
from tracekit.analysis.parts.engines import Progress, Workplace
from tracekit.analysis.parts.estimate import analysis_bytes, ran_out_of_memory
from tracekit.analysis.parts.judging import Findings, Job, add_findings, judge
from tracekit.analysis.parts.large_run import LargeRun
from tracekit.analysis.parts.merging import Merged
from tracekit.analysis.parts.ordering import consistent_pieces, in_time
from tracekit.analysis.parts.scratch import Block, Scratch
from tracekit.analysis.parts.traffic import BY_ID, Traffic, traffic_of
from tracekit.analysis.parts.windows import Windows
from tracekit.analysis.result import Cutting
from tracekit.base.immutable import immutable
from tracekit.base.statements import Statement, Why, code_of, has_code
from tracekit.base.words import size
from tracekit.checks.consistency import ladder
from tracekit.checks.consistency.ladder import LINEARIZABLE
from tracekit.execution import Execution
from tracekit.results import CheckResult, Verdict
from tracekit.trace.memory import BASE

# Larger parts are no faster, unless there would be more than a few. Every piece writes a block for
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
    piece: what is read at once, and the new events of a window.
    horizon: how many recent events a window can hand on, whether they are known to matter or not.
    part: cut into parts of about this size even where one would do. With 0, memory decides.
    """

    piece: int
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
    cuts: what has been done.
    shown: by check, the stored part with its first violation.
    """

    run: LargeRun
    job: Job
    place: Workplace
    sizes: Sizes
    models: frozenset[str]
    results: dict[str, CheckResult] = field(default_factory=dict)
    skipped: dict[str, Why] = field(default_factory=dict)
    cuts: list[Cutting] = field(default_factory=list)
    shown: dict[str, Block] = field(default_factory=dict)

    def work(self, names: Sequence[str], sample: Execution) -> None:
        """Judges the checks. After Ctrl-C, those that are not decided yet are unknown."""
        turn = sorted(ladder.in_turn(names), key=lambda name: name not in self.job.required)
        untried = {name: self._choose(name, sample) for name in turn}
        try:
            while untried := self._undecided(untried):
                done = self._try_next_cut(untried)
                untried |= {name: self._after(name, untried[name], sample) for name in done}
        except KeyboardInterrupt:
            interrupted = [name for name in untried if not self._is_decided(name)]
            self.results |= dict.fromkeys(interrupted, CheckResult(reasons=(INTERRUPTED,)))
        self._undecided({name: [] for name in turn})

    def _try_next_cut(self, untried: Mapping[str, list[Cut]]) -> list[str]:
        """Works through the next cut of the first check, and returns the checks that have shared
        that work.
        """
        first = next(iter(untried.values()))[0]
        together: dict[Cut, list[str]] = {}
        for name, cuts in untried.items():
            if cuts[0] is first or (isinstance(first, InTime) and isinstance(cuts[0], InTime)):
                together.setdefault(cuts[0], []).append(name)
        names = [name for some in together.values() for name in some]
        is_optional = self.job.required.isdisjoint(names) and not self.job.everything
        if is_optional and type(first) is Cut and self._rows(first) > MAX_OPTIONAL_ROWS:
            self.skipped |= dict.fromkeys(names, Why.BUDGET)
            return names
        try:
            self._in_windows(together) if isinstance(first, InTime) else self._in_buckets(
                first, together[first]
            )
            self._allow_for_lost_sends(together)
        except MemoryError:  # The other checks may still fit.
            self.results |= dict.fromkeys(names, _ran_out(f"splitting the run {first.name}"))
        return names

    def needs_help(self, sample: Execution) -> bool:
        """Whether a required model does not fit in memory, although it would follow from
        linearizability.
        """
        weaker = self.job.required & ladder.implied(LINEARIZABLE)
        fits = (
            self._bytes(self._whole(name, sample)) <= self.place.engine.memory for name in weaker
        )
        return LINEARIZABLE in self.models and not all(fits)

    # Choosing

    def _choose(self, name: str, sample: Execution) -> list[Cut]:
        """The cuts to try.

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
                cut for cut in divided if self.place.engine.workers and isinstance(cut, ByColumn)
            ]
            return [*shared, WHOLE if self._bytes(WHOLE) <= memory else whole]
        if not any(cut.proves for cut in divided):
            self._note(
                name, _too_large("this check cannot be split into parts, and", needed, memory)
            )
        return divided

    def _after(self, name: str, cuts: list[Cut], sample: Execution) -> list[Cut]:
        """The cuts that are left after the first.

        If one part took more memory than was estimated, several may not.
        """
        was_underestimated = (
            type(cuts[0]) is Cut and name in self.results and ran_out_of_memory(self.results[name])
        )
        return self._divided(name, sample) if was_underestimated else cuts[1:]

    def _divided(self, name: str, sample: Execution) -> list[Cut]:
        return [cut for cut in cuts_of(name) if type(cut) is not Cut and cut.fits(sample)]

    def _whole(self, name: str, sample: Execution) -> Cut:
        """The rows and columns that a check needs if it runs in one part."""
        return next(cut for cut in cuts_of(name) if type(cut) is Cut and cut.fits(sample))

    def _undecided(self, untried: Mapping[str, list[Cut]]) -> dict[str, list[Cut]]:
        """Draws what follows from the ladder, and returns the checks that are worth another cut."""
        decided = {name: result for name, result in self.results.items() if self._is_decided(name)}
        for name in untried.keys() - decided.keys():
            answer = ladder.follows(name, decided, self.models)
            if answer is not None:
                self.results[name] = answer
                self.skipped.pop(name, None)
        return {
            name: cuts for name, cuts in untried.items() if cuts and self._is_worth_trying(name)
        }

    def _is_decided(self, name: str) -> bool:
        return name in self.results and self.results[name].verdict is not Verdict.UNKNOWN

    def _is_worth_trying(self, name: str) -> bool:
        is_optional = name not in self.job.required and not self.job.everything
        return not self._is_decided(name) and not (
            is_optional and (name in self.results or name in self.skipped)
        )

    def _bytes(self, cut: Cut) -> int:
        sample = self.run.outline.sample
        return analysis_bytes(sample, self.run.weights * cut.rows(sample), cut.columns(sample))

    def _rows(self, cut: Cut) -> int:
        return self.run.estimate(cut.rows(self.run.outline.sample))

    def _row_bytes(self, cut: Cut) -> float:
        sample = self.run.outline.sample
        rows = self._rows(cut)
        return self._bytes(cut) / rows if rows else analysis_bytes(sample) / max(1, len(sample))

    def _capacity(self, cut: Cut) -> int:
        """How many of a cut's rows fit in a task."""
        return int(self.place.engine.memory / max(1.0, self._row_bytes(cut)))

    # Working

    def deal(self, cut: Cut) -> tuple[Deal, list[list[Block]]]:
        """Deals out the rows of a cut, and returns the blocks of each part too."""
        rows = self.sizes.part or min(
            max(PART_ROWS, self._rows(cut) // FEW_PARTS), self._capacity(cut) // 2
        )
        if self.place.engine.workers and not self.sizes.part:
            rows = min(rows, ceil(self._rows(cut) / (2 * self.place.engine.workers)))
        buckets = (
            BUCKETS_PER_PART * max(1, ceil(self._rows(cut) / max(1, rows)))
            if isinstance(cut, ByColumn)
            else 1
        )
        deal = Deal()
        common = (self.job.outline, cut, buckets, self.place.scratch)
        for some in self.place.tasks(
            f"splitting {cut.name}", deal_source, [(source, *common) for source in self.run.sources]
        ):
            deal.add(some)
        if LATER in deal.buckets:
            deal.add(next(self.place.engine.starmap(deal_later, [(deal.buckets[LATER], *common)])))
        return deal, pack_buckets(deal, rows)

    def _in_buckets(self, cut: Cut, names: Sequence[str]) -> None:
        deal, parts = self.deal(cut)
        findings: Findings = {name: Merged() for name in names}
        largest = max(map(rows_in, parts), default=0)
        capacity = self._capacity(cut)
        # One part was estimated to fit when it was chosen.
        is_chosen = self.sizes.part or type(cut) is Cut
        tasks = [
            (blocks, cut, names, self.job)
            for blocks in parts
            if is_chosen or rows_in(blocks) <= capacity
        ]
        doubts = [CheckResult(reasons=deal.doubts)]
        if len(tasks) < len(parts):
            what = f"the largest part has {largest:,} events, and"
            needed = round(largest * self._row_bytes(cut))
            doubts.append(_too_large(what, needed, self.place.engine.memory))
        try:
            for more in self.place.tasks(f"checking {cut.name}", _judge_or_refuse, tasks):
                add_findings(findings, more, self.job)
                _pass_on_interruption(more)
        except KeyboardInterrupt:  # The violations so far are worth showing.
            doubts.append(CheckResult(reasons=(INTERRUPTED,)))
        for merged in findings.values():
            for reason in (*deal.doubts, *deal.excuses):
                merged.excuse(reason)
            for why, steps in ((why, doubt.tried) for doubt in doubts for why in doubt.reasons):
                merged.doubt(why, *steps)
        self._record(cut, findings, len(parts), largest)
        _pass_on_interruption(findings)
        self.place.scratch.remove(deal.blocks)

    def _in_windows(self, cuts: Mapping[Cut, Sequence[str]]) -> None:
        windows = [
            Windows(
                cut,
                names,
                self.sizes.horizon,
                max(self._capacity(cut) // (4 * len(cuts)), self.sizes.part),
            )
            for cut, names in cuts.items()
            if isinstance(cut, InTime)
        ]
        progress = None if self.place.engine.workers else self.place.progress
        self.place.progress("checking time windows", 0, self.run.events)
        task = (self.run, windows, self.job, self.sizes, self.place.scratch, progress)
        windows = next(self.place.engine.starmap(_judge_in_time, [task]))
        for one in windows:
            if one.ids.may_repeat and not one.stopped:
                one.confirm_ids(self._traffic.ids)
        for cut, one in zip(cuts, windows, strict=True):
            findings = {name: one.findings.get(name, Merged()) for name in one.names}
            self._record(
                cut, findings, max(merged.parts for merged in findings.values()), one.largest
            )
        for one in windows:
            _pass_on_interruption(one.findings)

    @cached_property
    def _traffic(self) -> Traffic:
        deal, parts = self.deal(BY_ID)
        traffic = sum(
            self.place.tasks("comparing ids", traffic_of, [(one, self.job) for one in parts]),
            Traffic(),
        )
        self.place.scratch.remove(deal.blocks)
        return traffic

    def _allow_for_lost_sends(self, cuts: Mapping[Cut, Sequence[str]]) -> None:
        """Judges violated checks again if messages in other parts show that the recording lacks
        events.
        """
        before = self.job.outline
        for cut, names in cuts.items():
            violated = [
                name for name in names if name in self.results and self.results[name].violations
            ]
            if not (violated and cut.needs_all_sends and "message" in before.sample):
                continue
            is_cut = self._traffic.received_early and not before.sample.complete
            if (self._traffic.lost_send and not before.lost_send) or (
                is_cut and not before.concatenated
            ):
                outline = replace(
                    before,
                    lost_send=self._traffic.lost_send,
                    concatenated=before.concatenated or is_cut,
                )
                self.job = replace(self.job, outline=outline)
                done = len(self.cuts)
                for name in violated:
                    del self.results[name]
                    self.shown.pop(name, None)
                self._in_windows({cut: violated}) if isinstance(cut, InTime) else self._in_buckets(
                    cut, violated
                )
                del self.cuts[done:]

    def _record(self, cut: Cut, findings: Findings, parts: int, largest: int) -> None:
        judged = []
        for name, merged in findings.items():
            result = (
                merged.result() if merged.parts or merged.sums.reasons else self._without_rows(name)
            )
            if merged.skipped and not result.violations:
                self.skipped[name] = Why.BUDGET
            elif cut.proves or result.violations:
                judged.append(name)
                self._note(name, result)
                self.shown |= {name: merged.shown} if merged.shown else {}
        if judged:
            horizon = self.sizes.horizon if isinstance(cut, InTime) else None
            self.cuts.append(Cutting(cut.name, tuple(sorted(judged)), parts, largest, horizon))

    def _without_rows(self, name: str) -> CheckResult:
        """The result of a check whose cut chooses no rows.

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


def _judge_or_refuse(blocks: Sequence[Block], cut: Cut, names: Sequence[str], job: Job) -> Findings:
    """A task.

    If one part takes more memory than was estimated, the others may still show a violation.
    """
    try:
        return judge_blocks(blocks, cut, names, job)
    except MemoryError:
        return {name: Merged(_ran_out(f"a part of {rows_in(blocks):,} events")) for name in names}


def _judge_in_time(
    run: LargeRun,
    windows: list[Windows],
    job: Job,
    sizes: Sizes,
    scratch: Scratch,
    progress: Progress | None,
) -> list[Windows]:
    """A task: makes one pass over the run for all cuts in time."""
    run = replace(run, outline=job.outline)
    done = 0
    columns = {name for one in windows for name in one.cut.columns(job.outline.sample)}
    gc.freeze()  # The collection after each window then looks only at what is new.
    try:
        for piece, final in consistent_pieces(
            in_time(run, columns, sizes.piece, sizes.horizon, scratch), sizes.horizon
        ):
            for one in windows:
                one.feed(piece, job, final)
                _pass_on_interruption(one.findings)
            if all(one.stopped for one in windows):
                break
            if progress:
                progress("checking time windows", done := done + len(piece), run.events)
    except (KeyboardInterrupt, MemoryError) as error:
        end = (
            _ran_out("a window")
            if isinstance(error, MemoryError)
            else CheckResult(reasons=(INTERRUPTED,))
        )
        for one in windows:
            one.stop(end.reasons[0], *end.tried)
    finally:
        gc.unfreeze()
    return [replace(one, kept=None) for one in windows]
