"""The shortcuts for large logs give what the plain ways give."""

from random import Random

import pyarrow as pa
import pytest

from tracekit.inputs.parse.regex import runs
from tracekit.inputs.parse.values import Values
from tracekit.inputs.read.accounts import leftovers, naming
from tracekit.inputs.read.drafts import line_shapes
from tracekit.inputs.read.drafts.prose.mining import Messages

PARTS = [
    *" \t-:.,/=[]{}\"'_+é",
    *["7", "042", "1234567", "T", "T12", "deadbeef", "9f3a77c1", "c0ffee12", "ab12cdef", "x9", "n"],
    *["\\n", "...", "key=", "key ", "cart1", "the", "  at a.b(C.java:12)", '  File "f", line '],
    *[", in f", "12:00:01 "],
]


def random_lines(seed: int) -> list[str]:
    random = Random(seed)
    return ["".join(random.choices(PARTS, k=random.randrange(9))) for _ in range(2000)]


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3))
def test_the_kernel_changes_no_shape(seed: int, monkeypatch: pytest.MonkeyPatch) -> None:
    too_long = "1234 " * leftovers.MAX_LINE
    texts = pa.array(["left out", *random_lines(seed), None, too_long])[1:]

    def find_shapes() -> tuple[list[str], list[str]]:
        messages = Messages(Values.of_texts(texts), ())
        return leftovers.mask(texts).texts().to_pylist(), messages.texts

    expected = find_shapes()
    monkeypatch.setattr(runs, "KERNEL_FROM", 0)
    assert find_shapes() == expected


def test_lines_that_differ_only_in_ids_form_one_group(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(runs, "KERNEL_FROM", 0)
    texts = pa.array([f"token f{number:x}1 took {number} ms" for number in range(500)])
    assert runs.group_alike(texts).labels == ["token a0 took 0 ms"]


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("seed", range(3))
def test_shorter_values_change_no_token(seed: int) -> None:
    for line in random_lines(seed):
        expected = line_shapes._tokenize(line.translate(line_shapes._ZEROS))
        assert line_shapes._tokenize(line_shapes.shorten_values(line)) == expected, line


@pytest.mark.parametrize("seed", range(3))
def test_the_first_search_for_names_loses_no_line(
    seed: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    texts = pa.array(random_lines(seed))
    names = ["cart1", "7", "the", "é", "deadbeefx9", "n.n"]
    rows = naming.naming(texts, names, "key")
    monkeypatch.setattr(naming, "MAX_STARTS", -1)
    assert rows.any()
    assert rows.tolist() == naming.naming(texts, names, "key").tolist()
