"""Long lists of options have headings, and ``-h`` fits on one screen."""

import shlex

import click
import pytest
from click.shell_completion import ShellComplete
from click.testing import CliRunner

from docs.generate import cli
from tests.support.startup import HEAVY, loaded_by
from tracekit.cli.analyze import GROUPS
from tracekit.cli.grouped import GroupedCommand
from tracekit.cli.main import tracekit_command

GROUPED = ["analyze", "show", "shrink"]
WIDTH_OF_80_COLUMNS = 78  # click leaves a margin.


def command_named(name: str) -> GroupedCommand:
    return tracekit_command.get_command(click.Context(tracekit_command), name)


def help_of(*arguments: str) -> str:
    done = CliRunner().invoke(
        tracekit_command, arguments, prog_name="tracekit", terminal_width=WIDTH_OF_80_COLUMNS
    )
    assert done.exit_code == 0, done.output
    return done.output


def options_of(command: click.Command) -> list[click.Option]:
    return [
        option
        for option in command.params
        if isinstance(option, click.Option) and option.opts != ["-h"]
    ]


@pytest.mark.parametrize("name", GROUPED)
def test_every_option_is_in_exactly_one_group(name: str) -> None:
    command = command_named(name)
    grouped = [option.name for group in command.grouped_options().values() for option in group]
    assert sorted(grouped) == sorted(option.name for option in options_of(command))


def test_the_groups_name_only_options_that_exist() -> None:
    known = {name for option in options_of(command_named("analyze")) for name in option.opts}
    assert {name for names in GROUPS.values() for name in names} <= known


@pytest.mark.parametrize("name", GROUPED)
def test_the_full_help_lists_each_option_under_its_heading(name: str) -> None:
    sections = dict(
        part.split(":\n", 1) for part in help_of(name, "--help").split("\n\n") if ":\n" in part
    )
    for heading, options in command_named(name).grouped_options().items():
        listed = [
            line.split()[0].rstrip(",")
            for line in sections[heading].splitlines()
            if line.startswith("  -")
        ]
        assert listed == [option.opts[0] for option in options]
    assert {"Help", "Examples", "Exit codes"} <= set(sections)


@pytest.mark.parametrize("name", GROUPED)
def test_the_brief_help_fits_on_one_screen(name: str) -> None:
    lines = help_of(name, "-h").splitlines()
    assert len(lines) <= 24
    assert max(map(len, lines)) <= 80
    assert "Examples:" in lines
    assert f"tracekit {name} --help" in lines[-1]


def test_the_brief_help_comes_before_any_complaint_about_arguments() -> None:
    assert help_of("analyze", "--budget", "soon", "-vh") == help_of("analyze", "-h")


@pytest.mark.parametrize("name", GROUPED)
def test_the_brief_examples_are_valid(name: str) -> None:
    command = command_named(name)
    for example in command.brief.examples:
        program, own_name, *arguments = shlex.split(example)
        assert (program, own_name) == ("tracekit", name)
        assert command.make_context(name, arguments).params["traces"]


@pytest.mark.slow
def test_neither_help_imports_anything_heavy() -> None:
    calls = [
        f"tracekit_command.main({[name, flag]}, standalone_mode=False)"
        for name in GROUPED
        for flag in ("-h", "--help")
    ]
    assert (
        not loaded_by("\n".join(["from tracekit.cli.main import tracekit_command", *calls])) & HEAVY
    )


@pytest.mark.parametrize("words", [["analyze"], ["analyze", "-h"]])
def test_completion_offers_options_by_group(words: list[str]) -> None:
    items = ShellComplete(tracekit_command, {}, "tracekit", "_TRACEKIT_COMPLETE").get_completions(
        words, "--"
    )
    headings = {item.value: item.help.partition(":")[0] for item in items}
    assert list(dict.fromkeys(headings.values())) == [*GROUPS, "Help"]
    assert headings["--join"] == headings["--separate"] == "Reading the files"
    assert {option.opts[-1] for option in options_of(command_named("analyze"))} <= set(headings)


def test_the_reference_has_the_headings() -> None:
    page = cli.page()
    assert all(f"\n### {heading}\n" in page for heading in GROUPS)
