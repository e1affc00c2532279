"""Doubts the templates that end in a value which may begin a list.

keys: {position}      keys: 3, 99      has read only the first of a list
"""

import re
from collections.abc import Iterator, Sequence

from tracekit.base.statements import Assumed
from tracekit.inputs.read.descriptions.matching.lines import Matches
from tracekit.inputs.read.language.description import Description
from tracekit.trace.columns import matching
from tracekit.trace.provenance.guesses import Alternative, Guess

_LAST_VALUE = re.compile(r"(?:\}(?P<joint>[=:>-]+ ?)|[^,])\{(?P<name>\w+)\}$")
"""Matches a template's last placeholder, unless commas separate the fields of its lines."""
_ITEM = r"[A-Za-z_-]*\d[\w.]*"


def doubt_endings(description: Description, matches: Sequence[Matches]) -> Iterator[Guess]:
    """Yields a guess for each such template."""
    for some in matches:
        line = some.line
        last = _LAST_VALUE.search(line.template)
        if last is None:
            continue
        name = last["name"]
        for clause in line.clauses:
            columns = description.columns_fed_by(line, clause, name).values()
            may_be_list = clause.list_column in columns
            if may_be_list and matching(some.behind, _more_items(last["joint"])).any():
                yield _doubt_list(name)


def _more_items(joint: str | None) -> str:
    """Returns an expression for the rest of a list. joint: what ties an item to its label."""
    label = rf"(?:\w+{re.escape(joint)})?" if joint else ""
    return rf"^(?:[\s,;|]+{label}{_ITEM})+\s*(?:$|[,;|(\])}}])"


def _doubt_list(name: str) -> Guess:
    advice = (
        f"write {{{name}...}}, or a template for a single item without the text before the list"
    )
    other = Alternative("it begins a list", "more values follow it", advice)
    declare = f"write {{{name}}}{{...}}"
    return Guess(Assumed.READER, f"{{{name}}} is a single value", "assumed", declare, [other])
