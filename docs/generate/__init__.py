"""Writes the pages of the reference that follow from the code: ``python -m docs.generate``.

A test compares them.
"""

from collections.abc import Callable
from pathlib import Path

from docs.generate import anomalies, api, checks, cli, limits, results, traces

REFERENCE = Path(__file__).parents[1] / "reference"
NOTE = "<!-- Generated from the code by docs/generate. Do not edit. -->\n\n"
PAGES: dict[str, Callable[[], str]] = {
    "api.md": api.page,
    "checks/README.md": checks.page,
    "cli.md": cli.page,
    "json.md": results.page,
    "limits.md": limits.page,
    "real-anomalies.md": anomalies.page,
    "trace-format.md": traces.format_page,
    "vocabulary.md": traces.vocabulary_page,
}


def generate(name: str) -> str:
    """The text of one page."""
    return NOTE + PAGES[name]().rstrip() + "\n"
