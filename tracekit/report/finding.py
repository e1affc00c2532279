"""The labeled blocks and sentences that all of the terminal's findings share."""

import re
from collections.abc import Container, Iterable, Sequence

from tracekit.base.words import Style, clean, wrapped
from tracekit.results import Verdict
from tracekit.trace.origins.runner_tests import RunnerTest, name_with_verdict

LABEL = 14
TO_COPY = (
    r"""--line (?:'[^']*'|"[^"]*")+|--[a-z-]+ \S+|tracekit (?:analyze|convert) .*|`[^`]*`"""
    r"""|[\w.]+(?:'[^']*'|"[^"]*")? = (?:\{.*?\}|'[^']*'|\S+)"""
)
"""The parts of an instruction that must stay on one line."""


def labelled_block(
    label: str, texts: Iterable[str], width: int, to_paste: Container[str] = ()
) -> str:
    """Wraps each text beside the label, except those that people will paste."""
    lines = [
        line
        for text in texts
        for line in ([text] if text in to_paste else wrapped(clean(text), width - LABEL))
    ]
    return "\n".join(
        f"{label if i == 0 else '':<{LABEL}}{line}".rstrip() for i, line in enumerate(lines)
    )


def beside(label: str, lines: Sequence[str], style: Style, role: str) -> str:
    """Puts a label in a role's color before the first line, and indents the others to match."""
    padding = " " * (LABEL - len(label))
    return style(label.upper(), role) + padding + ("\n" + " " * LABEL).join(lines)


def wrap_commands(text: str, width: int) -> list[str]:
    """Wraps a clean text, but never inside something that people will copy."""
    glued = re.sub(TO_COPY, lambda part: part[0].replace(" ", "\0"), text)
    return [line.replace("\0", " ") for line in wrapped(glued, width)]


def verdict_block(verdict: Verdict, words: str, style: Style, width: int) -> str:
    """A block whose label is a verdict, in its color."""
    label = str(verdict).upper()
    return labelled_block(label, [words], width).replace(label, style(label, verdict), 1)


def sentences(summary: str) -> tuple[str, str]:
    """Splits a summary into its first sentence, which says what happened, and the rest."""
    first = re.match(r"(.+?[.!?])\s+(?=[A-Z]|[a-z]+\d)", summary, re.DOTALL)
    return (first[1], summary[first.end() :]) if first else (summary, "")


def describe_test(test: RunnerTest, style: Style, width: int, *, holds: bool = False) -> str:
    """Returns a block with a test's name, its verdict and the tester's message."""
    if not test.has_failed:
        return labelled_block("TEST", [name_with_verdict(test)], width)
    texts = [f"{test.name}: {test.message}" if test.message else test.name]
    if holds:
        texts.append("The rules that could be checked hold, so they do not explain this failure.")
    label = "FAILED"
    return labelled_block(label, texts, width).replace(label, style(label, Verdict.VIOLATED), 1)
