"""Names the kinds of files that tracekit cannot read, and says what to do with each."""

import re
from pathlib import Path

from tracekit.errors import ErrorKind, TracekitError
from tracekit.inputs.open.compression import compression_of
from tracekit.inputs.open.text import is_binary, read_text
lazy from tracekit.inputs.parse.json.records import parse_object

TAR = rb"(?s).{257}ustar[\0 ]"
ZIP = rb"PK(?:\x03\x04|\x05\x06)"
OFFICE = ZIP + rb"(?s:.{26})(?:\[Content_Types\]\.xml|_rels/|docProps/|xl/|mimetype)"
OFFICE_SUFFIXES = (".xlsx", ".xlsm", ".xlsb", ".ods", ".docx", ".numbers")
BY_COLUMNS = rb'\s*\{\s*(?:"[^"]*":\s*\{\s*"\d+":|"\d+":\s*\{|"columns":\s*\[\s*")'
AS_CSV = "save the sheet as CSV, and name that file"
SPREADSHEET = ("a spreadsheet or another office document", AS_CSV)
BINARIES = (
    (rb"\xd0\xcf\x11\xe0", "an Excel 97 workbook (xls), or another office document", AS_CSV),
    (rb"JEPSEN", "Jepsen's own store (test.jepsen)", "name history.edn, which Jepsen writes to the same folder"),
    (rb"SQLite format 3\0", "an SQLite database", "export the table: sqlite3 -csv -header FILE 'select * from TABLE'"),
    (rb"(?s).{8}DUCK", "a DuckDB database", "export the table: COPY my_table TO 'run.parquet'"),
    (rb"ARROW1|FEA1", "an Arrow or Feather file", "save it as Parquet, or pass the table to tracekit.analyze"),
    (rb"Obj\x01", "an Avro file", "save it as Parquet, or as JSON Lines: avro-tools tojson FILE"),
    (rb"ORC[\0-\x1f]", "an ORC file", "save it as Parquet"),
    (rb"\x80[\x04\x05]\x95", "a Python pickle", "load it yourself, and pass the table to tracekit.analyze"),
    (rb"LPKSHHRH", "a systemd journal", "print it: journalctl --file FILE -o short-iso-precise > run.log"),
    (rb"\xd4\xc3\xb2\xa1|\xa1\xb2\xc3\xd4|\n\r\r\n", "a packet capture", "export a table: tshark -r FILE -T fields"),
    (rb"7z\xbc\xaf|Rar!\x1a", "a 7z or RAR archive", "unpack it, or pack the logs with tar or zip"),
    (rb"\xff\x06\0\0sNaPpY|\x1f\x9d", "compressed with Snappy or compress", "decompress it first"),
    (rb"%PDF-|\x89PNG|\xff\xd8\xff|\{\\rtf", "an image or a document", "save the log as plain text"),
)  # fmt: skip
"""The kinds that tracekit cannot read: their first bytes, what they are, and what to do."""
FRESSIAN = (
    "a history in Fressian",
    "name history.edn, which Jepsen writes to the same folder; or print the history as EDN",
)
"""Fressian has no signature, so it is known by its extension."""


def is_office(path: Path, start: bytes) -> bool:
    return bool(
        re.match(OFFICE, start) or (re.match(ZIP, start) and path.suffix.lower() in OFFICE_SUFFIXES)
    )


def is_data_file(head: bytes) -> bool:
    """Whether a file looks like a database. No encoding gives eight zeros in a row."""
    return is_binary(head) and bytes(8) in head


def refuse_container(path: Path, head: bytes) -> None:
    """Raises TracekitError TK201 if an `opened` and decompressed file is still a container."""
    # it is never skipped
    if re.match(TAR, head) or (re.match(ZIP, head) and not is_office(path, head)):
        raise TracekitError(
            "TK201",
            "the file is an archive inside an archive",
            at=str(path),
            help="unpack the outer one",
        )
    if compression_of(head):  # neither is this
        raise TracekitError(
            "TK201", "the file is compressed twice", at=str(path), help="decompress it once"
        )
    if re.match(BY_COLUMNS, head) and b"\n{" not in head and _is_table_by_columns(path):
        raise TracekitError(
            "TK201",
            "the whole table is one JSON object, but tracekit needs one object per row",
            at=str(path),
            help='in pandas, save it with to_json(path, orient="records") or to_parquet(path)',
            kind=ErrorKind.FOREIGN_BINARY,
        )


def _is_table_by_columns(path: Path) -> bool:
    """Whether a file is a frame in pandas' default layout, or in those named index and split."""
    table = parse_object(read_text(path))
    if table is None or len(table) < 2:
        return False
    if table.keys() >= {"columns", "data"}:
        return True
    keys = {frozenset(one) if isinstance(one, dict) else None for one in table.values()}
    return len(keys) == 1 and None not in keys


def refuse_known_binary(path: Path, head: bytes) -> None:
    """Raises TracekitError TK201 if a file is one of `BINARIES`, naming its kind and what to do."""
    refuse_container(path, head)
    known = next((entry[1:] for entry in BINARIES if re.match(entry[0], head)), None)
    known = SPREADSHEET if is_office(path, head) else known
    if known := known or (FRESSIAN if ".fressian" in path.suffixes else None):
        raise TracekitError(
            "TK201",
            f"the file is {known[0]}",
            at=str(path),
            help=known[1],
            kind=ErrorKind.FOREIGN_BINARY,
        )
