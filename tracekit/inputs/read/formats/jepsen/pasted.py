"""Finds Jepsen's operations in other text.

The text may be prose, Clojure code, a REPL session, or Elle's account of an anomaly.

A checker cites only a few operations of a history. They can prove a violation, but never that there
is none.
"""

import re
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path

import numpy as np

from tracekit.base.immutable import immutable
from tracekit.base.statements import Assumed, Statement
from tracekit.errors import TracekitError
from tracekit.inputs.read.formats.jepsen.beginning import ELLIPSIS
from tracekit.trace.columns import Column, ListColumn
from tracekit.trace.provenance.guesses import PASS, Alternative, Guess
from tracekit.trace.trace import Trace

MAX_BYTES = 1 << 20
"""A longer file was written by a program, not pasted."""
_TYPE = rb":type\s+:(?:invoke|ok|fail|info)\b"
_TOKEN = re.compile(rb'[{}]|"(?:[^"\\\n]|\\.){0,2000}"|' + _TYPE)
_RECORDED = re.compile(rb":(?:process|index)\s+(?:\d|:nemesis)|:value\s+\[\[:")
"""Tells a recorded operation from the templates in a test's source code."""
_RESULTS = re.compile(
    rb":valid\?|:anomal|:cycles?\s|:(?:last-|previous-)?op\s+\{|:final-paths|\bT\d+ = [{#]"
)
_KNOSSOS = re.compile(rb":(?:final-paths|last-op|previous-ok|configs)\s")
_INVOKED = re.compile(rb"before the invocation of (T\d+), at index (\d+)")
_SUCCESSIONS = (
    re.compile(
        r"T\d+ appended (?P<later>\w+) after T\d+ appended (?P<earlier>\w+) to (?:key )?:?(?P<key>\w+)"
    ),
    re.compile(
        r"T\d+ set key :?(?P<key>\w+) to (?P<earlier>\w+), and T\d+ set it to (?P<later>\w+), which came later"
    ),
)
_IN_SESSION = re.compile(rb"process \d+ executed T|G[\w-]+-process\b")
_LEVELS = re.compile(rb":consistency-models\s+\[([^\]]*)\]")


@immutable
class Pasted:
    """The operations of a text.

    Attributes
    ----------
    data: the text with the same lines, but blank except for the operations, their remains and
        ellipses.
    are_cited: whether they are those that a checker cites.
    test: what the text says about the test, in the form of the test's map.
    successions: what Elle has seen in reads that it does not cite: a value, the one before it, and
        their key.
    """

    data: bytes
    are_cited: bool
    test: bytes
    successions: list[tuple[str, str, str]]


def has_operations(head: bytes) -> bool:
    """Whether a text contains a recorded operation as an EDN map."""
    return re.search(_TYPE, head) is not None and bool(_operations(_out_of_strings(head)))


def find_pasted(path: Path, data: bytes, suspect: str) -> Pasted | None:
    """Returns the operations of a text, if it has any.

    O(bytes). suspect: matches the remains of an operation.

    Raises
    ------
    TracekitError: TK201 for the results of Knossos, whose operations are its attempts and not what
        happened.
    """
    if len(data) > MAX_BYTES or re.search(rb"#_(?!=>)", data):
        return None
    text = _out_of_strings(data)
    spans = _operations(text)
    if not spans:
        return None

    # Operations that a checker cites count only if there are no others.
    has_results = _RESULTS.search(data) is not None
    uncited = [span for span in spans if not has_results or not _is_cited(text, *span)]
    are_cited = not uncited
    if are_cited and _KNOSSOS.search(text):
        raise TracekitError(
            "TK201",
            "this is output from Knossos, not a history",
            at=str(path),
            found="the orders that it tried, without the operations before them",
            help=(
                "name history.edn or history.txt from the test's store, or paste its lines around "
                "these operations"
            ),
        )

    remains = _TYPE if has_results else suspect.encode()
    history = _blank_other_text(text, spans, set(uncited), remains)
    levels = b" ".join(_LEVELS.findall(text))
    if are_cited:
        history = _with_invocations(text, spans, history)
        if not levels and _IN_SESSION.search(text) and not _INVOKED.search(text):
            levels = b":strong-session-serializable"
    test = b"{:consistency-models [%b]}" % levels if levels else b""

    successions = [
        (match["later"], match["earlier"], match["key"])
        for sentence in _SUCCESSIONS
        for match in sentence.finditer(text.decode("utf-8", "replace"))
    ]
    return Pasted(history, are_cited, test, successions)


