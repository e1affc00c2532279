"""Columns of numbers and texts as a page carries them: a byte or two a value, unpacked by ``static/packing.js``.

A column is its smallest value (``origin``) and, packed, what is added to it: the values themselves or their
differences, whichever comes out smaller, as planes of bytes (all lowest ones first) compressed with gzip.
"""

from __future__ import annotations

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
LONGEST_TEXT = 2_000
LONGEST_LIST = 200


def numbers(values: NDArray[Any]) -> dict[str, Any]:
    """Integers, whole: ``top`` is the largest difference from the origin, by which a reader chooses its array."""
    if not len(values):
        return {"count": 0, "origin": 0, "top": 0, "width": 1, "steps": False, "data": ""}
    low, high = int(values.min()), int(values.max())
    if high - low > SAFE_INTEGER:  # no number of JavaScript
        return {**texts([str(v) for v in np.unique(values)], factorize(values)[1]), "number": True}
    offsets = values.astype(np.int64) - low
    differences = np.diff(offsets, prepend=0)
    steps = (differences << 1) ^ (differences >> 63)  # zigzag: small whatever the sign
    sample = slice(0, SAMPLE)
    by_steps = len(zlib.compress(_planes(steps[sample])[1], 1)) < len(zlib.compress(_planes(offsets[sample])[1], 1))
    width, data = _planes(steps if by_steps else offsets)
    return {
        "count": len(values), "origin": plain(low), "top": high - low, "width": width, "steps": by_steps,
        "data": squeezed(data),
    }  # fmt: skip


def floats(values: NDArray[np.float64]) -> dict[str, Any]:
    """Floating-point numbers, bit by bit."""
    planes = np.ascontiguousarray(values.astype("<f8")).view(np.uint8).reshape(-1, 8).T.tobytes()
    return {"count": len(values), "float": True, "data": squeezed(planes)}


def texts(distinct: Sequence[str], codes: NDArray[Any]) -> dict[str, Any]:
    """Texts as codes into those that are used."""
    used, codes = factorize(codes)
    listed = json.dumps([shorten(distinct[code]) for code in used.tolist()], ensure_ascii=True)
    return {"texts": squeezed(listed.encode()), **numbers(codes.reshape(-1))}


def _planes(values: Int64) -> tuple[int, bytes]:
    width = max(1, (int(values.max()).bit_length() + 7) // 8)
    return width, np.ascontiguousarray(values).view(np.uint8).reshape(-1, 8)[:, :width].T.tobytes()


def squeezed(data: bytes) -> str:
    """Compressed, as text."""
    return base64.b64encode(gzip.compress(data, 6, mtime=0)).decode()


def size(value: Any) -> int:
    """How many characters a packed column takes, about."""
    return sum(len(part) for part in value.values() if isinstance(part, str)) + 100 if isinstance(value, dict) else 0


HIDDEN = re.compile(
    "[\x00-\x08\x0b-\x1f\x7f-\x9f\xad\u061c\u200b\u200e\u200f\u2028-\u202e\u2060-\u206f\ufeff\ufff9-\ufffb\ud800-\udfff]"
)
"""Characters that nobody would see, or that reorder the text around them (CVE-2021-42574)."""


def visible(text: object) -> str:
    """The text with hidden characters as their codes, like ``visible`` in ``static/dom.js``."""
    return HIDDEN.sub(lambda found: f"⟨U+{ord(found[0]):04X}⟩", str(text))


def shorten(text: str, longest: int = LONGEST_TEXT) -> str:
    """The text, its end cut off where it is too long for a page, and that said."""
    return text if len(text) <= longest else f"{text[:longest]}… ({len(text):,} characters)"


def plain(value: Any, longest: int = LONGEST_LIST) -> Any:
    """A value as JSON that JavaScript reads exactly: bounded; large integers and non-finite numbers as text."""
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
