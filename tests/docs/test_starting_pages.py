"""Each subject has a starting page, which goes from a reference run to the reader's own log."""

import re

import pytest

from tests.support.manual import ROOT, commands, run_line, shell
from tracekit.base.pages.manual import contents, manual, read_page
from tracekit.inputs.find.samples import find_sample, samples

STARTING_PAGES = [name for name in manual() if name.startswith("start/")]


def test_the_index_lists_all_starting_pages_together():
    assert STARTING_PAGES
    assert set(contents()["Start with your subject"]) == set(STARTING_PAGES)


@pytest.mark.parametrize("name", STARTING_PAGES)
def test_a_page_goes_from_a_reference_run_to_the_readers_own_log(name):
    page = read_page(name)
    steps = commands(page)
    simulations = [step.line for step in steps if step.line.startswith("tracekit simulate")]
    assert {"--mutant" in line for line in simulations} == {False, True}
    assert re.search("--line|--from", steps[-1].line)
    assert steps[-1].shown.startswith("VIOLATED")
    assert "**What to log:**" in page
    assert "](../reference/checks/" in page


@pytest.mark.slow
@pytest.mark.parametrize("name", ["start/consistency", "start/raft"])
def test_each_sample_in_a_table_breaks_its_rule(name, tmp_path):
    rows = re.findall(r"(?m)^\| (?:`([\w-]+)`)?.* \| `([\w-]+)` \|$", read_page(name))
    assert len(rows) >= 4
    for model, sample in rows:
        option = f"--expect {model}" if model else ""
        done = run_line(f"tracekit analyze {sample} {option}", tmp_path)
        assert done.returncode == 1, done.stdout + done.stderr


@pytest.mark.slow
def test_correct_raft_keeps_its_promise_under_the_partitions_of_figure_8(tmp_path):
    assert "`raft-kept-entry`" in read_page("start/raft")
    done = shell("tracekit analyze raft-kept-entry", tmp_path)
    assert done.returncode == 0 and re.search("HOLDS +linearizable", done.stdout), done.stdout


def test_only_the_reference_shows_mappings():
    tables = re.compile(r"(?m)^\[+(?:operation|event|csv|text|spans|templates\.\w+)\]+$")
    pages = [page for page in ROOT.glob("docs/**/*.md") if tables.search(page.read_text("utf-8"))]
    assert pages and all(page.is_relative_to(ROOT / "docs/reference") for page in pages)


def test_samples_are_found_by_name_and_by_no_path():
    assert all(find_sample(sample["name"]) for sample in samples())
    assert find_sample("nothing") is None and find_sample("../sample_traces/raft-healthy") is None
