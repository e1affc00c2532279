"""The tour's first page leads to every chapter, and samples are found by name."""

import re

from tests.support.manual import ROOT
from tracekit.inputs.find.samples import find_sample, samples

TOUR = ROOT / "docs/learn/tour"


def test_the_first_page_leads_to_all_others():
    linked = re.findall(r"\]\((\w+)\.md\)", (TOUR / "README.md").read_text("utf-8"))
    assert {*linked, "README"} == {page.stem for page in TOUR.glob("*.md")}


def test_samples_are_found_by_name_and_by_no_path():
    assert all(find_sample(sample["name"]) for sample in samples())
    assert find_sample("nothing") is None and find_sample("../sample_traces/raft-healthy") is None
