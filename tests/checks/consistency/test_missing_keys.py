"""Maelstrom's error ``key-does-not-exist`` is a read of nil."""

import json
from pathlib import Path
from typing import Any

import pytest

import tracekit
from tracekit.exports import csv, jepsen_edn

NO_KEY = ["key-does-not-exist", "not found"]
Call = tuple[str, Any, Any]
"""A function, its value, and the error if it failed."""

WRITE: Call = ("write", 3, None)
READ: Call = ("read", None, NO_KEY)
CAS: Call = ("cas", [4, 5], NO_KEY)


def edn(value: Any) -> str:
    if isinstance(value, list):
        return f"[{' '.join(map(edn, value))}]"
    if isinstance(value, str):
        return json.dumps(value) if " " in value else f":{value}"
    return "nil" if value is None else str(value)


FORMATS = {
    "history.edn": lambda op: f"{{{', '.join(f':{key} {edn(op[key])}' for key in op)}}}",
    "history.json": json.dumps,
    "history.txt": lambda op: "\t".join(map(edn, op.values())),
}


def analyze(folder: Path, calls: list[Call], name: str = "history.edn", **options: Any) -> Any:
    lines = []
    for f, value, error in calls:
        op = {"process": 0, "type": "invoke", "f": f, "value": None if f == "read" else value}
        outcome = {"type": "fail", "error": error} if error else {"type": "ok", "value": value}
        lines += [FORMATS[name](op), FORMATS[name](op | outcome)]
    (folder / name).write_text("\n".join(lines) + "\n")
    return tracekit.analyze(folder / name, **options)


def summary_of(result: Any) -> str:
    return next(str(one.summary) for check in result.checks for one in check.violations)


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("name", FORMATS)
@pytest.mark.parametrize("call", [READ, CAS, ("read", None, [20, "not found"])])
def test_a_key_may_be_missing_only_before_it_is_written(
    name: str, call: Call, tmp_path: Path
) -> None:
    assert analyze(tmp_path, [call, WRITE], name).exit_code == 0
    result = analyze(tmp_path, [WRITE, call], name)
    assert result.exit_code == 1 and "rests on the error" in summary_of(result)


@pytest.mark.slow
def test_a_violation_that_needs_no_error_does_not_cite_one(tmp_path: Path) -> None:
    result = analyze(tmp_path, [WRITE, READ, ("write", 4, None), ("read", 3, None)])
    assert result.exit_code == 1 and "error" not in summary_of(result)


@pytest.mark.slow
def test_an_exported_history_keeps_the_error(tmp_path: Path) -> None:
    analyze(tmp_path, [WRITE, CAS])
    jepsen_edn.write(tracekit.read_trace(tmp_path / "history.edn"), tmp_path / "copy.edn")
    assert tracekit.analyze(tmp_path / "copy.edn").exit_code == 1

    # CSV makes a list of the error.
    csv.write(tracekit.read_trace(tmp_path / "history.edn"), tmp_path / "copy.csv")
    jepsen_edn.write(tracekit.read_trace(tmp_path / "copy.csv"), tmp_path / "copy.edn")
    assert tracekit.analyze(tmp_path / "copy.edn").exit_code == 1


@pytest.mark.slow
def test_weaker_models_see_the_error_too(tmp_path: Path) -> None:
    assert analyze(tmp_path, [WRITE, READ], expect="causal").exit_code == 1


@pytest.mark.slow
@pytest.mark.parametrize(
    ("calls", "model"),
    [
        ([WRITE, ("read", None, ["temporarily-unavailable", "no key-does-not-exist"])], None),
        ([WRITE, ("write", 4, NO_KEY)], None),
        ([("add", 3, None), READ], "counter"),
        ([CAS, WRITE], "cas-register:initial=0"),
        ([("read", 0, None), CAS, WRITE], None),
    ],
)
def test_other_errors_calls_and_initial_values_are_not_accused(
    calls: list[Call], model: str | None, tmp_path: Path
) -> None:
    assert analyze(tmp_path, [*calls, ("read", 3, None)], model=model).exit_code == 0


def test_missing_keys_alone_earn_no_pass(tmp_path: Path) -> None:
    assert analyze(tmp_path, [READ, CAS]).exit_code == 3
