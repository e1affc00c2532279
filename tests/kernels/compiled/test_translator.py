"""Compiled kernels give the interpreter's results: for each construct of the language, and for
random programs.
"""

import importlib.util
import itertools
import random
import textwrap
import tracemalloc
from functools import partial

import numpy as np
import pytest

from tracekit.kernels.compiled.compiler import compile_kernel
from tracekit.kernels.compiled.machine_code import MachineCode, cache_name
from tracekit.kernels.compiled.signatures import CHECK_ALL, signature
from tracekit.kernels.compiled.values import Unsupported
from tracekit.kernels.compiled.widening import interpret
from tracekit.kernels.engine import hot_kernel

EDGES = [0, 1, -1, 2, -2, 3, -7, 63, 64, 65, 255, 2**31, -(2**31) - 1, 2**62, 2**63 - 1, -(2**63)]
HEADER = """import numpy as np
TABLE, WORD, PAIR = np.int16([[3, -4], [5, 6]]), b"\\xffa", (7, -9)
def split(a: int) -> tuple[int, int]: return a >> 1, a & 1
def bump(out, a: int) -> int:
    out[0] += 1
    return a
def scratch(size: int) -> int: return len(np.zeros(size, np.int64))
"""


@pytest.fixture
def define(tmp_path):
    def kernel(parameters, body, returns="int"):
        path = tmp_path / f"kernel{len(list(tmp_path.iterdir()))}.py"
        path.write_text(
            f"{HEADER}def run({parameters}) -> {returns}:\n"
            f"{textwrap.indent(textwrap.dedent(body), '  ')}"
        )
        spec = importlib.util.spec_from_file_location(path.stem, path)
        spec.loader.exec_module(module := importlib.util.module_from_spec(spec))
        return module.run

    return kernel


def compiled(function, *arguments):
    return MachineCode(function, compile_kernel(function, signature(arguments)))


@pytest.mark.sweep(quick=10)
@pytest.mark.parametrize("expression", [
    "a + b", "a - b", "a * b", "a // b", "a % b", "a & b", "a | b", "a ^ b", "a << (b & 127)", "a >> (b & 127)", "-a",
    "~a", "not a", "a and b", "a or b", "a < b", "a <= b", "a > b", "a >= b", "a == b", "a != b", "-2 < a <= b != 3",
    "a if b > 2 else b", "min(a, b, 3)", "max(a, b)", "a in (1, b)", "a not in PAIR", "bool(a)", "2**62 + a",
    "np.int32(a)", "np.uint8(a)", "np.int8(a)", "np.uint32(a)", "PAIR[a % 2 - 1]", "TABLE[a & 1, b % 2 - 1]",
    "WORD[a & 1]", "split(a)[0] - split(b)[-1]", "float(a) * 0.5 < b", "int((a & 1023) / 3 * -1.5)", "(c := a & 7) + c",
])  # fmt: skip
def test_expressions_on_extreme_integers(define, expression):
    plain = define("a, b", f"return {expression}")
    fast = compiled(plain, 0, 0)
    with np.errstate(all="ignore"):
        for a, b in itertools.product(np.int64(EDGES), repeat=2):
            assert fast(a, b) == plain(a, b), (a, b)


@pytest.mark.sweep(quick=4)
@pytest.mark.parametrize("body", [
    "out[-1], out[0] = grid[a, b], grid[b][a]",
    "grid[a, b] += bump(out, 2)",
    "grid[bump(out, a), b] ^= 5",
    "a, b = b, a\nout[1] = 10 * a + b",
    "out[a:b] = 7",
    "out[: 5 * a] = len(out[5 * b :])",
    "grid[a:, b] = 1",
    "grid[:] = b",
    "for x in grid[:b, a]:\n    out[0] = 3 * out[0] + x",
    "for row in grid:\n    row[a] = row.shape[0]",
    "for x in (a, b, 4):\n    out[0] = 3 * out[0] + x",
    "i = 9\nfor i in range(a, 3 * b, b or 1):\n    out[0] += i\n    i += 100\nout[1] = i",
    "for i in range(4):\n while a < 5:\n  a += 1\n  if a == b: break\n  if a == i: continue\n  out[i] += a",
    "out[1] = bump(out, a) and bump(out, b) or bump(out, 0) < bump(out, a) < bump(out, b)",
    "other = grid.copy()\nother[a, b] = 99\nout[0], out[1] = grid[a, b], other[b, a]",
    "other = grid[:, a].copy()\nout[0] = other[b]",
    "x, y = np.full((2, 4), b, grid.dtype), np.ones(4, np.bool_)\ny[a] = b\nout[0], out[1] = x[1, a] + x[0, 3], y[a]",
    "x, y = np.ones(4, np.int64), np.full(4, a)\nfor _ in range(b):\n    x, y = y, x\nout[0] = x[3]",
])  # fmt: skip
@pytest.mark.parametrize("layout", ["dense", "transposed", "reversed"])
def test_statements_on_arrays(define, body, layout, monkeypatch):
    def arrays():
        grid = np.arange(-8, 8, dtype=np.int32).reshape(4, 4)
        return {"dense": grid, "transposed": grid.T, "reversed": grid[::-1, ::-1]}[
            layout
        ], np.zeros(4, np.int64)

    def outcome(run, a, b):
        arguments = arrays()
        try:
            result = run(*arguments, a, b)
        except IndexError:
            result = IndexError
        return result, [array.tolist() for array in arguments]

    plain = define("grid, out, a, b", body, "None")
    checked = compiled(plain, *arrays(), 0, 0)
    monkeypatch.delenv(CHECK_ALL)
    unchecked = compiled(plain, *arrays(), 0, 0)
    for a, b in itertools.product(range(-5, 5), repeat=2):
        expected = outcome(plain, a, b)
        assert outcome(checked, a, b) == outcome(partial(interpret, plain), a, b) == expected, (
            a,
            b,
        )
        if min(a, b) >= -4 and max(a, b) < 4:
            assert expected[0] is None and outcome(unchecked, a, b) == expected, (a, b)


