"""The first bytes of binary files. They decide before any guess at an encoding."""

import re

from tracekit.trace.parquet import MAGIC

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


def has_signature(start: bytes) -> bool:
    """Whether a file begins like Parquet or one of `BINARIES`."""
    # Archives and binary logs need no entry: runs of zeros in their headers rule out any encoding.
    signatures = [MAGIC, *(signature for signature, _, _ in BINARIES)]
    return any(re.match(signature, start) for signature in signatures)
