"""The fonts of the test browser.

DejaVu Sans is the widest font that the page commonly gets, so it is the only one.
"""

import shutil
import subprocess
from pathlib import Path
from typing import Any
from xml.sax.saxutils import escape

import pytest

WIDE_FONT = "DejaVu Sans"
FACES = ("DejaVuSans", "DejaVuSans-Bold", "DejaVuSansMono", "DejaVuSansMono-Bold")
"""By PostScript name. Debian has them in fonts-dejavu-core."""
CONFIGURATION = """<fontconfig>
  <dir>{folder}/fonts</dir>
  <cachedir>{folder}/cache</cachedir>
  <alias><family>monospace</family><prefer><family>DejaVu Sans Mono</family></prefer></alias>
  <match><edit name="family" mode="append_last"><string>DejaVu Sans</string></edit></match>
</fontconfig>"""
USE_NARROW_FONT = """async () => {
  for (const [name, weight] of [["DejaVu Sans", "400"], ["DejaVu Sans Bold", "700"]]) {
    document.fonts.add(await new FontFace("Narrow", `local("${name}")`, { weight, sizeAdjust: "85%" }).load());
  }
  document.documentElement.style.setProperty("--sans", "Narrow");
  dispatchEvent(new Event("resize"));
}"""
"""Redraws the open page with DejaVu Sans scaled to about the width of Arial, which needs no other
font installed."""


def write_font_configuration(folder: Path) -> Path:
    """Writes a fontconfig file that hides every font except DejaVu.

    Skips the test if DejaVu is not installed.
    """
    if shutil.which("fc-list") is None:
        pytest.skip(f"cannot look for {WIDE_FONT}: install fontconfig")
    (folder / "fonts").mkdir()
    for face in FACES:
        command = ["fc-list", "--format", "%{file}\n", f":postscriptname={face}"]
        files = subprocess.run(
            command, capture_output=True, text=True, check=True
        ).stdout.splitlines()
        if not files:
            pytest.skip(f"the font {face} is not installed: install fonts-dejavu-core")
        (folder / "fonts" / f"{face}.ttf").symlink_to(min(files))
    configuration = folder / "fonts.conf"
    configuration.write_text(CONFIGURATION.format(folder=escape(str(folder))), "utf-8")
    return configuration


def fonts_in_use(page: Any, selector: str) -> set[str]:
    """The font families that Chromium really draws an element's text with, whatever its style asks
    for.
    """
    session = page.context.new_cdp_session(page)
    session.send("DOM.enable")
    session.send("CSS.enable")
    root = session.send("DOM.getDocument")["root"]
    element = session.send("DOM.querySelector", {"nodeId": root["nodeId"], "selector": selector})
    fonts = session.send("CSS.getPlatformFontsForNode", element)["fonts"]
    session.detach()
    return {font["familyName"] for font in fonts}
