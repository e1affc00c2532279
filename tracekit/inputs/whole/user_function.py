"""Reads a log with the user's function, given as ``--from reader.py:events``.

The function takes a path, and yields a dictionary for each event.
"""

import reprlib
import sys
import tempfile
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, redirect_stdout
from dataclasses import replace
from inspect import isfunction
from pathlib import Path
from typing import Any

from tracekit.base import exact_json
from tracekit.base.plugins import describe_failure
from tracekit.base.redaction import redact_path
from tracekit.base.usercode import LoadError, load_file, split_name
from tracekit.base.words import clean, listed
from tracekit.errors import TracekitError
from tracekit.history.canonical import plain
from tracekit.inputs.assemble.thread_order import in_vector_order
from tracekit.inputs.find.process_names import name_files
from tracekit.inputs.open.files import read_binary, size_of
from tracekit.inputs.open.memory_files import MemoryPath
from tracekit.inputs.read.descriptions.records import VERB, Record, Records, describe_records
from tracekit.inputs.read.formats.native import recording
from tracekit.inputs.recognize.choice import Choice
from tracekit.trace.damage.repetitions import without_repetitions
from tracekit.trace.files.storage import VirtualPath
from tracekit.trace.trace import Trace

EXAMPLE = 'dictionaries such as {"verb": "leader", "process": "n1", "term": 3}'
COMPRESSED = (".gz", ".zst", ".xz", ".bz2", ".lz4")


def read_with_function(
    choices: Sequence[Choice], files: Sequence[Path], *, join: bool = False
) -> list[list[Trace]]:
    """Returns the logs in each file. Those with verbs are unlinked.

    Raises
    ------
    TracekitError: TK214 if the function fails or yields something else; TK211 or TK213 for a verb
        or its fields.
    """
    if len(choices) > 1:
        advice = (
            "convert the function's files first: tracekit convert FILE --from reader.py:NAME -o "
            "FILE.parquet"
        )
        raise _error(
            "a reader function cannot be combined with other formats or lines",
            "--from",
            help=advice,
        )

    reader = choices[0].name
    with redirect_stdout(sys.stderr):  # What the function prints must not end up in JSON output.
        function = _load(reader)
        yielded = {file: _call(function, reader, file) for file in files}
    first = next((records[0] for records in yielded.values() if records), None)
    has_verbs = isinstance(first, dict) and VERB in first
    for file, records in yielded.items():
        _validate(records, reader, file, has_verbs=has_verbs)

    if has_verbs:
        logs = _read_verbs(yielded, reader, join)
    else:
        logs = {file: _read_columns(records, file) for file, records in yielded.items()}
    return [[_as_read_from(file, reader, log) for log in logs[file]] for file in files]


def _load(reader: str) -> Callable[[Path], Any]:
    file, name = split_name(reader)
    try:
        defined = load_file(file)
    except OSError as error:
        raise _error("cannot open the reader's file", file, found=error.strerror) from None
    except LoadError as failure:
        raise _error(
            "the reader's file cannot be run", file, found=describe_failure(failure.error)
        ) from failure.error

    function: Callable[[Path], Any] | None = defined.get(name)
    if callable(function):
        return function
    names = [
        key
        for key, value in defined.items()
        if isfunction(value) and value.__module__ == defined["__name__"]
    ]
    if name:
        summary = f"the file has no function {name}"
    else:
        summary = "the name of the reader function is missing"
    raise _error(summary, reader, want=listed([f"{file}:{one}" for one in names or ["NAME"]], "or"))


def _call(function: Callable[[Path], Any], reader: str, file: Path) -> list[Any]:
    """Returns copies of what the function yields, since it may keep reusing one dictionary."""
    with _on_disk(file) as path:
        try:
            result = function(path)
            if isinstance(result, Iterable) and not isinstance(result, Mapping | str | bytes):
                return [_copy(record, reader) for record in result]
        except MemoryError, TracekitError:
            raise
        except (Exception, SystemExit) as error:
            raise _error(
                f"the reader function failed on {file}", reader, found=describe_failure(error)
            ) from error
    found = f"it returned {reprlib.repr(result)}"
    raise _error(
        f"the reader function yielded nothing for {file}", reader, found=found, want=EXAMPLE
    )


def _copy(record: Any, reader: str) -> Any:
    try:
        return plain(record)
    except TypeError as error:
        want = "strings, numbers, dates, None, and lists or dictionaries of these"
        raise _error(
            "the reader function yielded an unusable value", reader, found=str(error), want=want
        ) from None


@contextmanager
def _on_disk(file: Path) -> Iterator[Path]:
    """Yields a path that `open` can read.

    A copy keeps the names of the file and its folder, which may be a process.
    """
    _, is_compressed = size_of(file)
    if not is_compressed and not isinstance(file, VirtualPath):
        yield file
        return
    with tempfile.TemporaryDirectory(prefix="tracekit-") as folder:
        parent = Path(folder, file.parent.name.strip("."))
        parent.mkdir(exist_ok=True)
        copy = parent / (file.stem if file.suffix in COMPRESSED else file.name)
        copy.write_bytes(read_binary(file))
        yield copy


def _validate(records: Sequence[Any], reader: str, file: Path, *, has_verbs: bool) -> None:
    """With verbs, a file without events is a process that did nothing."""
    if not records and not has_verbs:
        raise _error(f"the reader function yielded nothing for {file}", reader, want=EXAMPLE)
    for number, record in enumerate(records, 1):
        if problem := _find_problem(record, has_verbs):
            raise _error(
                f"record {number} of {file} {problem}",
                reader,
                found=reprlib.repr(record),
                want=EXAMPLE,
            )


def _find_problem(record: Any, has_verbs: bool) -> str | None:
    if not isinstance(record, dict):
        return "is not a dictionary"
    if VERB not in record and not record.keys() >= {"process", "kind"}:
        return "has neither a `verb` nor the columns `process` and `kind`"
    if (VERB in record) != has_verbs:
        return "is unlike the first: either all records have a `verb`, or none"
    return None


def _read_verbs(
    yielded: Mapping[Path, Sequence[Record]], reader: str, join: bool
) -> dict[Path, list[Trace]]:
    names = name_files(yielded, join=join)
    try:
        files = {
            file: Records(_label(file), own, names[str(file)], reader)
            for file, own in yielded.items()
        }
        mapping = describe_records(list(files.values()))
        return {file: records.read(mapping) for file, records in files.items()}
    except TracekitError as error:
        if error.code in ("TK211", "TK213"):  # Their advice is about templates.
            error.help = (
                "correct what the function yields; tracekit explain lines lists the fields of each "
                "verb"
            )
        raise


def _read_columns(records: Sequence[Record], file: Path) -> list[Trace]:
    text = "".join(f"{exact_json.dumps(record, sort_keys=False)}\n" for record in records)
    logs = recording.read(MemoryPath.of_file(_label(file), text.encode()))
    return [in_vector_order(without_repetitions(log)) for log in logs]


def _label(file: Path) -> Path:
    """Events are placed at ``out.json record:3``, which is not the file's third line."""
    return Path(f"{file} record")


def _as_read_from(file: Path, reader: str, log: Trace) -> Trace:
    accounts = tuple(
        replace(one, source=file.name, reader=redact_path(reader), unit="record")
        for one in log.accounts
    )
    return replace(log, path=str(file), accounts=accounts)


def _error(
    summary: str, at: str, *, found: str | None = None, want: str | None = None, help: str = ""
) -> TracekitError:
    help = help or "tracekit explain plugins shows a reader function"
    return TracekitError("TK214", clean(summary), at=at, found=found, want=want, help=help)
