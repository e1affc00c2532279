"""Opens the bytes of a file, decompressed and without a hole at their start.

Only binary formats and containers use these directly. Text goes through `text`.
"""

import io
from pathlib import Path
from typing import IO

from tracekit.errors import TracekitError
from tracekit.inputs.open.compression import compression_of, decompressed, read_all
from tracekit.inputs.open.holes import measure_hole


def read_binary(path: Path) -> bytes:
    """Returns the file's decompressed contents.

    Raises
    ------
    TracekitError: TK101 if the file cannot be read, TK202 if its compressed data are damaged, TK114
        or TK117 if they are huge.
    """
    try:
        # With a buffer, the contents would be copied once more.
        with path.open("rb", buffering=0) as file:
            if file.seekable():
                file.seek(measure_hole(file))
            data = file.read()
    except OSError as error:
        raise _unreadable(path, error) from None
    if compression_of(data) is None:
        return data
    with decompressed(io.BytesIO(data), str(path)) as stream:
        return read_all(stream, str(path))


def open_binary(path: Path) -> IO[bytes]:
    """Opens the file's decompressed contents.

    This and reading them raise TracekitError like `read_binary`.
    """
    try:
        return decompressed(path.open("rb"), str(path))
    except OSError as error:
        raise _unreadable(path, error) from None


def read_block(stream: IO[bytes], size: int, path: Path) -> bytes:
    """Reads `size` bytes, or fewer at the end. Raises TracekitError like `read_binary`."""
    try:
        return stream.read(size)
    except OSError as error:
        raise _unreadable(path, error) from None


def size_of(path: Path) -> tuple[int, bool]:
    """Returns the size of a file without its hole, and whether it is compressed.

    Raises like `read_binary`.
    """
    try:
        with path.open("rb") as file:
            compression = compression_of(file.read(10))
            hole = measure_hole(file)
            return file.seek(0, io.SEEK_END) - hole, compression is not None
    except OSError as error:
        raise _unreadable(path, error) from None


def _unreadable(path: Path, error: OSError) -> TracekitError:
    return TracekitError("TK101", "cannot read the file", at=str(path), found=str(error.strerror))
