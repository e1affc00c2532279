"""What long histories of transactions use, against the definitions and against parsing one piece at
a time.
"""

import json
import re
from pathlib import Path
from random import Random
from types import FunctionType, SimpleNamespace

import numpy as np
import pyarrow as pa
import pytest

from benchmarks.transactions import Workload
from tests.checks.isolation.histories import WORKLOADS, compare, drawn
from tracekit.checks.consistency.causal import past
from tracekit.checks.isolation import strong, weak
from tracekit.checks.isolation.dictionary import NIL, encode
from tracekit.checks.isolation.transactions import MicroOps
from tracekit.checks.isolation.versions import Versions
from tracekit.errors import TracekitError
from tracekit.execution import Budget, Execution
from tracekit.history import canonical
from tracekit.inputs.read.formats.checkers import awdit, plume, sessions
from tracekit.inputs.whole.one_file import read_trace
from tracekit.kernels.engine import kernels
from tracekit.kernels.isolation import visibility
from tracekit.trace.building import steps
from tracekit.trace.columns import Column


def damaged(random: Random, text: str, alphabet: str) -> str:
    """The text, in half of the cases with a character or two replaced, added or removed."""
    for _ in range(random.choice((0, 0, 1, 2))):
        at = random.randint(0, len(text))
        text = text[:at] + random.choice([*alphabet, "", ""]) + text[at + random.randint(0, 1) :]
    return text


def lists_of_steps(random: Random) -> list[str]:
    """Distinct strings that are, or nearly are, JSON for lists of steps."""
    members = [
        "r",
        "w",
        0,
        -7,
        10**25,
        1.5,
        2.0,
        None,
        True,
        "a, b",
        'q"]',
        "é\\",
        [],
        [1, [2, "x"]],
        {"b": 1, "a": []},
    ]
    texts = []
    for _ in range(1500):
        some = [
            random.choices(members, k=random.choice((1, 2, 3, 3, 3, 3, 4)))
            for _ in range(random.randint(0, 2))
        ]
        text = json.dumps(
            some,
            separators=random.choice([(",", ":"), (", ", ": ")]),
            ensure_ascii=random.random() < 0.5,
        )
        texts.append(damaged(random, text, '[]{},:" \\\t0-e'))
    return list(dict.fromkeys(texts))


