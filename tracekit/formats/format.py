"""What a reader declares about its file format."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from tracekit.trace.trace import Trace


@dataclass(frozen=True)
class Format:
    """A way in which executions are written down; its module has it as ``FORMAT``, or several as ``FORMATS``.

    Attributes
    ----------
    name: as in ``--from``.
    can_read: from a path and the file's first 64 KiB (of its decompressed contents where it is gzip).
    read: every execution in the file, in its order. Raises TracekitError TK2xx for a file that is not of the format;
        single bad rows are set aside.
    example: a line or two as they stand in such a file.
    can_read_folder: whether `read` takes this folder as a whole.
    refines: a more general format that recognises such files too, and gives way.
    fallback: it is recognised only where no other format is.
    """

    name: str
    summary: str
    can_read: Callable[[Path, bytes], bool]
    read: Callable[[Path], list[Trace]]
    example: str = ""
    can_read_folder: Callable[[Path], bool] = lambda folder: False
    refines: str = ""
    fallback: bool = False
