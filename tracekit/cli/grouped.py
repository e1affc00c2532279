"""Help for commands with many options: ``--help`` groups them, and ``-h`` fits on one screen."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, NamedTuple

import click
from click.shell_completion import CompletionItem

from tracekit.cli.output import emit

NAME_WIDTH = 21
"""The width of the column of options under every heading. A longer option gets a line of its
own."""
HELP_HEADING = "Help"


class Brief(NamedTuple):
    """What ``-h`` shows.

    Attributes
    ----------
    about: a line or two about the command and its arguments.
    options: those that most people need, each with a description that fits on one line.
    examples: whole commands.
    """

    about: str
    options: Mapping[str, str]
    examples: Sequence[str]


class GroupedCommand(click.Command):
    """A command whose options are listed under headings.

    groups: the options under each heading, in order. Those that the command does not have are
        ignored, so commands that share options can share headings.
    """

    def __init__(
        self, *args: Any, groups: Mapping[str, Sequence[str]], brief: Brief, **more: Any
    ) -> None:
        super().__init__(*args, **more)
        self.groups = groups
        self.brief = brief
        # click leaves -h out of its own help option if another option has that name.
        self._brief_option = click.Option(
            ["-h", "brief_help"],
            is_flag=True,
            is_eager=True,
            expose_value=False,
            callback=self._show_brief,
            help="Show only the most common options and exit.",
        )
        self.params.append(self._brief_option)

    def grouped_options(self) -> dict[str, list[click.Option]]:
        """Returns the options by heading, without those for help."""
        options = self._options_by_name()
        groups = {
            heading: [options[name] for name in names if name in options]
            for heading, names in self.groups.items()
        }
        return {heading: group for heading, group in groups.items() if group}

    def format_options(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        for heading, options in self._sections(ctx).items():
            records = filter(None, (option.get_help_record(ctx) for option in options))
            _write_options(formatter, heading, records)

    def format_epilog(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """Writes the examples and exit codes.

        click would indent them, as if they belonged to the last heading.
        """
        if self.epilog:
            formatter.write_paragraph()
            formatter.write_text(self.epilog)

    def shell_complete(self, ctx: click.Context, incomplete: str) -> list[CompletionItem]:
        """Offers options in the order of the help. zsh and fish also show each one's heading."""
        offered = {item.value: item for item in super().shell_complete(ctx, incomplete)}
        items = []
        for heading, options in self._sections(ctx).items():
            for option in options:
                names = [name for name in (*option.opts, *option.secondary_opts) if name in offered]
                items += [
                    CompletionItem(name, help=f"{heading}: {offered.pop(name).help}")
                    for name in names
                ]
        return [*items, *offered.values()]

    def brief_help(self, ctx: click.Context) -> str:
        """Returns the text of ``-h``."""
        formatter = ctx.make_formatter()
        self.format_usage(ctx, formatter)
        formatter.write_paragraph()
        with formatter.indentation():
            formatter.write_text(self.brief.about)

        options = self._options_by_name()
        records = [(_usage(options[name], ctx), text) for name, text in self.brief.options.items()]
        _write_options(formatter, "Common options", records)

        with formatter.section("Examples"):
            formatter.write_text("\n".join(["\b", *self.brief.examples]))
        formatter.write_paragraph()
        formatter.write_text(f"Run `{ctx.command_path} --help` for all options and the exit codes.")
        return formatter.getvalue().rstrip("\n")

    def _show_brief(self, ctx: click.Context, option: click.Parameter, is_given: bool) -> None:
        if is_given and not ctx.resilient_parsing:
            emit(self.brief_help(ctx))
            ctx.exit()

    def _options_by_name(self) -> dict[str, click.Option]:
        return {
            name: option
            for option in self.params
            if isinstance(option, click.Option)
            for name in option.opts
        }

    def _sections(self, ctx: click.Context) -> dict[str, list[click.Option]]:
        help_options = [
            option for option in (self._brief_option, self.get_help_option(ctx)) if option
        ]
        return self.grouped_options() | {HELP_HEADING: help_options}


def _usage(option: click.Option, ctx: click.Context) -> str:
    record = option.get_help_record(ctx)
    assert record is not None, "a common option is not hidden"
    return record[0]


def _write_options(
    formatter: click.HelpFormatter, heading: str, records: Iterable[tuple[str, str]]
) -> None:
    # click sizes the column by its longest entry, so padding lines up the descriptions of all
    # sections.
    padded = [(usage.ljust(NAME_WIDTH), text) for usage, text in records]
    with formatter.section(heading):
        formatter.write_dl(padded, col_max=NAME_WIDTH)
