"""A guess as the user sees it: what each kind of row would mean, and the mapping that says so.

    PROPOSED      a store; processes from thread: c1 and c2
                  * => process={thread} key={key} value={value} start_ms={start} took_ms={elapsed}
              2 × method=SET => write     c1 wrote 1 to x
              1 × method=GET => read      c2 read 2 from x
              1 × method=PING => ignore

Most wrong guesses are about labels, and a retold row shows those better than a list of columns.
"""

import re
from collections.abc import Collection
from dataclasses import KW_ONLY, field
from pathlib import Path

from tracekit.base.immutable import immutable_value
from tracekit.base.spelling import common_prefix
from tracekit.base.words import clean, count, shorten, wrapped

OPEN = "VERB"
"""The meaning of a kind of row that the user has to fill in."""
IGNORED = "ignore"
LABEL = "PROPOSED"
EVERY_ROW = "* => "
INDENT = 14
SHOWN_KINDS = 12
MIN_STEM = 3
TAKEN_NAMES = ("", "tracekit", "pyproject")
"""tracekit would take such a file for its settings."""


@immutable_value
class RowKind:
    """The rows that one line of a description selects.

    Attributes
    ----------
    rows: cells such as ``method=GET status=404``, or a template.
    meaning: a verb with its fields, `IGNORED` or `OPEN`.
    retold: one of the rows in plain words, such as ``c2 found nothing in x``.
    question: the open question that concerns these rows, if there is one.
    """

    rows: str
    meaning: str
    count: int
    retold: str = ""
    question: str = ""

    @property
    def line(self) -> str:
        """The kind as a value of ``--line``."""
        return f"{self.rows} => {self.meaning}"


@immutable_value
class Proposal:
    """A mapping that tracekit has guessed, or has begun. It decides nothing until it is accepted.

    Attributes
    ----------
    name: the file to save it as.
    text: the mapping, in TOML.
    as_lines: the same as a ``[lines]`` table, if it can be written so. It may read differently,
        so it is saved only after a trial.
    summary: what the rows seem to be about, and who wrote them.
    shared: the fields of every row, as after ``* =>``.
    kinds: every kind of row, those that matter most first.
    remarks: what no single kind shows, such as a role that no column fills.
    """

    _: KW_ONLY
    name: str
    text: str = field(repr=False)
    as_lines: str = field(default="", repr=False)
    summary: str = ""
    shared: str = ""
    kinds: tuple[RowKind, ...] = ()
    remarks: tuple[str, ...] = ()

    def lay_out(self, width: int = 100, *, in_full: bool = False) -> list[str]:
        """Returns the lines of the screen. Unless `in_full`, only the first kinds are listed."""
        margin = " " * INDENT
        first, *more = wrapped(clean(self.summary or self.name), width - INDENT)
        lines = [f"{LABEL:<{INDENT}}{first}", *(margin + line for line in more)]
        if self.shared:
            first, *more = wrapped(clean(self.shared), width - INDENT - len(EVERY_ROW))
            lines.append(margin + EVERY_ROW + first)
            lines += [margin + " " * len(EVERY_ROW) + line for line in more]
        if not self.kinds:  # The logs could not be read again, so the mapping has to speak.
            written = (line for line in self.text.splitlines() if line[:1] not in ("", "#"))
            lines += [clean(margin + line) for line in written]

        shown = self.kinds if in_full else self.kinds[:SHOWN_KINDS]
        lines += _lay_out_kinds(shown, width)
        if hidden := len(self.kinds) - len(shown):
            lines.append(f"{margin}and {count(hidden, 'more kind')}; the saved file has all")
        for remark in self.remarks:
            lines += [margin + line for line in wrapped(clean(remark), width - INDENT)]
        return lines

    def __str__(self) -> str:
        return "\n".join(self.lay_out())


def name_mapping(*logs: Path, taken: Collection[str] = ()) -> str:
    """Returns the name under which the mapping of some logs, or of a folder of logs, is saved.

    It is the words that their names begin with, or else the name of their folder.
    """
    stems = [log.name.partition(".")[0] for log in logs]
    stem = common_prefix(stems)
    if len(set(stems)) > 1:
        stem = re.sub(r"[\W\d_]+$", "", stem)
        if len(stem) < MIN_STEM:
            folders = {log.parent.name.partition(".")[0] for log in logs}
            stem = folders.pop() if len(folders) == 1 else ""
    stem = stem.strip("-")
    if stem.lower() in TAKEN_NAMES:
        stem = "log"
    names = (f"{stem}.toml", *(f"{stem}-{number}.toml" for number in range(2, len(taken) + 2)))
    return next(name for name in names if name not in taken)


def _lay_out_kinds(kinds: tuple[RowKind, ...], width: int) -> list[str]:
    """Retells the rows beside their kinds if all fit there, and otherwise below them."""
    heads = [clean(f"{kind.count:>{INDENT - 3},} × {kind.line}") for kind in kinds]
    retold = [clean(kind.retold) for kind in kinds]
    column = max((len(head) for head, row in zip(heads, retold, strict=True) if row), default=0) + 3
    fits_beside = column + max(map(len, retold), default=0) <= width

    below = " " * (INDENT + 4)
    lines = []
    for kind, head, row in zip(kinds, heads, retold, strict=True):
        if row and not fits_beside:
            lines += [head, below + shorten(row, width - len(below))]
        else:
            lines.append(f"{head:<{column}}{row}".rstrip())
        if kind.question:
            question = clean(f"Open question: {kind.question}")
            lines += [below + line for line in wrapped(question, width - len(below))]
    return lines
