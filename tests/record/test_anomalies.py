"""Three rows of docs/reference/real-anomalies.md and their controls.

`tests.record.anomalies` runs them all.
"""

import pytest

from docs.generate.anomalies import EXAMPLES, ROOT
from tests.record.anomalies import HELD, REPRODUCED, ROWS, run_once, shows_finding
from tests.record.support import require
from tracekit.cli.record._workload import command_for
from tracekit.record.demos import pysyncobj
from tracekit.record.systems import etcd


@pytest.mark.slow
@pytest.mark.parametrize("expected", [REPRODUCED, HELD])
@pytest.mark.parametrize(
    ("name", "server"), [("postgres-standby", "postgres"), ("mariadb", "mariadb")]
)
def test_a_row_is_reproduced_and_its_control_holds(name, server, expected, tmp_path):
    require(server)
    outcome = run_once(ROWS[name], tmp_path, seed=1, is_control=expected == HELD)
    assert outcome == expected, (tmp_path / "output.txt").read_text("utf-8")


@pytest.mark.slow
@pytest.mark.parametrize(("expected", "response"), [(REPRODUCED, "SUCCESS"), (HELD, "DISCARDED")])
def test_pysyncobj_acknowledges_a_lost_write_only_after_a_compaction(
    expected, response, tmp_path, monkeypatch
):
    require("pysyncobj")
    monkeypatch.syspath_prepend(pysyncobj.release("0.3.17", print))
    outcome = run_once(ROWS["pysyncobj-snapshot"], tmp_path, seed=1, is_control=expected == HELD)
    output = (tmp_path / "output.txt").read_text("utf-8")
    assert outcome == expected, output
    assert f"responded {response} to the write of x=2." in output
    assert "S0 has x=1, S1 has x=1, S2 has x=1." in output


@pytest.mark.parametrize("name", [name for name, row in ROWS.items() if row.script])
def test_a_script_exists_and_its_control_changes_one_argument(name):
    row = ROWS[name]
    assert not row.record
    assert row.script.count(row.control[0]) == 1
    assert (ROOT / EXAMPLES / row.script.split()[0]).is_file()


@pytest.mark.parametrize("name", [name for name, row in ROWS.items() if not row.script])
def test_a_row_and_its_control_name_real_classes_and_options(name):
    row = ROWS[name]
    options = {
        "--isolation",
        *(option for one in command_for(etcd.SYSTEM).params for option in one.opts),
    }
    assert row.record.count(row.control[0]) == 1
    for is_control in (False, True):
        _, system, *arguments = row.arguments(is_control=is_control)
        assert {word for word in arguments if word.startswith("--")} <= options
        if system.startswith(EXAMPLES):
            file, _, client = system.partition(":")
            assert f"\nclass {client}" in (ROOT / file).read_text("utf-8")


def test_a_finding_may_differ_in_its_numbers_but_not_in_its_words():
    finding = "3 of 7 writes were lost. … n1 was paused for 3.08 s."
    assert shows_finding(
        finding, "12 of 1,200 writes were\n  lost. More text. n2 was paused for 4 s."
    )
    assert not shows_finding(finding, "12 of 1,200 writes were lost. n2 was down for 4 s.")
