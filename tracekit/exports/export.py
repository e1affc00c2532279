"""What a writer declares about its file format."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

from tracekit.base.arrays import Rows
from tracekit.base.immutable import immutable_value
from tracekit.trace.trace import Trace


@immutable_value
class Export:
    """A way in which a trace can be written; its module in ``exports`` has it as ``EXPORT``.

    Attributes
    ----------
    name: as in ``--to``; where a format of the same name is read, it reads what was written.
    endings: of file names that mean it: ``.csv``.
    write: writes the trace to the path, and returns what it could not write, a phrase each. Raises TracekitError TK1xx.
    window: of a diagram: as `write`, but only the events at the given rows.
    next_step: what to do with the file, whose name goes into the braces.
    """

    name: str
    summary: str
    endings: tuple[str, ...]
    write: Callable[[Trace, Path], tuple[str, ...]]
    window: Callable[[Trace, Path, Rows], tuple[str, ...]] | None = None
    next_step: str = "tracekit analyze {}"