@pytest.mark.sweep(quick=4)
@pytest.mark.parametrize("body", [
    "return cells[a]", "cells[a] = 1\nreturn 0", "cells[a] += 1\nreturn 0", "return cells[1:3][a]", "return PAIR[a]",
    "return cells[4:][a]", "return len(cells[a:]) + len(cells[:a])", "return TABLE[a, 0]", "return TABLE[0, a]",
    "return len(TABLE[a])", "return WORD[a]", "return np.zeros(2, np.int64)[a]", "return bump(cells[a:], 0)",
    "return cells[4]",
])  # fmt: skip
def test_an_index_is_out_of_range_exactly_if_python_says_so(define, body):
    plain = define("cells, a", body)
    fast = compiled(plain, np.zeros(4, np.int64), 0)
    for a in [*range(-6, 6), *EDGES]:
        expected = np.arange(12)
        actual = np.arange(12)
        try:
            result = plain(expected[4:8], a)
        except IndexError:
            with pytest.raises(IndexError, match=r"kernel\d+\.run"):
                fast(actual[4:8], a)
        else:
            assert fast(actual[4:8], a) == result, a
        assert actual.tolist() == expected.tolist()


def test_kernels_that_take_bytes_always_check_indices(define, monkeypatch):
    plain = define("cells, a", "return cells[a]")
    numbers = np.arange(8)[:4]
    checked_name = cache_name(plain, signature((numbers, 0)))
    monkeypatch.delenv(CHECK_ALL)
    with pytest.raises(IndexError):
        compiled(plain, b"", 0)(b"text", 4)
    assert compiled(plain, numbers, 0)(numbers, 4) == 4
    assert cache_name(plain, signature((numbers, 0))) != checked_name


NARROW_ITEMS = {
    "argument": "x, y = cells[0], cells[1]",
    "row": "x, y = grid[0][0], grid[:, 1][0]",
    "loop": "x = y = 0\nfor item in cells[:2]:\n    x, y = y, item",
    "new array": (
        "new = np.zeros(2, cells.dtype)\nnew[0], new[1:] = cells[0] * 3, -cells[1]\nx, y = new[0], "
        "new[1]"
    ),
    "filled copy": "x, y = np.full(1, cells[0] + 1, cells.dtype)[0], cells.copy()[1]",
    "number": "x, y = first, first",
    "conversion": "x, y = np.int32(cells[0]), np.uint8(cells[1])",
    "constant": "x, y = TABLE[1, cells[0] & 1] * 10_000, cells[1]",
}


@pytest.mark.sweep(quick=5)
@pytest.mark.parametrize("source", NARROW_ITEMS)
@pytest.mark.parametrize("dtype", ["?", "i1", "u1", "i2", "u2", "i4", "u4"])
def test_narrow_integers_are_widened_when_interpreted_too(define, dtype, source):
    results = [
        "x + y",
        "x - y",
        "x * (y >> 1)",
        "x << (y & 31)",
        "1 << (y & 47)",
        "-x",
        "not x" if dtype == "?" else "~x",  # Kernels may not invert a truth value with `~`.
        "x // (y | 1)",
    ]
    results += ["x + 2**40", "x & -256"]
    body = NARROW_ITEMS[source] + "".join(
        f"\nout[{k}] = {result}" for k, result in enumerate(results)
    )
    plain = define("cells, grid, first, out", body + "\ncells[0] = x * 1000 - 1", "None")

    def arguments(pair):
        cells = np.array(pair).astype(dtype)
        return cells, np.stack([cells, cells]), cells[0], np.zeros(len(results), np.int64)

    fast = compiled(plain, *arguments((0, 0)))
    for pair in itertools.product(
        [0, 1, -1, 127, -128, 2**15 - 1, 2**15, 2**31 - 1, 2**31], repeat=2
    ):
        expected = arguments(pair)
        actual = arguments(pair)
        fast(*expected)
        interpret(plain, *actual)
        assert [value.tolist() for value in actual] == [value.tolist() for value in expected], pair


