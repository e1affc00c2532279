"""Packs columns of numbers and strings into a byte or two per value.

``static/packing.js`` unpacks them.

A column is stored as its minimum (``origin``) and the offsets from it. Either the offsets or their
differences are kept, whichever compresses better. They are split into byte planes, lowest byte
first, and compressed with gzip.
"""

import base64
import gzip
import json
import re
import zlib
from collections.abc import Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray

from tracekit.base.arrays import Int64, factorize

SAMPLE = 1 << 16
SAFE_INTEGER = 2**53 - 1
MAX_STRING_LENGTH = 2_000
MAX_LIST_LENGTH = 200
# How hard gzip tries. On vector clocks, the usual level takes three times as long and saves a
# tenth.
LEVEL = 6
LEVEL_FOR_LISTS = 4


def numbers(values: NDArray[Any]) -> dict[str, Any]:
    """Packs integers losslessly.

    ``top`` is the largest offset, from which the reader chooses an array type.
    """
    if not len(values):
        return {"count": 0, "origin": 0, "top": 0, "width": 1, "steps": False, "data": ""}
    low = int(values.min())
    high = int(values.max())
    if high - low > SAFE_INTEGER:  # Too large for a JavaScript number.
        return {**texts([str(v) for v in np.unique(values)], factorize(values)[1]), "number": True}

    offsets = values.astype(np.int64) - low
    differences = np.diff(offsets, prepend=0)
    steps = (differences << 1) ^ (differences >> 63)  # Zigzag encoding: small for either sign.
    sample = slice(0, SAMPLE)
    size_of_steps = len(zlib.compress(_planes(steps[sample])[1], 1))
    size_of_offsets = len(zlib.compress(_planes(offsets[sample])[1], 1))
    by_steps = size_of_steps < size_of_offsets
    width, data = _planes(steps if by_steps else offsets)
    return {
        "count": len(values),
        "origin": plain(low),
        "top": high - low,
        "width": width,
        "steps": by_steps,
        "data": compress(data),
    }


def floats(values: NDArray[np.float64]) -> dict[str, Any]:
    """Packs floating-point numbers losslessly."""
    planes = np.ascontiguousarray(values.astype("<f8")).view(np.uint8).reshape(-1, 8).T.tobytes()
    return {"count": len(values), "float": True, "data": compress(planes)}


def texts(distinct: Sequence[str], codes: NDArray[Any], level: int = LEVEL) -> dict[str, Any]:
    """Packs strings as codes into a table of the strings that occur."""
    used, codes = factorize(codes)
    listed = json.dumps([shorten(distinct[code]) for code in used.tolist()], ensure_ascii=True)
    return {"texts": compress(listed.encode(), level), **numbers(codes.reshape(-1))}


def _planes(values: Int64) -> tuple[int, bytes]:
    width = max(1, (int(values.max()).bit_length() + 7) // 8)
    return width, np.ascontiguousarray(values).view(np.uint8).reshape(-1, 8)[:, :width].T.tobytes()


def compress(data: bytes, level: int = LEVEL) -> str:
    """Compresses with gzip and encodes as base64."""
    return base64.b64encode(gzip.compress(data, level, mtime=0)).decode()


def size(value: Any) -> int:
    """The approximate size of a packed column, in characters."""
    if not isinstance(value, dict):
        return 0
    return sum(len(part) for part in value.values() if isinstance(part, str)) + 100


HIDDEN = re.compile(
    "[\x00-\x08\x0b-\x1f\x7f-\x9f\xad\u061c\u200b\u200e\u200f\u2028-\u202e\u2060-\u206f\ufeff\ufff9-\ufffb\ud800-\udfff]"
)
"""Characters that are invisible, or that reorder the text around them (CVE-2021-42574)."""


def visible(text: object) -> str:
    """Replaces hidden characters by their code points, like ``visible`` in ``static/dom.js``."""
    return HIDDEN.sub(lambda match: f"⟨U+{ord(match[0]):04X}⟩", str(text))


def shorten(text: str, longest: int = MAX_STRING_LENGTH) -> str:
    """Truncates a string that is too long for a page, and appends its full length."""
    return text if len(text) <= longest else f"{text[:longest]}… ({len(text):,} characters)"


def plain(value: Any, longest: int = MAX_LIST_LENGTH) -> Any:
    """Converts a value to bounded JSON that JavaScript reads exactly.

    Huge and non-finite numbers become strings.
    """
    if isinstance(value, bool) or value is None:
        return value
    if isinstance(value, str):
        return shorten(value)
    if isinstance(value, (int, np.integer)):
        return int(value) if abs(int(value)) <= SAFE_INTEGER else str(int(value))
    if isinstance(value, (float, np.floating)):
        return float(value) if np.isfinite(value) else str(float(value))
    if isinstance(value, dict):
        return {shorten(str(k)): plain(v, longest) for k, v in list(value.items())[:longest]}
    if isinstance(value, (list, tuple, np.ndarray)):
        entries = [plain(v, longest) for v in list(value[:longest])]
        return [*entries, f"… ({len(value):,} entries)"] if len(value) > longest else entries
    return shorten(str(value))
