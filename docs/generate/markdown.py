"""Turns the plain text of help and docstrings into Markdown."""

import re
from collections.abc import Iterable, Sequence
from pathlib import Path


def template(name: str) -> str:
    """The written text of a generated page, with names in braces for what comes from the code."""
    return (Path(__file__).parent / f"{name}.md.in").read_text("utf-8")


def inline(text: str) -> str:
    """One line, with options as code, and with the characters escaped that Markdown would take for
    markup.
    """
    parts = re.split(r"(`[^`]+`)", " ".join(text.replace("``", "`").split()))
    parts[::2] = [
        re.sub(r"(?<![\w-])(--[a-z][\w-]*)", r"`\1`", _escaped(part)) for part in parts[::2]
    ]
    return "".join(parts)


def _escaped(text: str) -> str:
    return re.sub(r"([*\[\]\\])", r"\\\1", text).replace("<", "&lt;")


def table(header: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    """A table of cells that are Markdown already."""
    lines = [header, ["---"] * len(header), *rows]
    return "\n".join("| " + " | ".join(map(_cell, cells)) + " |" for cells in lines)


def _cell(text: str) -> str:
    # Inside code, GitHub and MkDocs disagree about an escaped bar, so the code is split there.
    text = re.sub(r"`[^`]+`", lambda code: code[0].replace("|", "`|`"), text)
    return text.replace("|", "\\|")
