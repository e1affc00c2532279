"""``--from infer``: drafts one mapping for the logs of each kind, and reads them with it."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, suppress
from dataclasses import replace
from functools import partial
from pathlib import Path

from tracekit.errors import ErrorKind, TracekitError
from tracekit.formats.text import head_of, is_binary
from tracekit.inputs.reading import INFER, Drafted, Reader, is_pipe, own_reader, spooled
from tracekit.mappings.drafts.infer import by_kind, draft
from tracekit.trace.trace import Trace


def drafted_readers(
    paths: Sequence[str], formats: Sequence[str], read: Reader, *, separate: bool
) -> Iterator[tuple[str, Callable[[], list[Trace]]]]:
    """Yields each path with a function that reads it. Call the function before taking the next path.

    formats: they include `INFER`. A file that one of the others can read is left out of the drafts.
    separate: the files are different runs, so each gets a draft of its own.
    """
    named = [name for name in formats if name != INFER]
    with ExitStack() as stack:
        files = {path: stack.enter_context(spooled(Path(path))) for path in paths}
        chosen: dict[Path, Sequence[str]] = {}
        if named:
            chosen = {file: named for file in files.values() if _can_read(file, named, read)}
        logs = [file for file in files.values() if file not in chosen and _needs_draft(file)]
        for alike in [] if separate else by_kind(logs):
            with suppress(TracekitError):  # reading each file on its own gives it a draft, or an error
                chosen |= dict.fromkeys(alike, (Drafted(draft(alike)),))
        for path, file in files.items():
            yield path, partial(_read, Path(path), file, chosen.get(file, (INFER,)), read)


def _read(path: Path, file: Path, formats: Sequence[str], read: Reader) -> list[Trace]:
    traces = read(str(file), formats)
    return [replace(trace, path=file.name) for trace in traces] if is_pipe(path) else traces


def _can_read(file: Path, formats: Sequence[str], read: Reader) -> bool:
    try:
        read(str(file), formats)
    except TracekitError as error:
        return error.kind is ErrorKind.ALL_IGNORED or error.code not in ("TK201", "TK204")
    return True


def _needs_draft(file: Path) -> bool:
    try:
        head = head_of(file)
    except OSError:
        return False
    return bool(head) and not is_binary(head) and not own_reader(file, head)
