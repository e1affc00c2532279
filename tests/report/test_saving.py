"""The frame around every picture: saving it, printing it, and scrolling it on a phone."""

import re
import struct
from base64 import b64encode
from pathlib import Path
from xml.etree import ElementTree

import pytest

import tracekit
from tests.report.browser import Tab
from tests.report.orders import ONCE, write_page
from tests.report.stalls import LINES, write_stuck_log
from tracekit.protocols import Simulation, protocols
from tracekit.report.html import write_report

pytestmark = pytest.mark.slow

FOLDER = Path(__file__).parents[2] / "sample_traces"
SAMPLES = (
    "history-stale-read", "sessions-causal-cyclicco", "raft-figure8", "raft-healthy",
    "dht-acknowledged-key-lost", "spans-slow-checkout", "chandy-lamport", "txn-store-write-skew",
    "zab-histories-diverge",
)  # fmt: skip
PHONE = 390
LIST_TEXTS = """(picture) => {
  const walker = document.createTreeWalker(picture, NodeFilter.SHOW_TEXT);
  const texts = [];
  while (walker.nextNode()) {
    const text = walker.currentNode;
    if (!text.parentElement.closest("title, button, select, details, .pinned")) texts.push(text.data);
  }
  return texts;
}"""
COMPARE_FILES = """async (addresses) => {
  const images = addresses.map((src) => Object.assign(new Image(), { src }));
  await Promise.all(images.map((image) => image.decode()));
  const { width, height } = images[0];
  const [png, svg] = images.map((image) => {
    const pen = new OffscreenCanvas(width, height).getContext("2d");
    pen.drawImage(image, 0, 0, width, height);
    return pen.getImageData(0, 0, width, height).data;
  });
  let [different, inked] = [0, 0];
  for (let k = 0; k < png.length; k += 4) {
    different += Math.abs(png[k] - svg[k]) > 128;
    inked += Math.abs(png[k] - png[0]) > 64;
  }
  return { corner: [...png.slice(0, 4)], different, inked };
}"""


