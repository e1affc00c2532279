"""What a writer declares about its file format."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import field
from pathlib import Path
from typing import TYPE_CHECKING

from tracekit.base.arrays import Rows
from tracekit.base.immutable import immutable_value
from tracekit.trace.trace import Trace

if TYPE_CHECKING:
    from tracekit.trace.files.kinds import FileKind


@immutable_value
class Export:
    """A file format that a trace can be written in.

    Its module in ``exports`` defines it as ``EXPORT``.

    Attributes
    ----------
    name: the name used with ``--to``. A reader of the same name can read the output.
    endings: the file extensions that select it, such as ``.csv``.
    kind: recognizes its output, the only kind of file that it replaces.
    write: writes a trace to a path, and returns a phrase for each thing that it left out. Raises
        TracekitError TK1xx or TK305.
    window: for diagrams, does what `write` does for the events at the given rows.
    next_step: what to do with the file. Its name, quoted for a shell, replaces the braces.
    """

    name: str
    summary: str
    endings: tuple[str, ...]
    write: Callable[[Trace, Path], tuple[str, ...]]
    kind: FileKind = field(kw_only=True)
    window: Callable[[Trace, Path, Rows], tuple[str, ...]] | None = None
    next_step: str = "tracekit analyze {}"
