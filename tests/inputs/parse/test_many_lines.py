"""Many lines of JSON go to msgspec and a few to Python, with the same result."""

from tracekit.inputs.parse.json.records import FEW_LINES, parse_lines, parse_object

VALUES = [
    "1", "-0", "1.0", "1.10", "1e16", "1e999", "0.1", "NaN", str(2**64), str(-(2**63) - 1), "9" * 400, "9" * 5001,
    '"é"', r'"\ud800"', r'"\ud83d\ude00"', '"a\tb"', "[1,]", "[[1],{}]", "null", "tru", "[" * 50 + "]" * 50,
]  # fmt: skip
LINES = [f'{{"value": {value}}}'.encode() for value in VALUES]
LINES += [b"", b"[1]", b"3", b'{"a": 1, "a": 2}', b'{"a": "\xff"}', b'{"a": 1},', b'{"a": 1']


def test_a_line_means_the_same_among_many():
    rows = parse_lines(LINES + [b"{}"] * FEW_LINES)
    for line, row in zip(LINES, rows, strict=False):
        assert repr(row) == repr(parse_object(line)), line[:40]
