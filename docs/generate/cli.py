"""The reference of the command line, from the commands' help."""

from __future__ import annotations

import inspect
import textwrap
from collections import defaultdict
from collections.abc import Iterator

import click

from docs.generate.markdown import inline, table
from tracekit.cli.main import tracekit_command

INTRODUCTION = """# Command line

This page describes every command and option. `--help` adds examples, and the faults and mutants of each protocol.
Wherever a command takes a trace, you can name a sample from `tracekit list samples` instead.
[Reading the output](../getting-started/output.md#exit-codes) lists the exit codes.

To complete names in Bash, run `eval "$(_TRACEKIT_COMPLETE=bash_source tracekit)"`. For Zsh, use `zsh_source`."""


def page() -> str:
    """A section for each command and subcommand."""
    return "\n\n".join([INTRODUCTION, *_sections(click.Context(tracekit_command, info_name="tracekit"), {})])


def subcommands(context: click.Context) -> list[click.Context]:
    """The context of each command in a group. Empty for any other command."""
    group = context.command
    names = group.list_commands(context) if isinstance(group, click.Group) else []
    return [click.Context(group.get_command(context, name), context, name) for name in names]


def _sections(context: click.Context, described: dict[tuple[str, str], str]) -> Iterator[str]:
    """described: the options of the earlier commands in this group, each with the command that describes it."""
    command, path = context.command, context.command_path
    is_subcommand = path.count(" ") > 1
    yield f"{'###' if is_subcommand else '##'} {path}"
    yield f"```text\nUsage: {path} {' '.join(command.collect_usage_pieces(context))}\n```"
    yield from _paragraphs(command.help or "")

    by_command: defaultdict[str, list[tuple[str, str]]] = defaultdict(list)
    for option in filter(None, (_option(parameter, context) for parameter in command.params)):
        by_command[described.setdefault(option, path)].append(option)
    if own := by_command.pop(path, None):
        yield table(("Option", "Description"), ((f"`{usage}`", inline(text)) for usage, text in own))
    for other, options in by_command.items():
        names = ", ".join(f"`{usage.split(', ')[-1].split()[0]}`" for usage, _ in options)
        yield f"As for [{other}](#{other.replace(' ', '-')}): {names}."

    siblings: dict[tuple[str, str], str] = {}
    for child in subcommands(context):
        yield from _sections(child, siblings if context.parent else {})


def _option(option: click.Parameter, context: click.Context) -> tuple[str, str] | None:
    return option.get_help_record(context) if isinstance(option, click.Option) else None


def _paragraphs(text: str) -> Iterator[str]:
    for paragraph in inspect.cleandoc(text).split("\n\n"):
        if paragraph.startswith("\b"):  # click's mark for text that keeps its layout
            yield f"```text\n{textwrap.dedent(paragraph[2:])}\n```"
        elif paragraph:
            yield inline(paragraph)
