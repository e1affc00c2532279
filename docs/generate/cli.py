"""The reference of the command line, from the commands' help."""

from __future__ import annotations

import inspect
import re
import textwrap
from collections import defaultdict
from collections.abc import Iterable, Iterator

import click

from docs.generate.markdown import inline, table
from tracekit.cli.grouped import GroupedCommand
from tracekit.cli.main import tracekit_command
from tracekit.protocols import NETWORKS, Protocol, protocols

INTRODUCTION = """# Command line

This page describes every command and option. `--help` adds examples, and the faults and mutants of each protocol.
For `analyze`, `show` and `shrink`, `-h` shows only the most common options.
Wherever a command takes a trace, you can name a sample from `tracekit list samples` instead.
[Reading the output](../getting-started/output.md#exit-codes) lists the exit codes.

To complete names in Bash, run `eval "$(_TRACEKIT_COMPLETE=bash_source tracekit)"`. For Zsh, use `zsh_source`."""
RANGE = re.compile(r" *\[[\d<=>]*x[\d<=>]*\]$")
PROTOCOLS = (
    "The table gives each protocol's default and minimum number of nodes, its default network, and "
    "whether it takes `--transport tcp`."
)
SETTINGS = "Some protocols have settings of their own. A mutant may change their defaults."
MUTANT_REMARK = ", unless the mutant needs another value"
IN_THE_TABLE = re.compile(r" \(at least \d+\)| The protocol assumes .*| Default: .*")


def page() -> str:
    """A section for each command and subcommand."""
    return "\n\n".join(
        [INTRODUCTION, *_sections(click.Context(tracekit_command, info_name="tracekit"), {})]
    )


def subcommands(context: click.Context) -> list[click.Context]:
    """The context of each command in a group. Empty for any other command."""
    group = context.command
    names = group.list_commands(context) if isinstance(group, click.Group) else []
    return [click.Context(group.get_command(context, name), context, name) for name in names]


def _sections(context: click.Context, described: dict[tuple[str, str], str]) -> Iterator[str]:
    """described: the options of the earlier commands in this group, each with the command that
    describes it.
    """
    command = context.command
    path = context.command_path
    is_subcommand = path.count(" ") > 1
    yield f"{'###' if is_subcommand else '##'} {path}"
    yield f"```text\nUsage: {path} {' '.join(command.collect_usage_pieces(context))}\n```"
    yield from _paragraphs(command.help or "")

    if path == "tracekit simulate":
        yield from _simulate_sections(context)
        return

    groups = (
        command.grouped_options() if isinstance(command, GroupedCommand) else {"": command.params}
    )
    by_command: defaultdict[str, list[tuple[str, str]]] = defaultdict(list)
    for heading, parameters in groups.items():
        for option in filter(None, (_option(parameter, context) for parameter in parameters)):
            by_command[described.setdefault(option, path)].append(option)
        own = by_command.pop(path, None)
        if own and heading:
            yield f"### {heading}"
        if own:
            yield _option_list(own)
    for other, options in by_command.items():
        names = ", ".join(f"`{usage.split(', ')[-1].split()[0]}`" for usage, _ in options)
        yield f"These work as in [{other}](#{other.replace(' ', '-')}): {names}."

    siblings: dict[tuple[str, str], str] = {}
    for child in sorted(subcommands(context), key=lambda child: child.info_name != "analyze"):
        yield from _sections(child, siblings)


def _simulate_sections(context: click.Context) -> Iterator[str]:
    """The options that all protocols share, a table of the protocols, and their own settings."""
    shared: dict[str, str] = {}
    rows = []
    settings = []
    for child in subcommands(context):
        protocol = protocols()[child.info_name]
        own = []
        for parameter in child.command.params:
            usage, text = _option(parameter, child)
            if parameter.name.startswith("setting_"):
                own.append((usage, text.replace(MUTANT_REMARK, "")))
            elif parameter.name in ("nodes", "network"):
                shared[usage] = IN_THE_TABLE.sub("", text)
            elif shared.setdefault(usage, text) != text:
                raise ValueError(f"{usage} of {protocol.name} differs from the other protocols'")
        rows.append(_protocol_row(protocol))
        if own:
            settings += [f"### tracekit simulate {protocol.name}", _option_list(own)]
    yield _option_list(shared.items())
    yield PROTOCOLS
    yield table(("Protocol", "What it is", "Nodes", "Minimum", "Network", "TCP"), rows)
    yield SETTINGS
    yield from settings


def _protocol_row(protocol: Protocol) -> tuple[str, ...]:
    assumes_its_network = len(protocol.networks) < len(NETWORKS)
    assumed = f"assumes {' or '.join(protocol.networks)}"
    return (
        f"`{protocol.name}`",
        inline(protocol.summary),
        str(protocol.default_nodes),
        str(protocol.minimum_nodes),
        assumed if assumes_its_network else protocol.networks[0],
        "yes" if "tcp" in protocol.transports else "no",
    )


def _option_list(options: Iterable[tuple[str, str]]) -> str:
    return "\n".join(f"- `{usage}`: {inline(RANGE.sub('', text))}" for usage, text in options)


def _option(option: click.Parameter, context: click.Context) -> tuple[str, str] | None:
    return option.get_help_record(context) if isinstance(option, click.Option) else None


def _paragraphs(text: str) -> Iterator[str]:
    for paragraph in inspect.cleandoc(text).split("\n\n"):
        if paragraph.startswith("\b"):  # click's mark for text that keeps its layout
            yield f"```text\n{textwrap.dedent(paragraph[2:])}\n```"
        elif paragraph:
            yield inline(paragraph)
