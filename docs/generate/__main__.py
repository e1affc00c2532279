"""Writes every generated page."""

from docs.generate import PAGES, REFERENCE, generate

for name in PAGES:
    path = REFERENCE / name
    text = generate(name)
    if not path.exists() or path.read_text("utf-8") != text:
        path.write_text(text, "utf-8")
