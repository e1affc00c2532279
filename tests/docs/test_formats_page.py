"""The index of input formats is complete."""

import re

from tests.support.manual import ROOT
from tracekit.inputs.recognize.catalog import formats

FOLDER = ROOT / "docs/reference/formats"
INDEX = (FOLDER / "README.md").read_text("utf-8")


def test_the_index_names_exactly_the_registered_formats():
    assert set(re.findall(r"`(\w[\w-]*)`", INDEX)) == {*formats(), "parquet", "infer"}


def test_the_index_links_every_page():
    linked = re.findall(r"\]\(([\w-]+)\.md\)", INDEX)
    assert {*linked, "README"} == {page.stem for page in FOLDER.glob("*.md")}
