"""The metadata lines of a log: what the run declares, and whether the log was closed."""

import json
from dataclasses import replace
from typing import Any, NamedTuple

from tracekit.base.arrays import Int64
from tracekit.errors import TracekitError
from tracekit.inputs.read.accounts.rejects import Rejects
from tracekit.inputs.read.formats.native.json_values import ARROW, JSON, KEY, Want
from tracekit.trace.join import as_log
from tracekit.trace.provenance.accounts import Account, accounts_from_json
from tracekit.trace.run import Run
from tracekit.trace.schema import VERSION, Type
from tracekit.trace.trace import UNDECLARED, SetAsides, Trace

TYPES = {*ARROW, JSON, KEY, Type.TEXT_OR_INT.value}
KNOWN = ("run", "processes", "columns", "set_aside", "accounts")
CONTRADICTION = "a line of metadata that contradicts an earlier one"


class Metadata:
    """Collects the metadata of one file, which may be several concatenated logs.

    ``cat n1.jsonl n2.jsonl`` makes such a file.

    Attributes
    ----------
    sections: the number of header lines. Each starts a log.
    headers, ends: the numbers of those lines, and of the lines that say whether a log is complete.
    run, processes, columns, set_aside: what the headers declare. The first declaration counts, and
        one that differs is skipped.
    closed, typed: whether all processes, and all columns, are declared.
    complete: whether every log ends with a line that says that nothing is missing.
    """

    def __init__(self, at: str, rejects: Rejects) -> None:
        self.at = at
        self.rejects = rejects
        self.headers: list[int] = []
        self.ends: list[int] = []
        self.raw: dict[str, Any] = {}
        self.run = Run()
        self.processes: list[str] = []
        self.columns: dict[str, Want] = {}
        self.set_aside = SetAsides()
        self.accounts: tuple[Account, ...] = ()
        self._unclosed = False
        self._ended = False

    @property
    def sections(self) -> int:
        return len(self.headers)

    @property
    def closed(self) -> bool:
        return "processes" in self.raw

    @property
    def typed(self) -> bool:
        return "columns" in self.raw

    @property
    def complete(self) -> bool:
        return self._ended and not self._unclosed

    @property
    def inferred(self) -> tuple[str, ...]:
        """What the reader had to assume."""
        return () if self.sections else (UNDECLARED,)

    def add_history(self, trace: Trace) -> Trace:
        """Adds what was skipped or not understood in the input that this file was made from."""
        return replace(
            trace,
            set_aside=self.set_aside + trace.set_aside,
            accounts=(*self.accounts, *trace.accounts),
        )

    def event(self) -> None:
        """Notes an event, which reopens a log that was closed."""
        self._ended = False

    def end(self, complete: Any, line: int) -> None:
        """Reads a line that says whether the log is complete up to here."""
        self._ended = complete is True
        self.ends.append(line)
        if not isinstance(complete, bool):
            self.rejects.add(
                line,
                "tracekit.complete is neither true nor false",
                str(complete),
                "tracekit.complete",
            )

    def begin(self, row: dict[str, Any], line: int) -> None:
        """Reads a header line.

        Raises
        ------
        TracekitError: TK107 if a declaration is malformed, TK108 if the schema is newer than this
            version reads.
        """
        at = f"{self.at}, line {line}"
        version = row.get("tracekit.version", VERSION)
        if type(version) is not int or not 1 <= version <= VERSION:
            raise TracekitError(
                "TK108",
                "this version of tracekit cannot read the log's schema version",
                at=at,
                found=f"tracekit.version {version!r:.40}",
                want=f"a number from 1 to {VERSION}",
                help="upgrade tracekit",
            )

        self._unclosed |= self.sections > 0 and not self._ended
        self.headers.append(line)
        for name in KNOWN:
            value = row.get(f"tracekit.{name}")
            if value is None:
                continue
            if name not in self.raw or name == "accounts":
                self.raw[name] = value
                getattr(self, f"_take_{name}")(value, at)
            elif value != self.raw[name]:
                self.rejects.add(line, CONTRADICTION, json.dumps(value), f"tracekit.{name}")
        self._ended = row.get("tracekit.complete") is True

    def _take_run(self, value: Any, at: str) -> None:
        self.run = Run.from_json(json.dumps(value), at)

    def _take_processes(self, value: Any, at: str) -> None:
        names = isinstance(value, list) and all(isinstance(p, str) and p for p in value)
        if not names or len(set(value)) != len(value):
            raise _malformed(
                "processes", value, 'a list of distinct names, such as ["n1", "n2"]', at
            )
        self.processes = value

    def _take_columns(self, value: Any, at: str) -> None:
        want = f"an object that maps column names to these types: {', '.join(sorted(TYPES))}"
        if not isinstance(value, dict):
            raise _malformed("columns", value, want, at)
        for kind in value.values():
            members = list(kind.values()) if isinstance(kind, dict) else [kind]
            if not all(isinstance(member, str) and member in TYPES for member in members):
                raise _malformed("columns", kind, want, at)
        self.columns = dict(value)

    def _take_set_aside(self, value: Any, at: str) -> None:
        try:
            self.set_aside = SetAsides.from_json(value)
        except ValueError:
            raise _malformed(
                "set_aside", value, '{"counts": {reason: count}, "first": [...]}', at
            ) from None

    def _take_accounts(self, value: Any, at: str) -> None:
        try:
            self.accounts += accounts_from_json(value)
        except ValueError:
            raise _malformed(
                "accounts", value, "a list like `inputs` in the JSON result", at
            ) from None


class NativeLog(NamedTuple):
    """The events of a native log, before its metadata adds a history and coverage.

    Attributes
    ----------
    lines: the line of each row from which the trace was assembled.
    has_own_lines: whether the log records `source` or `line` itself.
    is_closed: whether it declares all its processes.
    """

    trace: Trace
    metadata: Metadata
    lines: Int64
    has_own_lines: bool
    is_closed: bool

    def whole(self) -> Trace:
        """Returns the trace of the log, if this is all of it."""
        trace = self.metadata.add_history(self.trace)
        return trace if self.is_closed else as_log(trace)


def _malformed(name: str, value: Any, want: str, at: str) -> TracekitError:
    return TracekitError(
        "TK107",
        f"the metadata entry tracekit.{name} is malformed",
        at=at,
        found=str(value)[:80],
        want=want,
    )