@pytest.mark.slow
@pytest.mark.parametrize("work", [0, 10**9])
def test_steps_in_bulk_equal_those_parsed_one_by_one(
    work: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(steps, "kernels", lambda name, **_: kernels(name, work))
    monkeypatch.setattr(steps, "BULK_FROM", 0)
    texts = lists_of_steps(Random(work))
    column = Column(np.arange(len(texts), dtype=np.int32), None, pa.array(texts))
    wanted = np.ones(len(texts), np.bool_)
    in_bulk = steps.parse_steps(column, wanted)
    assert 100 < len(steps._parse_in_bulk(column.texts)[1]) < len(texts) - 100
    monkeypatch.setattr(steps, "BULK_FROM", 10**9)
    one_by_one = steps.parse_steps(column, wanted)
    assert [*map(in_bulk.at, range(len(texts)))] == [*map(one_by_one.at, range(len(texts)))]


def test_the_patterns_for_canonical_lists_agree_with_the_parser(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(canonical, "COMPILE_FROM", 0)
    texts = lists_of_steps(Random(1))
    column = canonical.canonical(
        Column(np.arange(len(texts), dtype=np.int32), None, pa.array(texts))
    )
    assert [*map(column.at, range(len(texts)))] == [*map(canonical._rewrite, texts)]


@pytest.mark.slow
@pytest.mark.parametrize("work", [0, 10**9])
@pytest.mark.parametrize(
    ("template", "pattern"), [("r({},{}, {},{})", plume.STEP), ("w {}\t{}", f"{awdit.STEP}|-+|=+")]
)
def test_lines_are_parsed_as_their_pattern_says(
    template: str, pattern: str, work: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sessions, "kernels", lambda name, **_: kernels(name, work))
    random = Random(2)
    brackets = "(" in template
    for _ in range(400):
        numbers = random.choices(
            [0, 7, 7, 12345, 2**63 - 1, 2**63, 10**20 - 1, -1 if brackets else 1], k=4
        )
        line = damaged(
            random,
            random.choice([template.format(*numbers)] * 4 + ["--", "="]),
            "rw(),-= \t\r\f\v05",
        )
        data = f"\n{line}".encode()
        if re.fullmatch(rf"[\t\f\r ]*(?:{pattern})?[\t\f\r ]*", line):
            _, at, fields = sessions.parse_lines(Path("h"), data, brackets, "")
            parsed = [int(str(field.at(0))) for field in fields if len(at)]
            assert parsed == [*map(int, re.findall(r"-?\d+", line))]
        else:
            with pytest.raises(TracekitError) as error:
                sessions.parse_lines(Path("h"), data, brackets, "")
            assert error.value.at == "h, line 2"


def test_a_string_parsed_in_pieces_equals_the_whole(monkeypatch: pytest.MonkeyPatch) -> None:
    def parse(data: bytes) -> object:
        try:
            _, at, fields = sessions.parse_lines(Path("h"), data, True, "")
        except TracekitError as error:
            return error.at
        return at.tolist(), [field.to_arrow().to_pylist() for field in fields]

    random = Random(3)
    lines = ["r(1,2,3,4)", "w(10,-20,30,40)", "", "  "] * 10 + [f"w(1,{2**63},0,0)", "w(1,2)"]
    texts = ["\n".join(random.choices(lines, k=12)).encode() for _ in range(40)]
    expected = [*map(parse, texts)]
    monkeypatch.setattr(sessions, "PIECE_BYTES", 23)
    assert [*map(parse, texts)] == expected


def test_tables_are_sorted_stably() -> None:
    random = np.random.default_rng(1)
    for low, high in ((0, 1), (0, 5), (-1, 5), (0, 10**6)):
        txn = np.sort(random.integers(0, 9, 40))
        key = random.integers(low, high, 40)
        some = MicroOps(np.arange(40), txn, txn, key, key)
        for names in (["txn"], ["key", "at"], ["key", "txn"], ["txn", "key"]):
            expected = np.lexsort([some.columns[name] for name in reversed(names)])
            assert some.by(*names).at.tolist() == expected.tolist()


@pytest.mark.parametrize("level", ["read-committed", "read-atomic"])
def test_skipping_unread_writes_finds_the_same(
    level: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def decide(longer: int) -> list[tuple[int, int]]:
        variant = FunctionType(
            visibility.seen_directly.__code__, vars(visibility) | {"LONGER": longer}
        )
        monkeypatch.setattr(
            weak, "kernels", lambda *_, **__: SimpleNamespace(seen_directly=variant)
        )
        found = weak.decide(versions, level, Budget(60)).graph.edges
        return list(zip(found.at.tolist(), found.via.tolist(), strict=True))

    Workload(60, steps=12, keys=15, snapshots=True, lag=5000)(tmp_path / "h.parquet")
    versions = Versions(Execution(read_trace(tmp_path / "h.parquet")))
    assert decide(longer=0) == decide(longer=1000)


def test_integers_get_the_codes_of_their_strings() -> None:
    column = Column(np.array([5, 2**63 - 1, 0, -3, 5]), np.array([True, True, False, True, True]))
    codes, values = encode((column, np.arange(5)), (None, np.arange(1)), json=True)
    texts = [*map(values.text, codes)]
    assert texts == ["5", str(2**63 - 1), "null", "-3", "5", "null"] and codes[2] == NIL
    assert values.matching("^-", codes).tolist() == [text.startswith("-") for text in texts]
    for added in range(12):  # The first searches differ from the later ones.
        assert [*map(values.code, texts)] == codes.tolist()
        assert values.code(f"0{added}") == 3 + added


@pytest.mark.sweep(slow=3)
@pytest.mark.parametrize("workload", WORKLOADS)
def test_levels_need_no_implied_edges(workload: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(strong, "MIN_SHORTENED", 0)
    monkeypatch.setattr(past, "VERBATIM", 0)
    monkeypatch.setattr(past, "MAX_COLUMNS", 2)
    for seed in range(8):
        compare(drawn(Random(seed), workload), workload)