@pytest.mark.parametrize("dtype", ["?", "i1", "u1", "i2", "u2", "i4", "u4", "i8", "f8"])
def test_items_of_every_type(define, dtype):
    plain = define(
        "values", "values[0] = values[2]\nreturn int(values[0]), values[1] > 0", "tuple[int, bool]"
    )
    values = np.array([0, 1, -3]).astype(dtype)
    result = compiled(plain, values)(values)
    assert result == plain(values) and list(map(type, result)) == [int, bool]


def random_expression(draw, depth):
    if not depth:
        return draw.choice(["a", "b", "c", "cells[a % 8 - 4]", f"np.int64({draw.choice(EDGES)})"])
    x, y, z = (random_expression(draw, draw.randrange(depth)) for _ in range(3))
    return draw.choice([
        f"({x} {draw.choice(['+', '-', '*', '//', '%', '&', '|', '^', 'and', 'or'])} {y})",
        f"({x} {draw.choice(['<<', '>>'])} ({y} & 127))",
        f"np.int64({x} {draw.choice(['<', '<=', '==', '!='])} {y} {draw.choice(['>', '>='])} {z})",
        f"({x} if {y} else {z})", f"{draw.choice(['min', 'max', '-max', '~min'])}({x}, {y})", f"bump(cells, {x})",
    ])  # fmt: skip


def random_condition(draw, depth):
    """Its operands have side effects, so it matters which of them are evaluated."""
    if not depth:
        x = random_expression(draw, 1)
        return draw.choice([f"{x} & 1", f"bump(cells, {x}) < b", f"{x} in (0, a)", f"a < {x} <= c"])
    operands = [random_condition(draw, draw.randrange(depth)) for _ in range(draw.randint(2, 3))]
    return f"{draw.choice(['', 'not '])}({draw.choice([' and ', ' or ']).join(operands)})"


def random_block(draw, depth, in_loop=False):
    def nested(header, in_loop):
        return f"{header}:\n" + textwrap.indent(random_block(draw, depth - 1, in_loop), "  ")

    statements = []
    for _ in range(draw.randint(2, 4)):
        x = random_expression(draw, 2)
        y = random_expression(draw, 1)
        kind = draw.randrange(6 if depth else 3)
        if kind < 2:
            statements.append(
                f"{draw.choice(['a', 'b', 'c', f'cells[{y} % 8]'])} {draw.choice(['=', '+='])} {x}"
            )
        elif kind == 2:
            statements.append(
                f"if {x} % 5 == 1: "
                f"{draw.choice(['break', 'continue']) if in_loop else f'return {y}'}"
            )
        elif kind == 3:
            condition = random_condition(draw, draw.randrange(4))
            statements += [nested(f"if {condition}", in_loop), nested("else", in_loop)]
        else:
            statements.append(nested(f"for _ in range({y} % 4)", True))
    return "\n".join(statements)


@pytest.mark.sweep(quick=1, slow=13)
@pytest.mark.parametrize("seed", range(40))
def test_random_programs(define, seed):
    draw = random.Random(seed)
    plain = define("cells, a, b, c", random_block(draw, 2) + "\nreturn a ^ b ^ c")
    fast = compiled(hot_kernel(plain) if seed % 4 == 3 else plain, np.zeros(8, np.int64), 0, 0, 0)
    for _ in range(50):
        cells = np.int64(draw.choices(EDGES, k=8))
        numbers = np.int64(draw.choices(EDGES, k=3))
        expected = cells.copy()
        with np.errstate(all="ignore"):
            assert fast(cells, *numbers) == plain(expected, *numbers)
        assert cells.tolist() == expected.tolist()


def test_arrays_are_freed_also_when_memory_runs_out(define):
    plain = define(
        "n",
        "own = np.zeros(10**6, np.int64)\nfor _ in range(50):\n    own[0] += scratch(n)\n"
        "return own[0]",
    )
    fast = compiled(plain, 0)
    tracemalloc.start()
    try:
        assert fast(10**6) == 50 * 10**6
        for size in (2**55, 2**62, -1):
            with pytest.raises(MemoryError):
                fast(size)
        left, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert left < 10**6 and peak < 20 * 10**6


@pytest.mark.parametrize(("body", "message"), [
    ("a = 0.5", "two types"), ("return cells + 1", "expected a number"), ("return cells", "cannot return an array"),
    ("return cells.max()", "not available"), ("return np.sum(cells)", "not available"),
    ("raise KeyError", "not available"), ("return run(cells, a)", "recursive"), ("return len('text')", "type str"),
    ("return 2**63", "64 bits"), ("for _ in cells: x = np.zeros(1, np.int64)", "in a loop"),
    ("return cells[::2][0]", "not available"), ("cells[:1] = cells[1:]", "expected a number"),
    ("return len(np.zeros(1, np.uint64))", "uint64"), ("if a: return PAIR[0]; PAIR = 1", "above its first assignment"),
    ("return split(a, a)[0]", "number of arguments"),
])  # fmt: skip
def test_unsupported_syntax_is_refused_with_its_line(define, body, message):
    with pytest.raises(Unsupported, match=message) as refusal:
        compiled(define("cells, a", body), np.zeros(2, np.int64), 0)
    assert refusal.value.__notes__[0].endswith(f"line {HEADER.count(chr(10)) + 2}")
