"""The page on limits and security, whose numbers are the constants in the code."""

import re
from importlib import import_module

from docs.generate.markdown import template


def page() -> str:
    """The text, with each name in braces replaced by the value of that constant in `tracekit`."""

    def value(match: re.Match[str]) -> str:
        module, name, style = match.groups()
        constant = getattr(import_module(f"tracekit.{module}"), name)
        return size(constant) if style == "bytes" else format(constant, style or ",")

    return re.sub(r"\{([\w.]+)\.(\w+)(?::(\w+))?\}", value, template("limits"))


def size(count: int) -> str:
    """A number of bytes in the largest unit that divides it."""
    units = {"GiB": 2**30, "GB": 10**9, "MiB": 2**20, "MB": 10**6, "KiB": 2**10, "bytes": 1}
    return next(f"{count // unit:,} {name}" for name, unit in units.items() if count % unit == 0)
