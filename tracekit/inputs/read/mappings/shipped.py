"""The mappings that ship with tracekit. Each is a format, as in ``--from etcd-raft``."""

import re
from functools import partial
from pathlib import Path

from tracekit.inputs.read.format import Format
from tracekit.trace.trace import Trace
lazy from tracekit.inputs.read.mappings.reader import read_mapped

FOLDER = Path(__file__).parent / "library"
# How many lines with a signature's phrase are tried, and how much of each on either side of the
# phrase.
MAX_TRIES = 200
MAX_LINE = 4000


def signatures(mapping: str) -> list[tuple[str, str]]:
    """Returns the entries of the table [recognise], each a phrase and a pattern for its line.

    Every start of tracekit asks for these, so they are cut out of the text without parsing the
    rest.
    """
    table = mapping.partition("\n[recognise]\n")[2].partition("\n\n")[0]
    entries = (line.partition(" = ") for line in table.splitlines())
    return [(phrase.strip("'"), pattern.strip("'")) for phrase, _, pattern in entries]


def _recognises(lines: list[tuple[bytes, bytes]], path: Path, head: bytes) -> bool:
    return any(_has_line(head, phrase, pattern) for phrase, pattern in lines if phrase in head)


def _has_line(text: bytes, phrase: bytes, pattern: bytes) -> bool:
    at = text.find(phrase)
    for _ in range(MAX_TRIES):
        if at < 0:
            break
        before = text[max(at - MAX_LINE, 0) : at]
        below = text[at : at + MAX_LINE]
        after = below.partition(b"\n")[0]
        # A pattern with a line feed may look at the stack trace below its line.
        if re.search(
            pattern, before.rpartition(b"\n")[2] + (below if rb"\n" in pattern else after)
        ):
            return True
        at = text.find(phrase, at + len(after))
    return False


def _read(mapping: Path, path: Path) -> list[Trace]:
    return read_mapped(path, mapping)


def _format(mapping: Path) -> Format:
    """Wraps a mapping as a format. The comment on its first line is the summary."""
    text = mapping.read_text("utf-8")
    lines = signatures(text)
    return Format(
        name=mapping.stem,
        summary=text.partition("\n")[0].lstrip("# "),
        can_read=partial(
            _recognises, [(phrase.encode(), pattern.encode()) for phrase, pattern in lines]
        ),
        read=partial(_read, mapping),
        example=text,
        refines="jepsen-edn",
        scattered="\n[servers]\n" in text,
        phrases=tuple(phrase for phrase, _ in lines),
    )


FORMATS = tuple(_format(path) for path in sorted(FOLDER.glob("*.toml")))
