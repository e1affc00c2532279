"""Known violations, which do not fail the command.

An entry matches on a path, a check, its anomalies and a count. Event numbers, values and lines
change with every recording, so a fingerprint of the witness would never match twice. The price is
that a new bug with the same anomaly can replace an old one unnoticed.

An entry counts as gone only if its check holds. That does not fail the job, because a race need not
occur in every run.
"""

import glob
import json
from collections.abc import Callable, Sequence
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from typing import Any

from tracekit.base.immutable import immutable_value
from tracekit.base.nesting import parse_shallow
from tracekit.base.words import as_json, count
from tracekit.errors import TracekitError
from tracekit.inputs.find.paths import matches, relative
from tracekit.report.ci.outcome import CheckedRun
from tracekit.results import CheckResult, Verdict
from tracekit.trace.files import kinds
from tracekit.trace.files.output import write_whole

SCHEMA = "tracekit.baseline/1"


@immutable_value
class Entry:
    """Lets `check` find these anomalies in a run whose files all match `paths`.

    It may find them `at_most` times, where None means no limit.
    """

    paths: Sequence[str]
    check: str
    anomalies: Sequence[str]
    at_most: int | None = None
    reason: str = ""

    def widened(self, found: CheckResult) -> Entry:
        """The narrowest entry that also accepts this result.

        It equals this entry if that already accepts it.
        """
        new = sorted({violation.anomaly for violation in found.violations} - set(self.anomalies))
        at_most = (
            None
            if self.at_most is None
            else max(self.at_most, found.violations_total, len(found.violations))
        )
        return replace(self, anomalies=[*self.anomalies, *new], at_most=at_most)

    def __str__(self) -> str:
        number = "violations" if self.at_most is None else count(self.at_most, "violation")
        return f"{number} ({', '.join(self.anomalies)})"


@dataclass
class Baseline:
    """The entries of a baseline file. Their paths are relative to its folder."""

    path: Path
    entries: list[Entry]

    def apply(self, run: CheckedRun, widen: bool = False) -> CheckedRun:
        """Marks the run's known violations.

        widen: first add all its violations to the baseline.
        """
        accepted = {}
        exceeded = {}
        for check in (check for check in run.result.required if check.verdict is Verdict.VIOLATED):
            if widen:
                self._widen(run, check)
            entries = self._entries(run, check)
            if fitting := [entry for entry in entries if entry.widened(check) == entry]:
                accepted[check.check] = fitting[0].reason
            elif entries:
                exceeded[check.check] = str(entries[0])
        return replace(run, accepted=accepted, exceeded=exceeded)

    def accepts(self, files: Sequence[str], check: CheckResult) -> bool:
        """Whether an entry accepts what a check has found so far in the run in these files."""
        entries = (
            entry
            for entry in self.entries
            if entry.check == check.check and self._covers(entry, files)
        )
        return any(entry.widened(check) == entry for entry in entries)

    def mark_gone(self, runs: Sequence[CheckedRun]) -> list[CheckedRun]:
        """For each entry whose violations are gone, marks the first run that the entry covers."""
        marked = list(runs)
        for entry in self.entries:
            if self._is_gone(entry, runs):
                k = next(k for k, run in enumerate(runs) if self._covers(entry, run.files))
                marked[k] = replace(marked[k], gone=(*marked[k].gone, entry.check))
        return marked

    def write(self, runs: Sequence[CheckedRun]) -> None:
        """Writes the file, without the entries that are gone in these runs.

        Raises TracekitError TK109.
        """
        self.entries = [entry for entry in self.entries if not self._is_gone(entry, runs)]
        entries = sorted(self.entries, key=lambda entry: (entry.paths, entry.check))
        text = as_json({"schema": SCHEMA, "accepted": list(map(asdict, entries))}) + "\n"
        write_whole(
            self.path, lambda file: file.write(text.encode()), kinds.BASELINE, "the baseline"
        )

    def _widen(self, run: CheckedRun, check: CheckResult) -> None:
        entries = self._entries(run, check)
        if not entries:
            paths = sorted(glob.escape(relative(file, self.path.parent)) for file in run.files)
            self.entries.append(Entry(paths, check.check, [], 0).widened(check))
        elif all(entry.widened(check) != entry for entry in entries):
            self.entries[self.entries.index(entries[0])] = entries[0].widened(check)

    def _entries(self, run: CheckedRun, check: CheckResult) -> list[Entry]:
        return [
            entry
            for entry in self.entries
            if entry.check == check.check and self._covers(entry, run.files)
        ]

    def _covers(self, entry: Entry, files: Sequence[str]) -> bool:
        return all(matches(file, entry.paths, self.path.parent) for file in files)

    def _is_gone(self, entry: Entry, runs: Sequence[CheckedRun]) -> bool:
        """Whether the check was seen to hold.

        One that did not run, is unknown or saw only some logs proves nothing.
        """
        covered = [run for run in runs if self._covers(entry, run.files)]
        files = [file for run in covered for file in run.files]
        all_read = all(
            any(matches(file, [path], self.path.parent) for file in files) for path in entry.paths
        )
        holding = (
            {c.check for c in run.result.required if c.verdict is Verdict.HOLDS} for run in covered
        )
        return all_read and all(entry.check in names for names in holding)


def read_baseline(path: Path, create: bool = False) -> Baseline:
    """Reads a baseline, or raises TracekitError TK344.

    create: treat a missing or empty file as an empty baseline.
    """
    try:
        contents = path.read_bytes()
        if create and not contents.strip():
            return Baseline(path, [])
        raw = parse_shallow(json.loads, contents)
    except FileNotFoundError:
        if create:
            return Baseline(path, [])
        raise TracekitError(
            "TK344",
            "the baseline does not exist",
            at=str(path),
            help="add --update-baseline to create it",
        ) from None
    except (OSError, ValueError) as error:
        raise TracekitError(
            "TK344", "cannot read the baseline", at=str(path), found=str(error)
        ) from None
    if (
        not isinstance(raw, dict)
        or raw.get("schema") != SCHEMA
        or not isinstance(raw.get("accepted"), list)
    ):
        want = f'{{"schema": "{SCHEMA}", "accepted": [...]}}'
        raise TracekitError("TK344", "this file is not a baseline", at=str(path), want=want)
    return Baseline(
        path, [_entry(entry, f"{path}, entry {k}") for k, entry in enumerate(raw["accepted"], 1)]
    )


def _are_names(value: Any) -> bool:
    return isinstance(value, list) and all(isinstance(item, str) and item for item in value)


FIELDS: dict[str, tuple[Callable[[Any], bool], str]] = {
    "paths": (lambda value: _are_names(value) and bool(value), "a list of paths or globs"),
    "check": (lambda value: isinstance(value, str), "the name of a check"),
    "anomalies": (_are_names, "a list of names"),
    "at_most": (
        lambda value: value is None or type(value) is int,
        "a number, or null for no limit",
    ),
    "reason": (lambda value: isinstance(value, str | None), "a string"),
}


def _entry(raw: Any, at: str) -> Entry:
    if not isinstance(raw, dict) or raw.keys() - FIELDS.keys():
        want = f"an object with {', '.join(FIELDS)}"
        raise TracekitError(
            "TK344", "invalid baseline entry", at=at, found=json.dumps(raw)[:200], want=want
        )
    for key, (fits, want) in FIELDS.items():
        if not fits(raw.get(key)):
            raise TracekitError(
                "TK344",
                f"invalid value for {key}",
                at=at,
                found=json.dumps(raw.get(key)),
                want=want,
            )
    return Entry(**raw)
