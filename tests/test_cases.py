"""Small recordings with a known right result, and the files that each release stored, through the
command line.
"""

from typing import Any

import pytest

from tests.support.case_manifests import CASES, FOLDERS
from tests.support.sharing import SharedResults


@pytest.mark.sweep(quick=15)
@pytest.mark.timeout(60)
@pytest.mark.parametrize("case", CASES, ids=lambda case: case["name"])
def test_a_case(case: dict[str, Any], shared: SharedResults) -> None:
    code, result = shared.result(case)
    assert code in _each(case["exit"]), case["why"]
    if "events" in case:
        assert result["trace"]["events"] == case["events"]
    for run in result.get("runs") or [result]:
        verdicts = {check["check"]: check["verdict"] for check in run.get("checks", ())}
        for name, verdict in case.get("checks", {}).items():
            assert verdicts.get(name) in _each(verdict), case["why"]
    found = {check["check"]: check for check in result.get("checks", ())}
    if found:
        codes = [
            *result["rests_on_codes"],
            *(code for c in found.values() for code in c["reason_codes"]),
        ]
        assert "other" not in codes
        assert "other" not in result["trace"]["set_aside"]["codes"]
    if case.keys() & {"says", "never_says", "max_lines"}:
        printed = "".join(shared.analyze(case)[1:])
        if "max_lines" in case:
            assert len(printed.splitlines()) <= case["max_lines"]
        output = " ".join(printed.split())
        assert all(phrase in output for phrase in case.get("says", ()))
        assert not any(phrase in output for phrase in case.get("never_says", ()))
    witnesses = {
        name: [e["event"] for v in check["violations"][:1] for e in v["events"]]
        for name, check in found.items()
    }
    for name, event in case.get("at", {}).items():
        assert witnesses[name][-1] == event, case["why"]
    for name, events in case.get("shows", {}).items():
        assert set(events) <= set(witnesses[name]), case["why"]


def _each(wanted: Any) -> list[Any]:
    return wanted if isinstance(wanted, list) else [wanted]


def test_every_folder_is_a_case() -> None:
    assert {case["folder"] for case in CASES} == {
        path for top in FOLDERS for path in top.iterdir() if path.is_dir()
    }
