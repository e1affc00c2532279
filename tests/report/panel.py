"""Reads the state as the report and ``show --at`` display it, by (table, process, column)."""

import json
import re

from tracekit.report.html.axis import Numbering
from tracekit.report.state.text import format_state

READ_CELLS = """(selector) => JSON.stringify([...document.querySelectorAll(selector)].map((cell) => [
  cell.closest("table").ariaLabel,
  cell.parentElement.querySelector("th bdi").textContent,
  cell.dataset.column,
  [...cell.querySelectorAll(".value")].map((value) => value.textContent).join(", "),
]))"""
NAVIGATE = """(place) => new Promise((done) => {
  if (location.hash === `#${place}`) done();
  addEventListener("hashchange", done, { once: true });
  location.hash = place;
})"""


def navigate(tab, place):
    tab.page.evaluate(NAVIGATE, place)
    tab.drawn()


def read_panel(tab, only=""):
    cells = json.loads(tab.page.evaluate(READ_CELLS, f".states tbody td{only}"))
    return {(table, process, column): text for table, process, column, text in cells}


def read_marked(tab):
    return read_panel(tab, ":is(.changed, .rewritten, :has(.changed))")


def read_terminal(execution, event):
    text = format_state(
        execution, execution.derive(Numbering).position, execution.trace.find(event), width=10**6
    )
    cells = {}
    for block in text.split("\n\n")[:-1]:
        (table, *columns), *rows = (
            re.split("  +", line) for line in block.splitlines() if "--browser" not in line
        )
        for name, *texts in rows:
            for column, cell in zip(columns, texts, strict=True):
                cells[table, name.removesuffix(" (down)"), column] = cell.removesuffix(" *")
    return cells


def known(cells):
    """Without the cells that are unknown or empty."""
    return {place: text for place, text in cells.items() if text not in ("?", "–", "")}