def _blank_other_text(
    text: bytes, spans: list[tuple[int, int]], uncited: set[tuple[int, int]], remains: bytes
) -> bytes:
    """Leaves only operations, their remains and ellipses, each on its original line.

    The uncited operations are kept. If there are none, each cited one is kept once.
    """
    worth_keeping = re.compile(remains + b"|" + ELLIPSIS.encode())
    parts = []
    previous_end = 0
    seen = set()
    for start, end in [*spans, (len(text), len(text))]:
        between = text[previous_end:start].split(b"\n")
        kept = (line if worth_keeping.search(line) else b"" for line in between)
        parts.append(b"\n".join(kept) + b" ")

        operation = re.sub(rb" \.\.\. ?\}$", b"}", text[start:end])
        words = tuple(operation.replace(b",", b" ").split())
        is_kept = (start, end) in uncited if uncited else words not in seen
        parts.append(operation if is_kept else b"\n" * operation.count(b"\n"))
        seen.add(words)
        previous_end = end
    return b"".join(parts).rstrip(b" ")


def as_selection(trace: Trace, pasted: Pasted) -> Trace:
    """Keeps the operations that a checker cites from passing for a whole history."""
    declare = "name the test's history.edn"
    other = Alternative(
        "the other operations matter too",
        "a checker cites only part of a history",
        declare,
        reverses=(PASS,),
    )
    guess = Guess(
        Assumed.READER, "the cited operations are all that matter", "assumed", declare, [other]
    )
    return _with_versions(replace(trace, inferred=(*trace.inferred, guess)), pasted.successions)


def _with_versions(trace: Trace, successions: list[tuple[str, str, str]]) -> Trace:
    """Numbers the writes that Elle has ordered.

    Numbers order a whole key, so each key takes one chain of them.
    """
    txn = trace.columns.get("txn")
    numbers: dict[str, dict[str, int]] = {}
    if not successions or not isinstance(txn, ListColumn) or not isinstance(txn.items, Mapping):
        return trace
    for later, earlier, key in successions * 2:
        chain = numbers.setdefault(key, {earlier: len(successions)})
        if chain.get(earlier) == max(chain.values()):
            chain.setdefault(later, chain[earlier] + 1)
        elif chain.get(later) == min(chain.values()):
            chain.setdefault(earlier, chain[later] - 1)

    f, keys, values = (txn.items[name] for name in ("f", "key", "value"))
    versions = np.full(len(f), -1, np.int64)
    for step in np.flatnonzero(f.array != f.code("r")).tolist():
        versions[step] = numbers.get(str(keys.at(step)).strip('"'), {}).get(
            str(values.at(step)).strip('"'), -1
        )
    steps = replace(txn, items={**txn.items, "version": Column(versions, versions >= 0)})
    note = Statement(Assumed.ORDER, "the order of writes is taken from Elle's explanation")
    return replace(trace, columns={**trace.columns, "txn": steps}, inferred=(*trace.inferred, note))


def _out_of_strings(data: bytes) -> bytes:
    """Opens the strings in which results hold Elle's explanations."""
    return data.replace(b'"Let:', b" Let:").replace(b'\\"', b'"') if b'"Let:' in data else data


def _operations(data: bytes) -> list[tuple[int, int]]:
    """Returns the byte ranges of the outermost maps that are operations, outside comments."""
    opened: list[int] = []
    typed: set[int] = set()
    spans: list[tuple[int, int]] = []
    for token in _TOKEN.finditer(data):
        if token[0] == b"{":
            opened.append(token.start())
        elif opened and token[0].startswith(b":"):
            typed.add(opened[-1])
        elif opened and token[0] == b"}" and (start := opened.pop()) in typed:
            while spans and spans[-1][0] > start:
                spans.pop()
            spans.append((start, token.end()))
    return [
        span
        for span in spans
        if _RECORDED.search(data, *span) and b";" not in _line_before(data, span[0])
    ]


def _line_before(data: bytes, start: int) -> bytes:
    return data[max(start - 200, 0) : start].rpartition(b"\n")[2]


def _is_cited(data: bytes, start: int, stop: int) -> bool:
    """Whether an operation is a part of a checker's results.

    Those of a history each start a line and fit on it.
    """
    before = data[max(start - 200, 0) : start]
    is_value = re.search(rb"(?:T\d+ =|:[\w-]+)[\s\[(]*(?:#[\w.]+)?$", before) is not None
    return is_value or b"\n" in data[start:stop]


def _with_invocations(data: bytes, spans: list[tuple[int, int]], bare: bytes) -> bytes:
    """Writes each invocation that Elle's explanation mentions as an operation on the same line."""
    lines = bare.split(b"\n")
    seen = set()
    for mention in _INVOKED.finditer(data):
        named = data.rfind(mention[1] + b" = ", 0, mention.start())
        operation = next((data[start:stop] for start, stop in spans if start > named >= 0), b"")
        caller = re.findall(rb":process \d+|:f :[\w-]+", operation)
        if caller and mention[2] not in seen:
            invocation = b" {:type :invoke, :index %b, %b}" % (mention[2], b", ".join(caller[:2]))
            lines[data.count(b"\n", 0, mention.start())] += invocation
            seen.add(mention[2])
    return b"\n".join(lines)
