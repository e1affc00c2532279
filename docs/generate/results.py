"""The page on JSON results, with the codes that they use."""

import inspect
import re
from enum import StrEnum

from docs.generate.markdown import inline, table, template
from tracekit.base.statements import Assumed, Link, Why
from tracekit.trace.provenance.skip_codes import Skipped


def page() -> str:
    """The text with its tables of codes."""
    return template("json").format(
        why=_codes(Why), assumed=_codes(Assumed), links=_codes(Link), skipped=_codes(Skipped)
    )


def _codes(codes: type[StrEnum]) -> str:
    meanings = dict(re.findall(r'= "(.+)"\n +"""(.+)"""', inspect.getsource(codes)))
    return table(("Code", "Meaning"), ((f"`{code}`", inline(meanings[code])) for code in codes))
