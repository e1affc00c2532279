"""Tells a table's rows from its titles, blank rows and damaged lines."""

INSIDE_QUOTES = "the line looks like a row, but a quotation mark above it makes it part of a cell"
BROKEN_JSON = r'"\s*:\s*["\d\[{tfn-]|^\s*\{|[\d"el\]}]\}\s*$'
"""Finds the remains of a JSON object in a line."""
CLOSES_QUOTE = r'^(?:[^"]*"[^"]*")*[^"]*"[^"]*$'
"""Matches a line with an odd number of quotation marks."""
DELIMITERS = ",;\t|"
MAX_TITLE_LINES = 20
"""The header of a table is looked for in this many lines."""
EMPTY_ROW = r'^[\s,;|]*$|^"?sep=.?"?[,;\s]*$'
"""Matches a line of a table that holds nothing, or only tells a spreadsheet the delimiter."""


def is_prose(row: str, delimiter: str, columns: int) -> bool:
    """Whether a table's line has words and far too few cells, like a title or other output."""
    cells = row.split(delimiter)
    if len(cells) == 1:
        return True
    has_few_cells = 2 * len(cells) <= columns + 1
    return has_few_cells and any(len(cell.split()) > 1 for cell in cells)
