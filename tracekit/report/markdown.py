"""Renders the manual's Markdown for a terminal."""

import io
import re
from typing import ClassVar

from rich.console import Console, ConsoleOptions, RenderResult
from rich.markdown import CodeBlock, Heading, ImageItem, Markdown, MarkdownElement, TableElement
from rich.table import Table
from rich.text import Text
from rich.theme import Theme

from tracekit.base.pages.manual import LINK

# rich's own has a black background, whatever the terminal's is
THEME = Theme({"markdown.code": "cyan"})
PADDING = re.compile(r" +((?:\x1b\[[\d;]*m)*)$", re.MULTILINE)


class _Heading(Heading):
    def __rich_console__(self, console: Console, options: ConsoleOptions) -> RenderResult:
        yield Text(self.text.plain, style="bold underline" if self.tag == "h1" else "bold")


class _Code(CodeBlock):
    """Never wrapped, so that it can be copied."""

    def __rich_console__(self, console: Console, options: ConsoleOptions) -> RenderResult:
        for line in self.text.plain.rstrip().splitlines():
            yield from Text(f"    {line}").render(console, end="\n")


class _Table(TableElement):
    """Wraps a long word in a narrow column, where rich would cut it off."""

    def __rich_console__(self, console: Console, options: ConsoleOptions) -> RenderResult:
        for table in super().__rich_console__(console, options):
            if isinstance(table, Table):
                for column in table.columns:
                    column.overflow = "fold"
            yield table


class _Image(ImageItem):
    def __rich_console__(self, console: Console, options: ConsoleOptions) -> RenderResult:
        yield Text(f"[Picture: {self.text.plain}]", style="dim")


class _Page(Markdown):
    elements: ClassVar[dict[str, type[MarkdownElement]]] = Markdown.elements | {
        "heading_open": _Heading,
        "fence": _Code,
        "code_block": _Code,
        "table_open": _Table,
        "image": _Image,
    }


def render(text: str, width: int) -> str:
    """The text with terminal styles.

    A link within the manual becomes its text, since a terminal cannot follow it.
    """
    text = re.sub(f"(?<!!){LINK.pattern}", r"\1", text)
    output = io.StringIO()
    console = Console(
        file=output, width=width, force_terminal=True, color_system="standard", theme=THEME
    )
    console.print(_Page(text, hyperlinks=False), crop=False)
    return PADDING.sub(r"\1", output.getvalue()).strip("\n")
