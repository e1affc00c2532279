"""Logs of clients that append to strings."""

import pytest

from tests.inputs.read.descriptions.support import HOLDS, VIOLATED, analyze

LINES = (
    "{process} puts '{value}' => write? took=0",
    "{process} appends '{value}' => append took=0",
    "{process} gets '{value}' => read took=0",
)
PIECES = [f"x 0 {number} y" for number in range(12)]


def history(pieces, result):
    appends = (f"c1 appends '{piece}'" for piece in pieces)
    return " / ".join(["c1 puts ''", *appends, f"c2 gets '{result}'"])


@pytest.mark.slow
@pytest.mark.parametrize("rounds", [0, 1, 30])
@pytest.mark.parametrize("repeated_at", [2, 12])
def test_an_append_that_took_effect_twice_is_shown(rounds, repeated_at):
    result = "".join([*PIECES[:repeated_at], PIECES[1], *PIECES[repeated_at:]])
    log = " / ".join([history(PIECES, "".join(PIECES))] * rounds + [history(PIECES, result)])
    code, text = analyze(log, *LINES)
    assert code == VIOLATED and 'one append of "x 0 1 y" took effect twice' in text
    assert f"(run.log:{14 * rounds + 3})" in text


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("pieces", "result"),
    [(["a1", "a12"], "a12a1"), (["ab", "b", "a"], "abab"), (["a", "b", "a"], "aab")],
)
def test_a_piece_that_other_appends_explain_is_not_blamed(pieces, result):
    code, text = analyze(history(pieces, result), *LINES)
    assert code == VIOLATED and "took effect" not in text


@pytest.mark.slow
@pytest.mark.parametrize("size", [2, 12])
@pytest.mark.parametrize(("extra", "expected"), [("", HOLDS), (PIECES[1], VIOLATED)])
def test_a_value_on_a_line_of_its_own_garbles_no_other_line(size, extra, expected):
    wanted = "".join(PIECES[:size])
    log = f"{history(PIECES[:size], wanted + extra)} / expected: / {wanted}"
    code, text = analyze(log, *LINES)
    assert code == expected and "garbled" not in text
