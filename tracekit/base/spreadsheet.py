"""Keeps text from logs from running as a formula when a CSV file is opened in a spreadsheet.

An apostrophe makes a spreadsheet treat a cell as text. Text that already has apostrophes there gets
one more, so `unescape` restores every cell exactly.
"""

import pyarrow as pa
import pyarrow.compute as pc

FORMULA = r"'* *[=+\-@＝＋－＠\t\r\n]"
NUMBER = r"(?i)^[-+]((\d+\.?\d*|\.\d+)(e[-+]?\d+)?|inf|infinity|nan)?$"

# Where the decimal mark is a comma, a spreadsheet splits rows at semicolons and overlooks the
# quotes around our cells. So a formula may also start within a cell. There, a sign is harmless
# unless it leads to a call.
BREAK = r'[;\t\r\n]"*'
SIGN = r"'* *[=+\-@]"
INNER_FORMULA = rf"(?s){BREAK}'* *(=|[+\-@].*[(|])"


def has_formulas(cells: pa.Array) -> bool:
    """Whether `escape` would change any cell."""
    is_formula = pc.or_(_starts_formula(cells), pc.match_substring_regex(cells, INNER_FORMULA))
    return bool(pc.any(is_formula).as_py())


def escape(cells: pa.Array) -> pa.Array:
    """Puts an apostrophe before each formula. Numbers stay as they are."""
    cells = _replace(
        cells, pc.match_substring_regex(cells, INNER_FORMULA), f"({BREAK})({SIGN})", r"\1'\2"
    )
    return _replace(cells, _starts_formula(cells), f"^({FORMULA})", r"'\1")


def unescape(cells: pa.Array) -> pa.Array:
    """Undoes `escape`."""
    cells = pc.replace_substring_regex(cells, f"^'({FORMULA})", r"\1")
    return _replace(
        cells, pc.match_substring_regex(cells, INNER_FORMULA), f"({BREAK})'({SIGN})", r"\1\2"
    )


def _starts_formula(cells: pa.Array) -> pa.Array:
    starts = pc.match_substring_regex(cells, f"^{FORMULA}")
    if not pc.any(starts).as_py():
        return starts
    return pc.and_not(starts, pc.match_substring_regex(cells, NUMBER))


def _replace(cells: pa.Array, where: pa.Array, pattern: str, replacement: str) -> pa.Array:
    if not pc.any(where).as_py():
        return cells
    return pc.if_else(where, pc.replace_substring_regex(cells, pattern, replacement), cells)
