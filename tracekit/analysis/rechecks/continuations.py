"""Tries joining runs that follow each other in time.

It leaves them apart if each passes from the empty initial state, or if they are finished tests that
all start from one value.

Checked alone, the second file of a log would take a stale read for its initial value::

    alone               joined          the result
    holds or unknown    holds           They are one run, which holds.
    holds or unknown    anything else   The later file is UNKNOWN, since it may as well be another test.
    violated            holds           The same.
    violated            anything else   The violation stands.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import pairwise
from pathlib import Path

from tracekit.analysis.result import RunResult
from tracekit.analysis.verdicts.readings import weigh_against
from tracekit.base.statements import Assumed, Key, key_of
from tracekit.checks.consistency import ladder
from tracekit.errors import TracekitError
from tracekit.history.value_uses import may_write
from tracekit.inputs.assemble.grouping import MAX_TRIED
from tracekit.inputs.assemble.series import (
    Member,
    declared_run,
    find_series,
    has_long_pause,
    members_of,
    split_series,
)
from tracekit.inputs.config import Config
from tracekit.results import Verdict
from tracekit.trace.provenance.guesses import Alternative, Guess, guesses_among
from tracekit.trace.trace import Trace

Checked = tuple[Sequence[str], RunResult | TracekitError]
"""The files of a run, and its result."""
EPOCHS = ("raft.term", "smr.index", "lock.token")
"""Fields that grow throughout a run, and that another run counts anew."""
READERS_OF_END_MARKS = ("parquet", "tracekit-csv", "tracekit-jsonl")
"""Other formats have no such mark, so their logs are only assumed to be complete."""


def series_of_runs(runs: Mapping[Trace, Sequence[str]], config: Config) -> list[list[Member]]:
    """Returns the series of runs that the user has declared neither joined nor separate."""
    starts = Counter(paths[0] for paths in runs.values() if paths)
    undecided = {
        paths[0]: run
        for run, paths in runs.items()
        if paths and starts[paths[0]] == 1 and config.settings(*paths).join is None
    }
    tables = defaultdict(list)
    others = []
    for member in members_of(undecided):
        if _is_part(member):
            tables[member.folder].append(member)
        else:
            others.append(member)
    all_series = find_series(others, declared_run, new_clients=True)
    stretches = [stretch for series in all_series for stretch in split_series(series, _are_near)]
    return [*stretches, *(parts for parts in tables.values() if len(parts) > 1)]


def _is_part(member: Member) -> bool:
    """Spark spreads a table's rows over its parts in any order, so their times may interleave."""
    return bool(re.match(r"part-\d{5}", Path(member.path).name))


def _are_near(before: Member, after: Member) -> bool:
    """A long pause separates two files only if their folders are unrelated, as in nightly tests."""
    if not has_long_pause([before.times, after.times]):
        return True
    return before.folder.is_relative_to(after.folder)


