"""The groups of ids, and the picture of one id."""

import base64
import gzip
import json
import re
from pathlib import Path
from typing import Any

import jsonschema
import pytest

from tests.report.browser import Tab
from tests.report.orders import MARKUP, ONCE, write_page
from tests.support.manual import ROOT

DESCRIBED = ("--line", "queued {order} as => event name=start")


def read_stories(page: Path) -> dict[str, Any]:
    data = json.loads(re.findall(r'id="data">(.*?)</script>', page.read_text("utf-8"))[0])
    schema = json.loads((ROOT / "tracekit/report/html/page.schema.json").read_text("utf-8"))
    jsonschema.Draft202012Validator(schema).validate(data)
    stories = json.loads(gzip.decompress(base64.b64decode(data["runs"][0]["ids"]["stories"])))
    return {story["id"]: story["lines"] for story in stories}


@pytest.mark.parametrize("options", [(), pytest.param(DESCRIBED, marks=pytest.mark.slow)])
def test_a_finding_opens_on_its_id_and_leads_to_the_others(
    tab: Tab, tmp_path: Path, options: tuple[str, ...]
) -> None:
    tab.open(write_page(tmp_path, *ONCE, *options, polls=3))
    tab.drawn("rule.charged-at-most-once/1")
    tab.says(".one-id figcaption", "ord-11")
    tab.says(".one-id tr.wrong", MARKUP)
    lanes = tab.page.locator(".one-id .name title")
    assert lanes.all_text_contents() == ["shop", "worker1", "worker2"]
    assert tab.page.locator(".one-id .step.wrong").all_text_contents() == ["2", "6"]
    tab.says(".one-id .operation", "3 × polled")
    for mark in tab.page.locator(".one-id .step").all():
        box = mark.bounding_box()
        assert 0 < box["x"] < 1000 and 0 < box["y"] < 600, "it is on the first screen"

    tab.page.get_by_role("searchbox").fill("ord-3")
    tab.page.keyboard.press("Enter")
    tab.says(".one-id tr", "charged ord-3")
    tab.page.locator(".groups .unusual a", has_text="ord-10").click()
    tab.says(".one-id tr", "queued ord-10")
    assert "#ids?id=ord-10" in tab.page.url


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    "options", [("--report-lines", "none"), (*DESCRIBED, "--line", "charged => ignore")]
)
def test_only_findings_quote_withheld_lines(tmp_path: Path, options: tuple[str, ...]) -> None:
    stories = read_stories(write_page(tmp_path, "--rule", "never polled", *options, polls=1))
    assert stories["ord-3"][1]["text"] is None
    assert all(line["text"] for line in stories["ord-11"])


@pytest.mark.slow
def test_a_small_page_keeps_accused_and_unusual_ids_and_says_what_it_lacks(
    tab: Tab, tmp_path: Path
) -> None:
    page = write_page(tmp_path, *ONCE, "--report-size", "1", orders=1000, polls=150)
    stories = read_stories(page)
    assert list(stories)[:3] == ["ord-999", "ord-998", "ord-0"]

    tab.open(page)
    tab.drawn()
    tab.says(".story .broken .logged", "charged ord-999")
    tab.page.get_by_role("link", name="Compare it with the other ids").click()
    tab.says(".one-id", "leaves out 103 lines")
    tab.says(".one-id", f"{len(stories)} of 1,000 ids")
    tab.page.get_by_role("searchbox").fill("ord-997")
    tab.page.keyboard.press("Enter")
    tab.says(".top output", "event")
    tab.open(page, "ids?id=ord-997")
    tab.says(".one-id", "ord-997 is not in this report")
