"""The bulk shortcuts of the text readers give what the plain way gives."""

import re
from functools import partial
from pathlib import Path
from random import Random

import numpy as np
import pyarrow as pa
import pytest

from tracekit.inputs.lines.texts import read_pieces
from tracekit.inputs.open import pieces
from tracekit.inputs.open.wrappers.losses import LOSS, may_report_loss
from tracekit.inputs.parse.json.columns import JsonColumn, Source
from tracekit.inputs.parse.regex import captures, prefilter
from tracekit.inputs.parse.times.dates import nanoseconds
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.accounts import leftovers
from tracekit.inputs.read.accounts.damage import hold_any
from tracekit.inputs.read.descriptions.doubts.fragments import Fragments
from tracekit.inputs.read.formats.jepsen.scan import canonical_edn
from tracekit.inputs.read.language.description import Description
from tracekit.inputs.read.language.mapping_parser import mapping_of_lines
from tracekit.trace.columns import matching


def random_texts(parts: list[str], count: int, most: int) -> list[str]:
    random = Random(1)
    return ["".join(random.choices(parts, k=random.randrange(most))) for _ in range(count)]


@pytest.fixture
def always_prefilter(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(prefilter, "PREFILTER_FROM", 0)
    monkeypatch.setattr(prefilter, "BLOCK", 61)
    monkeypatch.setattr(captures, "SLICE", 17)


@pytest.mark.sweep(quick=2)
@pytest.mark.usefixtures("always_prefilter")
@pytest.mark.parametrize("words", [["lock"], ["ask", "ok"], ["locked", "s"], ["ül", "ok"]])
def test_the_prefilter_misses_no_word(words: list[str]) -> None:
    odd = ["\N{KELVIN SIGN}", "\N{LATIN SMALL LETTER LONG S}", "Ül"]
    parts = ["lo", "LOC", "ck", "k", "ed", "a", "s", "o", *odd, *["-- "] * 12]
    texts = pa.array(random_texts(parts, 900, 6))[3:]
    expected = matching(texts, f"(?i){'|'.join(words)}")
    assert expected.any()
    assert np.array_equal(prefilter.have_words(words, texts), expected)


@pytest.mark.usefixtures("always_prefilter")
@pytest.mark.parametrize("are_ends", [False, True])
@pytest.mark.parametrize("template", ["set key={key} to {value} ok", "{process} put {key}:{value}"])
def test_every_sign_of_a_fragment_has_its_word(template: str, are_ends: bool) -> None:
    lines = mapping_of_lines([f"{template} => write"]).lines
    whole = template.format(process="n1", key="x", value=12)
    cuts = range(len(whole))
    torn = [*(whole[:cut] for cut in cuts), *(whole[cut:] for cut in cuts)]
    texts = pa.array([text for one in torn for text in (one, "idle", "-")])
    fragments = Fragments(lines[0], Description(lines), texts[:0], are_ends=are_ends)
    search = partial(hold_any, fragments.signs)
    narrowed = prefilter.search_with_words(search, [fragments.sign_word], texts)
    assert np.array_equal(narrowed, search(texts))


def test_shapes_do_not_depend_on_neighbors(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("tracekit.inputs.parse.regex.runs.KERNEL_FROM", 0)
    texts = random_texts(["a", "Z", "beef", "7", "0", " ", ".", "_", "é", "@", "[", ":"], 500, 30)
    shapes = [" ".join(re.sub(leftovers.VARIABLE, "#", text).split()) for text in texts]
    assert leftovers.mask(pa.array(texts)[2:]).texts().to_pylist() == shapes[2:]


def test_durations_with_different_units_are_converted_exactly() -> None:
    expected = {
        "1.921ms": 1_921_000,
        "007 s": 7 * 10**9,
        "999999999.999999999s": 10**18 - 1,
        "12.5µs": 12_500,
        "3ns": 3,
        "0.0000019ms": 1,
        "1m2.5s": 62_500_000_000,
        "4": 4000,
        "9999999999s": None,
        "ms": None,
    }
    values = Values.of_texts(pa.array(list(expected)))
    assert nanoseconds(values, "us").to_pylist() == list(expected.values())


@pytest.mark.parametrize(
    "line",
    [
        "journal: Suppressed 12 messages from a.service",
        "a[1]: [1.2K blob data]",
        '{"MESSAGE":null,"__REALTIME_TIMESTAMP":"1"}',
    ],
)
def test_every_notice_of_a_loss_is_worth_a_search(line: str) -> None:
    assert re.search(LOSS, line)
    assert may_report_loss(b"\xff ready\n" + line.encode())
    assert not may_report_loss(b"ready\n")


@pytest.mark.parametrize("blank_lines", [0, 300])
def test_the_last_lines_are_read_without_the_others(
    blank_lines: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(pieces, "PIECE", 100)
    path = tmp_path / "a.log"
    path.write_bytes(b"a line\r\n" * 200 + b"\r\n" * blank_lines)
    numbers = np.concatenate([numbers for numbers, _ in read_pieces(path, last=5)])
    assert numbers[-5:].tolist() == [196, 197, 198, 199, 200]
    assert len(numbers) < 50


def test_values_that_share_a_slot_stay_distinct() -> None:
    forms = Random(2).choices([":ab1cdefg", ":ab2cdefg", "nil", "7", "[1 2]", "[1,2]", ":a"], k=200)
    ends = np.cumsum([len(form) for form in forms])
    spans = np.stack([np.r_[0, ends[:-1]], ends], axis=1)
    source = Source("".join(forms).encode(), 0, 0, canonical_edn)
    column = JsonColumn.of(source, spans, print).column()
    assert [column.at(row) for row in range(len(forms))] == list(map(canonical_edn, forms))
