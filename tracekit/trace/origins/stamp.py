"""Says in a trace which command wrote it, so that no other command replaces it.

A shell turns ``convert -o *.parquet`` into ``convert -o a.parquet b.parquet``. Both files are
traces, so their kind does not reveal the slip. The stamp in a.parquet does:

    simulate -o a.parquet             refused: another command wrote it
    convert x.log -o a.parquet        refused: it was made from other inputs
    convert b.parquet -o a.parquet    replaced: this is the same command again

Readers drop the stamp, since it is true of one file and not of its copies.
"""

import csv
import hashlib
import json
import os
from collections.abc import Mapping, Sequence
from dataclasses import replace
from itertools import takewhile
from pathlib import Path
from typing import Any, NamedTuple

import pyarrow as pa
import pyarrow.parquet as pq

from tracekit.errors import TracekitError
from tracekit.trace.files import kinds
from tracekit.trace.files.output import require_replaceable
from tracekit.trace.provenance.marks import EXCERPT, OWN_PROTOCOL, STAMP
from tracekit.trace.trace import Trace, csv_metadata_columns

UNREADABLE = (
    OSError, ValueError, LookupError, TypeError, AttributeError, RecursionError, csv.Error, pa.ArrowException,
)  # fmt: skip
"""What reading the metadata may raise, since anyone can write a file."""


class Writer(NamedTuple):
    """A command with the file that it is going to write, and its inputs as the user typed them."""

    command: str
    output: str | os.PathLike[str]
    inputs: Sequence[str] = ()

    def stamp(self, trace: Trace) -> Trace:
        """Returns the trace as this command stores it."""
        stamp = {"command": self.command}
        if self.inputs:
            stamp["inputs"] = self._digest_inputs()
        return replace(trace, run=trace.run.with_mark(STAMP, stamp))

    def require_own(self, option: str = "", kind: kinds.FileKind = kinds.PARQUET) -> None:
        """Raises TracekitError TK305 unless the output is new, or is one that it may replace."""
        has_contents = require_replaceable(self.output, kind, option)
        if has_contents and (objection := self._find_objection(kind)):
            advice = "give the output another name, or delete that file if you do not need it"
            if self.inputs:
                advice += ";\na pattern such as *.parquet after -o makes its first file the output"
            raise TracekitError(
                "TK305",
                "the output would overwrite another trace",
                at=f"{option} {self.output}".lstrip(),
                found=objection,
                help=advice,
            )

    def _find_objection(self, kind: kinds.FileKind) -> str:
        output = Path(self.output)
        alike = [path for path in map(Path, self.inputs) if _has_same_extension(path, output)]
        if kind not in (kinds.PARQUET, kinds.JSONL, kinds.CSV):
            # An export has no room for a stamp, so only its neighbors can reveal a glob.
            has_peer = any(path.is_file() and kind.includes(path) for path in alike)
            return f"{kind.name}, as an input is" if has_peer else ""

        try:
            stamp = _read_stamp(output, kind)
        except UNREADABLE:
            return "a trace whose metadata is missing or damaged"
        if stamp.command != self.command:
            return f"a trace from {stamp.command}, not from {self.command}"

        names = frozenset(Path(name).name for name in self.inputs)
        has_same_inputs = stamp.digest == self._digest_inputs() or stamp.names == names
        if alike and not has_same_inputs:
            return "a trace that seems to come from other inputs"
        return ""

    def _digest_inputs(self) -> str:
        """Identifies the inputs wherever their project is, without revealing their paths."""
        folder = Path(self.output).absolute().parent
        paths = {_as_seen_from(folder, name) for name in self.inputs}
        return hashlib.sha256(os.fsencode("\0".join(sorted(paths)))).hexdigest()[:16]


def _has_same_extension(path: Path, other: Path) -> bool:
    return bool(path.suffix) and path.suffix.lower() == other.suffix.lower()


def _as_seen_from(folder: Path, name: str) -> str:
    path = Path(name).absolute()
    if path.drive != folder.drive:  # On Windows, no relative path leads to another drive.
        return name
    return os.path.relpath(path, folder)


class _Stamp(NamedTuple):
    """The command that wrote a file, and the digest or else the names of its inputs."""

    command: str
    digest: str | None = None
    names: frozenset[str] | None = None


def _read_stamp(path: Path, kind: kinds.FileKind) -> _Stamp:
    """Returns a file's stamp, or what its other metadata shows if it has none.

    Simulated traces have none, and neither have the files of 0.6.0 and earlier.
    """
    metadata = _read_metadata(path, kind)
    run = metadata.get("tracekit.run", {})
    if STAMP in run:
        return _Stamp(run[STAMP]["command"], run[STAMP].get("inputs"))
    if EXCERPT in run:
        return _Stamp("shrink", names=frozenset([run[EXCERPT].get("original")]))

    # `simulate` and `record` write only Parquet.
    if kind is kinds.PARQUET and (command := _find_producer(path, run)):
        return _Stamp(command)
    sources = [account["source"] for account in metadata.get("tracekit.accounts", ())]
    return _Stamp("convert", names=frozenset(Path(source).name for source in sources))


def _find_producer(path: Path, run: Mapping[str, Any]) -> str | None:
    """Returns the command that simulated or recorded a Parquet file's run, if the file shows it."""
    words: list[str] = run.get("command", "").split()
    if words[:1] == ["tracekit"]:
        return words[1]
    if OWN_PROTOCOL in run:  # No command repeats a notebook's class.
        return "simulate"
    if "recorder" in run.get("clocks", {}).values():  # Nor does one repeat a part of a demo.
        return "record demo"

    # `record otlp` collects its spans in NAME.parquet.pb first.
    with path.open("rb") as file:
        first_rows = next(pq.ParquetFile(file).iter_batches(1, columns=["source"]), None)
    source = first_rows[0][0] if first_rows and first_rows.num_columns else ""
    return "record otlp" if str(source).endswith(".parquet.pb") else None


def _read_metadata(path: Path, kind: kinds.FileKind) -> Any:
    """Reads no events, because the file may be large."""
    if kind is kinds.PARQUET:
        with path.open("rb") as file:
            stored = pq.read_schema(file).metadata
        return {
            "tracekit.run": json.loads(stored[b"tracekit.run"]),
            "tracekit.accounts": json.loads(stored.get(b"tracekit.accounts", "[]")),
        }
    with path.open(encoding="utf-8", newline="") as lines:
        if kind is kinds.JSONL:
            return json.loads(lines.readline())
        row = next(csv.DictReader(lines), {})
    pieces = takewhile(bool, map(row.get, csv_metadata_columns()))
    return json.loads("".join(map(str, pieces)) or "{}")
