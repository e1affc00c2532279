"""Values that are nested maps or objects are converted in bulk, to exactly what the complete
parsers make of them.
"""

import json
from random import Random

import numpy as np
import pyarrow as pa
import pytest

from tracekit.history import canonical
from tracekit.inputs.parse import edn
from tracekit.inputs.parse.json.columns import JsonColumn, Source
from tracekit.inputs.read.formats.jepsen import scan
from tracekit.kernels.edn.forms import EDN, JSON
from tracekit.trace.columns import Column

USUAL_PIECES = [
    "a",
    "b",
    "é",
    "😀",
    r"\u00e9",
    r"\u0061",
    r"\u20AC",
    r"\ud83d\ude00",
    r"\uD83D\uDE01",
    r"\u007f",
]
ODD_PIECES = [
    r"\/",
    r"\n",
    r"\b",
    r"\f",
    r"\"",
    "\\\\",
    r"\u0022",
    r"\u005c",
    r"\u000a",
    r"\ud83d",
    r"\ude00",
    r"\u12",
]
USUAL_NUMBERS = [
    "1",
    "1.0",
    "-1.00",
    "0.0",
    "-0.0",
    "1.5",
    "1.50",
    "100.0",
    "0.00010",
    "123456789012345.0",
]
ODD_NUMBERS = [
    "0.00001",
    "1e2",
    "1.0E2",
    "01.0",
    "1.",
    "--1.0",
    "9007199254740993.0",
    "0.30000000000000004",
    "1.0M",
]
TAGS = ["#uuid ", "#inst ", "#uuid", "#other ", "#inst #uuid "]


def document(random: Random, as_edn: bool, oddness: float, depth: int = 0) -> str:
    def choose(usual: list[str], odd: list[str]) -> str:
        return random.choice(odd if random.random() < oddness else usual)

    def string() -> str:
        tag = choose(["", "", *TAGS[:2]], TAGS) if as_edn else ""
        return (
            tag
            + '"'
            + "".join(choose(USUAL_PIECES, ODD_PIECES) for _ in range(random.randrange(3)))
            + '"'
        )

    if depth or random.random() < oddness:
        shape = random.randrange(2 if depth > 1 else 5)
    else:
        shape = 4
    if shape < 2:
        return string() if shape else choose(USUAL_NUMBERS, ODD_NUMBERS)
    members = [document(random, as_edn, oddness, depth + 1) for _ in range(random.randrange(4))]
    if shape == 2:
        return random.choice(["[%s]", "#{%s}"] if as_edn else ["[%s]"]) % ", ".join(members)
    keys = [string()[:-1] + choose([str(number)], [""]) + '"' for number in range(len(members))]
    return (
        "{"
        + ", ".join(
            f"{key}{' ' if as_edn else ': '}{one}" for key, one in zip(keys, members, strict=True)
        )
        + "}"
    )


def read(
    texts: list[str], syntax: int, work: int
) -> tuple[list[str | None], list[str | None], list[str]]:
    """The values as read in bulk and as parsed one by one, and the texts that were left to the
    parser.
    """
    complete = scan.canonical_edn if syntax == EDN else scan._canonical_json
    left: list[str] = []

    def parse(text: str) -> str | None:
        left.append(text)
        try:
            parsed = complete(text)
            return parsed and parsed.encode().decode()  # A lone surrogate raises an error.
        except ValueError:
            return None

    ends = np.cumsum([len(text.encode()) for text in texts])
    source = Source("".join(texts).encode(), syntax, work, parse)
    column = JsonColumn.of(source, np.stack([np.r_[0, ends[:-1]], ends], axis=1), print).column()
    by_parser = left.copy()
    return [column.at(row) for row in range(len(texts))], [parse(text) for text in texts], by_parser


@pytest.mark.slow
@pytest.mark.parametrize(("syntax", "work"), [(EDN, 0), (JSON, 0), (EDN, 10**9), (JSON, 10**9)])
def test_documents_are_read_as_the_parser_reads_them(
    syntax: int, work: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(canonical, "COMPILE_FROM", 0)
    random = Random(syntax + work)
    in_bulk, one_by_one, _ = read(
        [document(random, syntax == EDN, 0.1) for _ in range(5000 if work else 500)], syntax, work
    )
    assert in_bulk == one_by_one
    in_bulk, one_by_one, left = read(
        [document(random, syntax == EDN, 0) for _ in range(100)], syntax, work
    )
    assert in_bulk == one_by_one
    assert left == []


def test_recorded_json_is_rewritten_as_the_parser_rewrites_it(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(canonical, "COMPILE_FROM", 0)
    random = Random(1)
    rewrite = canonical._rewrite
    left: list[str] = []
    usual, odd = ({document(random, False, oddness) for _ in range(200)} for oddness in (0, 0.2))
    texts = sorted(usual | odd)
    monkeypatch.setattr(canonical, "_rewrite", lambda text: left.append(text) or rewrite(text))
    column = canonical.canonical(
        Column(np.arange(len(texts), dtype=np.int32), None, pa.array(texts))
    )
    assert [column.at(row) for row in range(len(texts))] == [rewrite(text) for text in texts]
    assert len(set(column.array.tolist())) == len({rewrite(text) for text in texts})
    assert usual.isdisjoint(left)


def test_characters_that_are_escaped_as_pairs_stay_different() -> None:
    assert [edn.parse(json.dumps(character)) for character in "😀😁"] == ["😀", "😁"]
