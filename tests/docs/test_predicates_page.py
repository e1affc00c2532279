"""The expressions in the guide to predicates are valid."""

import re

from tests.support.manual import ROOT
from tracekit.order.global_states.expressions import parse, parse_total

PAGE = (ROOT / "docs/reference/predicates.md").read_text()


def test_the_table_of_the_language_is_the_language() -> None:
    rows = PAGE.split("## Expressions")[1].split("\n\n")[1].splitlines()[2:]
    shown = [text for row in rows for text in re.findall(r"`([^`]+)`", row.split("|")[1])]
    assert len(shown) >= 8
    for text in shown:
        if text in ("and", "or", "not", "( )"):
            continue
        read = (
            parse_total
            if text.startswith(("sum", "in_flight")) and not re.search("[=<>]", text)
            else parse
        )
        assert read(text)
