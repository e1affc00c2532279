"""Cuts parts out of a column of strings, on all processors.

RE2 tests a string quickly, but takes 20 to 100 ns a byte to find its groups. So in a long column, a
backtracking kernel finds them. Every string that it does not decide within a few steps a byte is
left to RE2.
"""

from collections.abc import Callable
from functools import partial

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from tracekit.base.arrays import Bytes, Int64
from tracekit.base.threads import parallel_map
from tracekit.inputs.parse.regex.programs import Program, compile_program
from tracekit.kernels.engine import Kernels, has_started_llvm, kernels
from tracekit.kernels.text.captures import MATCH, UNDECIDED
from tracekit.trace.columns import numbers_of

SLICE = 1 << 16
"""Rows that one thread handles at once."""
KERNEL_FROM = 1 << 20
"""With fewer bytes, RE2 is done before the kernel is loaded."""


def by_slices[R](function: Callable[[pa.Array], R], texts: pa.Array) -> list[R]:
    """Applies a function to slices of a column in parallel. There is at least one slice."""
    return parallel_map(
        function, [texts.slice(start, SLICE) for start in range(0, len(texts) or 1, SLICE)]
    )


def extract_groups(texts: pa.Array, expression: str, work: int = 0) -> pa.StructArray:
    """Like `pyarrow.compute.extract_regex`: the groups of each string's first match, or null.

    work: the bytes of the whole column, if these strings are a part of one.
    """
    work = max(work, texts.nbytes)
    by_re2 = partial(pc.extract_regex, pattern=expression)
    is_plain = isinstance(texts, pa.Array) and texts.type in (pa.string(), pa.large_string())
    least = KERNEL_FROM // 4 if has_started_llvm() else KERNEL_FROM
    if not is_plain or work < least:
        return by_re2(texts)
    kind = by_re2(texts[:0]).type
    program = compile_program(expression)
    if program is None or not program.groups or program.groups != [field.name for field in kind]:
        return pa.concat_arrays(by_slices(by_re2, texts))
    return pa.concat_arrays(
        by_slices(partial(_extract, kernels("text.captures", work), program, by_re2), texts)
    )


def _extract(
    run: Kernels, program: Program, by_re2: Callable[[pa.Array], pa.StructArray], texts: pa.Array
) -> pa.StructArray:
    text, offsets = bytes_of(texts)
    outcome = np.empty(len(texts), np.int8)
    slots = np.zeros((len(texts), 2 * len(program.groups)), np.int64)
    run.match_all(program.instructions, program.sets, text, offsets, outcome, slots)
    undecided = np.flatnonzero(outcome == UNDECIDED)
    matched = (outcome == MATCH) & numbers_of(texts.is_valid())
    slots[~matched] = 0
    groups = [
        _gather(run, text, slots[:, at : at + 2], texts.type) for at in range(0, slots.shape[1], 2)
    ]
    captures = pa.StructArray.from_arrays(groups, program.groups, mask=pa.array(~matched))
    if not len(undecided):
        return captures
    rows = np.arange(len(texts))
    rows[undecided] = len(texts) + np.arange(len(undecided))
    return pa.concat_arrays([captures, by_re2(texts.take(undecided))]).take(rows)


def values_of_key(pairs: pa.Array, key: str) -> pa.Array:
    """Returns the value after ``key=`` or ``key:`` anywhere in each string.

    The value is quoted, a list, an object, or one word.

    A number may also follow the bare key, as in ``took 5ms``. The value is empty if the key is
    missing.
    """
    run = kernels("text.captures", pairs.nbytes)

    def find(texts: pa.Array) -> pa.Array:
        text, offsets = bytes_of(texts)
        spans = np.zeros((len(texts), 2), np.int64)
        if key:
            run.values_of_key(text, offsets, np.frombuffer(key.encode(), np.uint8), spans)
        return _gather(run, text, spans, texts.type)

    return pa.concat_arrays(by_slices(find, pairs))


def bytes_of(texts: pa.Array) -> tuple[Bytes, Int64]:
    """Returns the buffer of an array of strings, and the offset of each string and of their end."""
    _, offsets, text = texts.buffers()
    if not len(texts):
        return np.zeros(0, np.uint8), np.zeros(1, np.int64)
    bounds = np.frombuffer(
        offsets, np.int32 if texts.type == pa.string() else np.int64, texts.offset + len(texts) + 1
    )
    return np.frombuffer(text or b"", np.uint8), bounds[texts.offset :].astype(np.int64, copy=False)


def _gather(run: Kernels, text: Bytes, spans: Int64, kind: pa.DataType) -> pa.Array:
    offsets = np.zeros(len(spans) + 1, np.int64)
    np.cumsum(spans[:, 1] - spans[:, 0], out=offsets[1:])
    gathered = np.empty(offsets[-1], np.uint8)
    run.gather(text, np.ascontiguousarray(spans[:, 0]), offsets, gathered)
    buffers = (pa.py_buffer(offsets), pa.py_buffer(gathered))
    return pa.LargeStringArray.from_buffers(len(spans), *buffers).cast(kind)
