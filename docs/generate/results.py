"""The page on JSON results, with the codes that `tracekit.base.statements` defines."""

from __future__ import annotations

import inspect
import re

from docs.generate.markdown import inline, table, template
from tracekit.base.statements import Assumed, Code, Link, Why


def page() -> str:
    """The text with its tables of codes."""
    return template("json").format(why=_codes(Why), assumed=_codes(Assumed), links=_codes(Link))


def _codes(codes: type[Code]) -> str:
    meanings = dict(re.findall(r'= "(.+)"\n +"""(.+)"""', inspect.getsource(codes)))
    return table(("Code", "Meaning"), ((f"`{code}`", inline(meanings[code])) for code in codes))