@dataclass
class Continuations:
    """Revises the results of runs that were checked separately.

    Attributes
    ----------
    checked: each run, by its first file. Runs that turn out to be one are replaced with that one.
    check_joined: checks some files as one run. It returns None if it cannot. A result is true only
        if it holds.
    """

    checked: dict[str, Checked]
    config: Config
    check_joined: Callable[[Sequence[str]], RunResult | None]

    def settle(self, series: Sequence[Member]) -> None:
        """Tries a series joined, or else each stretch from one independent run to the next."""
        fresh = self._find_fresh_starts(series)
        inheriting = {
            after for before, after in pairwise(series) if self._inherits(before, after, fresh)
        }
        inheriting |= set(filter(_is_part, series))
        failing = set(filter(self._fails, series[1:]))
        if len(failing) > MAX_TRIED and not inheriting:
            # They seem to be tests. If they are one log instead, its start is enough to show that.
            first = min(map(series.index, failing))
            if not self._check(series[max(0, first - MAX_TRIED) : first + 1]):
                return
            inheriting = failing

        dependent = inheriting | failing
        if not dependent:
            return
        stretches = list(split_series(series, lambda _, after: after in dependent))
        is_one_stretch = len(stretches[0]) == len(series)
        is_worth_joining = inheriting or is_one_stretch or len(series) <= MAX_TRIED
        whole = self._check(series) if is_worth_joining else None
        if whole or is_one_stretch:
            self._revise(series, dependent, whole)
            return

        for stretch in stretches:
            joined = self._check(stretch)
            may_inherit = stretch[0] is not series[0] and stretch[0] not in fresh
            if joined and may_inherit and self._assumes_initial_value(stretch[0], joined):
                joined = whole  # The value may come from a still earlier file.
            self._revise(stretch, dependent, joined)

    def _result_to_revise(self, member: Member) -> RunResult | None:
        """Returns None for an error, or for a run that is UNKNOWN after being tried joined."""
        result = self.checked[member.path][1]
        if isinstance(result, TracekitError):
            return None
        was_tried = any("--join" in step for check in result.required for step in check.tried)
        return None if was_tried else result

    def _find_fresh_starts(self, series: Sequence[Member]) -> set[Member]:
        """Returns the runs that follow a finished one, and start from the same value as the first.

        There are none if any run writes that value, because a read of it may then be stale.
        """
        initial = self._initial_value(series[0])
        if initial is None:
            return set()
        alike = {member for member in series if self._initial_value(member) == initial}
        if any(may_write(member.log, initial) for member in series if member not in alike):
            return set()
        return alike & {after for before, after in pairwise(series) if self._is_finished(before)}

    def _initial_value(self, member: Member) -> str | None:
        """Returns the one value that a run starts from and never writes, if there is one."""
        result = self.checked[member.path][1]
        if isinstance(result, TracekitError):
            return None
        values = {guess.facts.get("value") for guess in _guesses_from_first_reads(result)}
        return values.pop() if len(values) == 1 else None

    def _is_finished(self, member: Member) -> bool:
        if self.config.settings(member.path).complete:
            return True
        readers = {account.reader for account in member.log.accounts}
        return member.log.complete and readers.issubset(READERS_OF_END_MARKS)

    def _inherits(self, before: Member, after: Member, fresh: set[Member]) -> bool:
        """Whether a run starts from a state that it has not made."""
        result = self._result_to_revise(after)
        if result is None:
            return False
        if after not in fresh and self._assumes_initial_value(after, result):
            return True
        return any(_goes_on(before.log, after.log, field) for field in EPOCHS)

    def _fails(self, member: Member) -> bool:
        result = self._result_to_revise(member)
        return result is not None and result.verdict is not Verdict.HOLDS

    def _assumes_initial_value(self, member: Member, result: RunResult) -> bool:
        model = self.config.settings(member.path).model or member.log.run.model
        return "initial=any" in str(model) or bool(_guesses_from_first_reads(result))

    def _is_violated(self, members: Sequence[Member]) -> bool:
        results = (self.checked[member.path][1] for member in members)
        return any(
            isinstance(result, RunResult) and result.verdict is Verdict.VIOLATED
            for result in results
        )

    def _files(self, members: Sequence[Member]) -> list[str]:
        return [path for member in members for path in self.checked[member.path][0]]

    def _check(self, members: Sequence[Member]) -> RunResult | None:
        return self.check_joined(self._files(members))

    def _revise(
        self, members: Sequence[Member], dependent: set[Member], joined: RunResult | None
    ) -> None:
        if joined and not self._is_violated(members):
            guess = Guess(
                Assumed.READER, "the files are one run", "their events fit together", "--join"
            )
            self.checked[members[0].path] = (
                self._files(members),
                replace(joined, rests_on=(*joined.rests_on, guess)),
            )
            for member in members[1:]:
                del self.checked[member.path]
            return
        # Only a table's first part can be dependent.
        for before, after in pairwise([members[-1], *members]):
            paths, result = self.checked[after.path]
            if (
                after in dependent
                and isinstance(result, RunResult)
                and (joined or not self._is_violated([after]))
            ):
                self.checked[after.path] = paths, _doubt(result, before, joined)


def _guesses_from_first_reads(result: RunResult) -> list[Guess]:
    return [guess for guess in guesses_among(result.rests_on) if key_of(guess) == Key.FIRST_READ]


def _goes_on(before: Trace, after: Trace, field: str) -> bool:
    """Whether a field has grown in one log, and is no lower in the next."""
    columns = [log.get(field) for log in (before, after)]
    numbers = [
        column.array[column.filled]
        for column in columns
        if column is not None and column.texts is None
    ]
    if len(numbers) < 2 or not all(map(len, numbers)):
        return False
    earlier, later = numbers
    return bool(earlier.min() < earlier.max() <= later.min())


def _doubt(result: RunResult, before: Member, joined: RunResult | None) -> RunResult:
    evidence = f"it follows {before.path} in time, and may depend on what happened there"
    if _is_part(before):
        evidence = f"it is named like a part of the same table as {before.path}"
    other = Alternative("they are one run", evidence, "--join")
    guess = Guess(Assumed.READER, "this log is a separate run", "assumed", "--separate", [other])
    checks = weigh_against(result.checks, None if joined is None else joined.checks, guess)
    return replace(
        result,
        checks=tuple(checks),
        rests_on=(*result.rests_on, guess),
        ladder=ladder.summary(checks),
    )
