"""The guide's program, which runs pycrdt on three replicas with delays and a partition."""

import re
import runpy
import tomllib

import pytest

import tracekit
from tests.support.manual import ROOT, blocks
from tracekit.results import Verdict

pytestmark = [pytest.mark.slow, pytest.mark.parametrize("seed", range(3))]

EVENTUAL = "consistency.eventual"
DURABILITY = "consistency.durability"
GUIDE = (ROOT / "docs/guides/replicated-stores.md").read_text("utf-8")


@pytest.fixture
def run(tmp_path, capsys, seed):
    def run(bug, **options):
        """Returns the result, and the count that each replica really has in the end."""
        network = runpy.run_path(str(ROOT / "docs/examples/crdt/likes.py"))["Network"](bug, seed)
        network.run()
        path = tmp_path / "likes.log"
        path.write_text(capsys.readouterr().out)
        lines = tomllib.loads(blocks(GUIDE, "toml")[1])["lines"]
        counts = {one.name: one.count() for one in network.replicas}
        return tracekit.analyze(path, lines=lines, settle="3s", **options), counts

    return run


def test_correct_use_holds(run):
    result, counts = run(None, checks=[EVENTUAL, DURABILITY, "consistency.strong-eventual"])
    assert set(counts.values()) == {58}
    assert [check.verdict for check in result.required] == [Verdict.HOLDS] * 3


def test_a_dropped_update_is_named(run):
    result, counts = run("drop", expect="eventual")
    [violation] = result[EVENTUAL].violations
    assert violation.summary.startswith("The replicas did not converge: ann never got update bob-7")
    assert f"{counts['ann']} at ann, but 58 at" in violation.summary


def test_a_silent_replica_is_named(run):
    result, counts = run("silent", expect="eventual")
    assert counts["cat"] < counts["ann"] == counts["bob"]
    assert result.exit_code == 3
    assert "cat may have changed after its last state" in result[EVENTUAL].reasons[0]


def test_a_read_modify_write_is_named_beside_the_pass(run, tmp_path):
    result, counts = run("overwrite", expect="eventual")
    assert result.exit_code == 0
    numbers = rf"holds {counts['ann']}, but .* add up to 58\. --check {DURABILITY} makes"
    assert re.search(numbers, result[DURABILITY].remark)
    result.write_html(tmp_path / "likes.html")
    assert "check, but acknowledged updates may" in (tmp_path / "likes.html").read_text("utf-8")
    assert run("overwrite", expect="eventual", checks=[DURABILITY])[0].exit_code == 1
