"""The reference of the command line, from the commands' help."""

import inspect
import re
import textwrap
from collections import defaultdict
from collections.abc import Iterable, Iterator

import click

from docs.generate.markdown import inline
from tracekit.cli.grouped import GroupedCommand
from tracekit.cli.main import tracekit_command

INTRODUCTION = """# Command line

This page describes the commands and their options. `--help` adds examples.
For `analyze`, `show` and `shrink`, `-h` shows only the most common options.
Wherever a command takes a trace, you can name a sample from `tracekit list samples` instead.
[Reading the output](../getting-started/output.md#exit-codes) lists the exit codes.

To complete names in Bash, run `eval "$(_TRACEKIT_COMPLETE=bash_source tracekit)"`. For Zsh, use `zsh_source`."""
RANGE = re.compile(r" *\[[\d<=>]*x[\d<=>]*\]$")
PROTOCOLS = (
    "`tracekit list protocols` lists the protocols. `tracekit simulate PROTOCOL --help` gives one's "
    "faults, mutants and own settings, and its defaults for `--nodes` and `--network`."
)
RECORD_OPTIONS = (
    "[Servers and databases under faults](../guides/real-systems.md) explains the options, and "
    "`tracekit record SYSTEM --help` lists them with their defaults."
)
DEPENDS_ON_PROTOCOL = re.compile(r" \(at least \d+\)| The protocol assumes .*| Default: .*")


def page() -> str:
    """A section for each command."""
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
    yield f"## {path}"
    yield f"```text\nUsage: {path} {' '.join(command.collect_usage_pieces(context))}\n```"
    yield from _paragraphs(command.help or "")

    if path == "tracekit simulate":
        yield _option_list(_shared_options(context))
        yield PROTOCOLS
        return

    if path == "tracekit record":
        yield "\n".join(map(_summarize, subcommands(context)))
        yield RECORD_OPTIONS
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


def _summarize(context: click.Context) -> str:
    """A list item with the name and the first paragraph of a command."""
    return f"- `{context.info_name}`: {next(_paragraphs(context.command.help))}"


def _shared_options(context: click.Context) -> list[tuple[str, str]]:
    """The options of the protocols under ``simulate``, without what depends on the protocol."""
    shared: dict[str, str] = {}
    for child in subcommands(context):
        for parameter in child.command.params:
            if parameter.name.startswith("setting_"):
                continue
            usage, text = _option(parameter, child)
            if parameter.name in ("nodes", "network"):
                text = DEPENDS_ON_PROTOCOL.sub("", text)
            if shared.setdefault(usage, text) != text:
                raise ValueError(f"{usage} of {child.info_name} differs from the other protocols'")
    return list(shared.items())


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