@pytest.fixture(scope="module")
def pictures(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A page whose runs have different pictures. The last one is a healthy store of counters."""
    folder = tmp_path_factory.mktemp("pictures")
    results = [tracekit.analyze(FOLDER / f"{name}.parquet") for name in SAMPLES]
    results.append(tracekit.analyze(write_stuck_log(folder / "run.log"), lines=LINES))
    store = protocols()["eventual-kv"]
    settings = Simulation(store.default_nodes, 3, store.networks[0], operations=40)
    results.append(tracekit.analyze(store.simulate(settings, None)))
    runs = [(one, one.require_execution()) for one in results]
    write_report(runs, folder / "page.html", assets=folder / "page")  # this has the stricter policy
    return folder / "page.html"


def open_run(tab: Tab, number: int) -> None:
    article = tab.page.locator(f'.run[id="{number}/"] article').first.get_attribute("id")
    tab.page.evaluate("(id) => { location.hash = id; }", article)
    tab.drawn(article)


def assert_saved_whole(tab: Tab) -> str:
    """Requires every text of the picture within the saved SVG, and returns them without spaces."""
    root = ElementTree.parse(tab.saved("SVG")).getroot()
    assert {one.tag.partition("}")[2] for one in root.iter()} == {"svg", "g", "path", "text"}
    assert not re.search(r"var\(|color\(|NaN", ElementTree.tostring(root, "unicode"))
    saved = "".join("".join(root.itertext()).split())
    shown = tab.page.locator(".moment:visible").evaluate(LIST_TEXTS)
    assert shown
    assert [text for text in shown if "".join(text.split()) not in saved] == []
    for group in root:
        scale_x, _, _, scale_y, left, top = map(float, group.attrib["transform"][7:-1].split(","))
        for text in group.findall("{*}text"):
            assert 0 < left + scale_x * float(text.attrib["x"]) < float(root.attrib["width"])
            assert 0 < top + scale_y * float(text.attrib["y"]) < float(root.attrib["height"])
    return saved


def test_every_picture_is_saved_with_its_texts_and_without_its_controls(
    tab: Tab, pictures: Path
) -> None:
    tab.open(pictures)
    tab.drawn()
    for number in range(1, len(SAMPLES) + 3):
        open_run(tab, number)
        tab.page.locator(".moment:visible > *").evaluate(
            "(figure) => figure.insertAdjacentHTML('beforeend', '<button>Next</button><select><option>Next')"
        )
        saved = assert_saved_whole(tab)
        assert "Next" not in saved
        has_lanes = tab.page.locator(".lanes:visible").count() > 0
        assert ("orderofevents" in saved) == has_lanes
        tools = tab.page.locator(".tools > :visible").all_text_contents()
        assert (tools == ["PNG", "SVG"]) != has_lanes


@pytest.mark.parametrize(("theme", "panel"), [("light", [255, 255, 255]), ("dark", [26, 29, 33])])
def test_the_png_shows_what_the_svg_shows(
    tab: Tab, pictures: Path, theme: str, panel: list[int]
) -> None:
    tab.open(pictures, theme=theme)
    tab.drawn()
    open_run(tab, 1 if theme == "light" else 3)
    files = {"png": tab.saved("PNG").read_bytes(), "svg+xml": tab.saved("SVG").read_bytes()}
    assert struct.unpack(">I", files["png"][16:20])[0] > 1800, "it has twice the screen's pixels"
    tab.leave()  # the page's policy lets no image load
    addresses = [
        f"data:image/{kind};base64,{b64encode(one).decode()}" for kind, one in files.items()
    ]
    compared = tab.page.evaluate(COMPARE_FILES, addresses)
    assert compared["corner"] == [*panel, 255]
    assert compared["different"] < compared["inked"] / 5


def test_the_scrolled_story_of_an_id_is_saved_whole(tab: Tab, tmp_path: Path) -> None:
    tab.open(write_page(tmp_path, *ONCE, polls=3), width=PHONE)
    tab.drawn()
    assert tab.page.locator(".scrolls").evaluate(
        "(pane) => (pane.scrollBy(999, 0), pane.scrollLeft)"
    )
    assert_saved_whole(tab)


@pytest.mark.parametrize(
    ("number", "names", "first"),
    [
        (2, ".pinned text", "s1"),
        (len(SAMPLES) + 2, ".pinned text", "writes"),
        (len(SAMPLES), "tbody th", "zk1"),
    ],
)
def test_a_phone_keeps_the_names_and_the_caption_in_sight(
    tab: Tab, pictures: Path, number: int, names: str, first: str
) -> None:
    tab.open(pictures, width=280)
    tab.drawn()
    open_run(tab, number)
    picture = tab.page.locator(".moment:visible")
    assert picture.evaluate("(pane) => (pane.scrollBy(999, 0), pane.scrollLeft)") > 12
    tab.says(f".moment:visible {names}", first)
    tab.page.keyboard.press("d")  # draws the picture again
    tab.says(f".moment:visible {names}", first)
    for part in picture.locator(f"{names}, figcaption, .legend").all():
        box = part.bounding_box()
        assert 0 < box["x"] < box["x"] + box["width"] < 280
    originals = picture.locator("text.name").all()
    for original, copy in zip(originals, picture.locator(".pinned text").all(), strict=True):
        assert copy.bounding_box()["y"] == pytest.approx(original.bounding_box()["y"], abs=1)
    assert_saved_whole(tab)


def test_an_article_that_is_longer_than_a_page_starts_on_the_first(
    tab: Tab, tmp_path: Path
) -> None:
    tracekit.analyze(FOLDER / "chandy-lamport.parquet").write_html(tmp_path / "page.html")
    tab.open(tmp_path / "page.html")
    tab.drawn()
    tab.page.emulate_media(media="print")
    first_page = tab.page.pdf(page_ranges="1", tagged=True)
    assert b"/S /H2" in first_page, "it has the article's heading"


def test_unknown_models_that_are_not_required_take_one_line(tab: Tab, pictures: Path) -> None:
    run = f"{len(SAMPLES) + 2}/"
    tab.open(pictures, f"{run}run")
    tab.drawn()
    ladder = tab.page.locator(".ladder:visible")
    assert ladder.inner_text().strip() == "9 models unknown, not required"
    assert ladder.bounding_box()["height"] < 30
    ladder.locator("summary").click()
    assert ladder.locator("a:visible").count() == 9
    ladder.get_by_role("link", name="pram").click()
    tab.says("article:visible h2", "could not decide whether consistency.pram holds")
