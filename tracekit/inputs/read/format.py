"""What a reader declares about its file format."""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import field
from pathlib import Path

import pyarrow as pa

from tracekit.base.arrays import Bool
from tracekit.base.immutable import public_value
from tracekit.errors import ErrorKind, TracekitError
from tracekit.trace.columns import matching
from tracekit.trace.trace import Trace


@public_value
class Format:
    """A file format that holds executions.

    A reader's module defines it as ``FORMAT``, or several as ``FORMATS``.

    Attributes
    ----------
    name: the name used with ``--from``.
    can_read: recognizes the format from a path and the first 64 KiB of the decompressed file.
    read: returns every execution in the file, in order. It skips single bad rows, and raises
        TracekitError TK2xx if the file is not in this format.
    example: a line or two from such a file.
    can_read_folder: whether `read` accepts this folder as a whole.
    refines: a more general format that also recognizes these files. This format takes precedence
        over it.
    fallback: use this format only if no other recognizes the file.
    scattered: its lines lie among other output, so `can_read` is also asked about later pieces of
        an unknown file.
    phrases: if given, `can_read` accepts no piece without one of these. Then most pieces need not
        be shown to it.
    """

    name: str
    summary: str
    can_read: Callable[[Path, bytes], bool]
    read: Callable[[Path], list[Trace]]
    example: str = ""
    can_read_folder: Callable[[Path], bool] = lambda folder: False
    refines: str = ""
    fallback: bool = False
    scattered: bool = field(default=False, kw_only=True)
    phrases: tuple[str, ...] = field(default=(), kw_only=True)


def wrong_format(path: Path, name: str, found: str, want: str) -> TracekitError:
    """Returns error TK201: the file as a whole is not in this format."""
    return TracekitError(
        "TK201",
        f"the file is not in the {name} format",
        at=str(path),
        found=found,
        want=want,
        help="omit --from to detect the format from the content, or see tracekit list formats",
    )


def empty_file(at: str) -> TracekitError:
    """Returns error TK201 for a file that has nothing but blanks."""
    return TracekitError(
        "TK201",
        "the file is empty",
        at=at,
        want="a trace",
        help="the recorder may have been killed before it wrote anything",
        kind=ErrorKind.EMPTY_FILE,
    )


def have_phrases(texts: Sequence[bytes], formats: Iterable[Format]) -> Bool:
    """Returns which texts have a phrase of one of the formats, in a single pass."""
    phrases = (phrase.encode() for format in formats for phrase in format.phrases)
    literals = ("".join(rf"\x{byte:02x}" for byte in phrase) for phrase in phrases)
    return matching(pa.array(texts, pa.large_binary()), "|".join(literals))
