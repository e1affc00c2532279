"""A real Chromium for the tests of the page; they are skipped, with the reason, where none is
installed.
"""

import os
import re
import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any
from xml.etree import ElementTree

import pytest

from tests.report.fonts import write_font_configuration

NAMES = ("chromium", "chromium-browser", "google-chrome", "google-chrome-stable")
PATIENCE_MS = 120_000
"""Tests wait for conditions. Only one that fails waits this long."""
STOP_TIMERS = "() => { for (let id = setTimeout(() => {}); id; id--) clearTimeout(id); }"
DRAWN = f"""(article) => new Promise((resolve, reject) => {{
  const root = document.documentElement;
  const timer = setTimeout(() => reject(new Error(`${{article || "the page"}} was not drawn`)), {PATIENCE_MS});
  const check = () => {{
    if (root.dataset.read === undefined || (article && root.dataset.read !== article)) return;
    observer.disconnect();
    clearTimeout(timer);
    resolve();
  }};
  const observer = new MutationObserver(check);
  observer.observe(root, {{ attributeFilter: ["data-read"] }});
  check();
}})"""
"""Resolves as soon as an article has its picture. Playwright's own waits poll, with pauses of up to
500 ms."""


class Tab:
    """A tab, with everything that its pages said or asked for.

    Tests share one: a new one costs more than most do.
    """

    def __init__(self, browser: Any, scripts: bool = True) -> None:
        self.page = browser.new_page(java_script_enabled=scripts)
        self.console: list[str] = []
        self.requests: list[str] = []
        self.allowed = ""
        self.page.set_default_timeout(PATIENCE_MS)
        self.page.on(
            "console", lambda message: self.console.append(f"{message.type}: {message.text}")
        )
        self.page.on("pageerror", lambda error: self.console.append(f"error: {error}"))
        self.page.route(lambda url: not url.startswith(self.allowed), self._refuse)

    def _refuse(self, route: Any) -> None:
        self.requests.append(route.request.url)
        route.abort()

    def open(
        self,
        file: Path | str,
        place: str = "",
        width: int = 1280,
        theme: str = "light",
        height: int = 800,
    ) -> None:
        """Opens a file or an address.

        It may ask only for what begins like it: ``page/style.css`` for ``page.html``.
        """
        self.leave()
        address = file if isinstance(file, str) else file.resolve().as_uri()
        self.allowed = address.removesuffix(".html")
        self.page.set_viewport_size({"width": width, "height": height})
        self.page.emulate_media(color_scheme=theme, media="screen")
        self.page.goto(f"{address}#{place}" if place else address)

    def leave(self) -> None:
        """Closes what is open."""
        if self.page.url != "about:blank":
            self.page.evaluate(STOP_TIMERS)
            self.page.mouse.move(0, 0)
            self.page.goto("about:blank")

    def drawn(self, article: str = "") -> None:
        """Waits until an article has its picture."""
        self.page.evaluate(DRAWN, article)

    def says(self, selector: str, text: str | re.Pattern[str]) -> None:
        """Waits until an element has a text."""
        self.page.locator(selector, has_text=text).first.wait_for()

    def press(self, button: str) -> None:
        """Clicks the button with this name."""
        self.page.get_by_role("button", name=button, exact=True).click()

    def open_list(self) -> None:
        """Opens the list of findings, which is collapsed in a laptop's window."""
        self.page.locator(".contents[aria-expanded=false]:visible").click()

    def saved(self, button: str) -> Path:
        """The file that a button saves."""
        with self.page.expect_download() as download:
            self.press(button)
        return Path(download.value.path())

    def picture(self) -> ElementTree.Element:
        """Everything that is drawn in the lanes."""
        return ElementTree.parse(self.saved("SVG")).getroot()[-1][0]

    def places(self) -> dict[str, tuple[float, float]]:
        """Where in the window each text of the lanes stands."""
        picture = self.picture()
        texts = [shape for shape in picture if shape.text]
        # a text's middle is above its baseline
        above = float(picture.attrib["transform"].split()[1].rstrip(")")) - 4
        box = self.page.locator(".lanes canvas:visible").bounding_box()
        return {
            str(t.text): (box["x"] + float(t.attrib["x"]), box["y"] + float(t.attrib["y"]) + above)
            for t in texts
        }

    def drag(self, x: float, y: float, to: float) -> None:
        """Sideways."""
        self.page.mouse.move(x, y)
        self.page.mouse.down()
        self.page.mouse.move(to, y)
        self.page.mouse.up()

    def text(self, selector: str) -> str:
        """The text of the first element that the selector finds."""
        return str(self.page.locator(selector).first.inner_text())


@contextmanager
def chromium() -> Iterator[Any]:
    """A headless Chromium that has only DejaVu fonts; skips the test if either is missing."""
    playwright = pytest.importorskip("playwright.sync_api", reason="playwright is not installed")
    path = next(filter(None, map(shutil.which, NAMES)), None)
    if path is None:
        pytest.skip(f"no browser is installed: none of {', '.join(NAMES)} is on the path")
    with TemporaryDirectory() as folder, playwright.sync_playwright() as driver:
        browser = driver.chromium.launch(
            executable_path=path,
            args=["--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage"],
            env={**os.environ, "FONTCONFIG_FILE": str(write_font_configuration(Path(folder)))},
        )
        yield browser
        browser.close()
