"""Writes every generated page."""

from docs.generate import PAGES, REFERENCE, generate

for name in PAGES:
    (REFERENCE / name).write_text(generate(name), "utf-8")
