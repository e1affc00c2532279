"""tracekit simulate: a command for each protocol, with the options that the protocol takes."""

from typing import Any

import click

from tracekit.base import shell
from tracekit.base.usercode import names_file
from tracekit.base.words import listed
from tracekit.cli.completion import offer
from tracekit.cli.text import Seconds, prepare_trace
from tracekit.errors import TracekitError
lazy from tracekit.api.own_protocols import choose_protocol
lazy from tracekit.cli.simulate_runs import Job
lazy from tracekit.protocols import (
    MAX_NODES,
    Protocol,
    Simulation,
    find_protocol,
    parse_faults,
    protocols,
)
lazy from tracekit.trace.origins.stamp import Writer

CHECK_OPTIONS = {
    "checks": ("--check", "GLOB"),
    "expect": ("--expect", "MODEL|LEVEL"),
    "never": ("--never", "EXPR"),
    "inevitable": ("--inevitable", "EXPR"),
    "monitors": ("--monitor", "FILE.py"),
}
"""The options that `analyze` has too, by their keyword in Python."""


class Protocols(click.Group):
    """Every installed protocol is a command, and so is a user's file."""

    def list_commands(self, ctx: click.Context) -> list[str]:
        return list(protocols())

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        if names_file(cmd_name) and not ctx.resilient_parsing:  # Completion must not run the file.
            return _command(choose_protocol(cmd_name))
        chosen = protocols().get(cmd_name)
        return None if chosen is None else _command(chosen)

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        if not args[0].startswith("-") and not names_file(args[0]):
            find_protocol(args[0])  # Its error suggests similar names.
        return super().resolve_command(ctx, args)


@click.group(
    cls=Protocols,
    subcommand_metavar="PROTOCOL|FILE.py [OPTIONS]",
    short_help="Run a reference protocol or your own, and record its trace.",
    epilog="""\b
Examples:
  tracekit simulate raft --nodes 5 --seed 7 -o run.parquet
  tracekit simulate raft --faults none --operations 100 -o calm.parquet
  tracekit simulate raft --mutant commit-older-term --runs 50 -o figure8.parquet
  tracekit simulate ring.py --search 30s -o bug.parquet

Run `tracekit simulate PROTOCOL --help` for a protocol's options, faults and mutants.""",
)
def command() -> None:
    """Run a reference protocol, in a simulator or as real processes, and record its trace.

    FILE.py or FILE.py:CLASS runs the code of your own protocol; see `tracekit explain own-protocol`.
    """


def _command(protocol: Protocol) -> click.Command:
    """The protocol's own command."""
    options: list[click.Parameter] = [
        click.Option(
            ["--nodes"],
            type=click.IntRange(1, MAX_NODES),
            default=protocol.default_nodes,
            metavar="N",
            help=f"Run the protocol on this many nodes (at least {protocol.minimum_nodes}). "
            f"Default: {protocol.default_nodes}.",
        ),
        click.Option(
            ["--seed"],
            type=click.IntRange(0),
            default=0,
            metavar="N",
            help=(
                "Use this random seed. In the simulator, the same seed always gives the same "
                "trace. Default: 0."
            ),
        ),
        click.Option(
            ["--network"],
            type=click.Choice(["sync", "async", "partial-sync"]),
            default=protocol.networks[0],
            help=_describe_networks(protocol),
        ),
        click.Option(
            ["--faults"],
            metavar="NAMES|FILE",
            help=(
                "Inject these faults. Give a comma-separated list of names, `none`, "
                "or a schedule in FILE.toml. Default: nemesis, which uses the seed to pick some of "
                "the faults that the protocol tolerates."
            ),
            shell_complete=offer(lambda: [*protocol.faults, *protocol.other_faults], files=True),
        ),
        click.Option(
            ["--mutant"],
            metavar="NAME",
            help="Run a mutant, which is the protocol with one deliberate bug.",
            shell_complete=offer(lambda: [mutant.name for mutant in protocol.mutants]),
        ),
        click.Option(
            ["--clients"],
            type=click.IntRange(0),
            default=4,
            metavar="N",
            help="Run this many clients. Default: 4.",
        ),
        click.Option(
            ["--operations"],
            type=click.IntRange(0),
            default=1000,
            metavar="N",
            help="Run this many operations in total, across all clients. Default: 1000.",
        ),
        click.Option(
            ["--runs"],
            type=click.IntRange(1),
            metavar="N",
            help=(
                "Simulate and analyze up to this many runs with consecutive seeds, "
                "and stop at the first one that does not hold. Only the last run is written. "
                "Default: one run, which is not analyzed."
            ),
        ),
        click.Option(
            ["--search"],
            type=Seconds(),
            help=(
                "Search short runs under dense faults for a violation, and shrink it. "
                "The time, such as 30s, is counted in work, so the result is the same on every "
                "machine. With a schedule in --faults, search near it."
            ),
        ),
        click.Option(
            ["-o", "--output"],
            type=click.Path(dir_okay=False),
            help=(
                "Write the trace to this file, which must end in .parquet. "
                "A search also writes its schedule beside it, as .toml."
            ),
        ),
    ]
    if len(protocol.transports) > 1:
        help_text = (
            "Run in the simulator (sim), or run each node as a real process on this machine (tcp). "
            "Over TCP, the seed fixes the workload and the faults, but timing differs from run to "
            "run. Default: sim."
        )
        choice = click.Choice(protocol.transports)
        options.insert(3, click.Option(["--transport"], type=choice, default="sim", help=help_text))
    elif names_file(protocol.name):  # The protocol then says why it cannot run elsewhere.
        options.append(click.Option(["--transport"], default="sim", hidden=True))
    for name, setting in protocol.settings.items():
        flag = click.Option(
            [f"--{name}", f"setting_{name}"],
            type=click.Choice(setting.values),
            help=(
                f"{setting.meaning} Default: {setting.default}, unless the mutant needs another "
                "value."
            ),
        )
        options.insert(-3, flag)
    for keyword, (option, metavar) in CHECK_OPTIONS.items():
        many = keyword != "expect"
        text = "Check each run, as `tracekit analyze` does with this option."
        options.append(click.Option([option, keyword], multiple=many, metavar=metavar, help=text))
    return click.Command(
        protocol.name,
        params=options,
        callback=lambda **values: _run(protocol, **values),
        help=f"{protocol.summary}.",
        epilog=_page(protocol),
        short_help=protocol.summary,
    )


def _describe_networks(protocol: Protocol) -> str:
    text = (
        "Choose whether message delays are bounded (sync), unbounded (async), "
        "or bounded only after an unknown time (partial-sync)."
    )
    if len(protocol.networks) <= 2:
        text += f" The protocol assumes {' or '.join(protocol.networks)}."
    return f"{text} Default: {protocol.networks[0]}."


def _page(protocol: Protocol) -> str:
    """The help text below the options: what the protocol accepts and guarantees."""
    blocks = []
    for title, entries in (
        ("Tolerated faults", protocol.faults),
        ("Faults that break the protocol's assumptions", protocol.other_faults),
        (
            "Mutants, and the rule that each one breaks",
            {m.name: m.breaks for m in protocol.mutants},
        ),
    ):
        width = max(map(len, entries), default=0) + 2
        lines = [f"  {name:<{width}}{text}" for name, text in entries.items()]
        blocks.append("\n".join(["\b", f"{title}:", *(lines or ["  (none)"])]))

    if protocol.schedule:
        blocks.append(_schedules(protocol))
    if "tcp" in protocol.transports:
        blocks.append(
            "Over TCP, a run takes a few seconds, plus one or two for every 100 operations. "
            f"The faults {listed(protocol.simulated_faults)} are only available in the "
            "simulator."
        )

    blocks.append("\b\nChecks that the protocol must pass:\n  " + "\n  ".join(protocol.claims))
    example = shell.command("simulate", protocol.name, "--seed", 7, "-o", "run.parquet")
    blocks.append(f"\b\nExample:\n  {example}")
    if protocol.reference:
        blocks.append(f"Reference: {protocol.reference}")
    return "\n\n".join(blocks)


def _schedules(protocol: Protocol) -> str:
    """The help text on how to write a schedule of faults."""
    takes: dict[str, list[str]] = {}
    for name, needs in protocol.schedule_keys.items():
        takes.setdefault(" and ".join(needs), []).append(name)
    width = max(map(len, takes), default=0) + 2
    lines = [f"    {line}" for line in protocol.schedule.splitlines() if line]
    keys = [f"  {key:<{width}}{', '.join(names)}" for key, names in takes.items()]
    return "\n".join(
        [
            "\b",
            "A schedule is a TOML file with one table for each fault.",
            "Without `for`, a fault lasts until the clients finish.",
            *lines,
            "\n\b",
            "Keys that each fault needs, in addition to `at`:",
            *keys,
        ]
    )


def _run(
    protocol: Protocol, runs: int | None, search: float | None, output: str | None, **values: Any
) -> int:
    faults = values.pop("faults")
    if runs is not None and search is not None:
        raise click.UsageError("Give either --runs or --search.")
    if output is not None:
        _prepare_output(output)
    elif runs is None and search is None and not str(faults).endswith(".toml"):
        raise click.UsageError("Missing option '-o' / '--output'.")

    checks = {name: given for name in CHECK_OPTIONS if (given := values.pop(name))}
    words: list[str] = []
    for name, given in checks.items():
        for value in [given] if isinstance(given, str) else given:
            words += CHECK_OPTIONS[name][0], value
    settings = {
        name.removeprefix("setting_"): values.pop(name)
        for name in list(values)
        if name.startswith("setting_")
    }
    chosen = {name: value for name, value in settings.items() if value is not None}
    wanted = None if faults is None else parse_faults(faults)
    simulation = Simulation(faults=wanted, settings=chosen, **values)
    job = Job(protocol, simulation, output, checks, tuple(words))
    if search is not None:
        return job.run_search(search)
    return job.run_once() if runs is None else job.run_seeds(runs)


def _prepare_output(output: str) -> None:
    if not output.endswith(".parquet"):
        raise TracekitError(
            "TK411",
            "simulate can only write Parquet",
            at="--output",
            found=output,
            want="a name that ends in .parquet",
            help=(
                f"{shell.command('convert', 'run.parquet', '-o', output)} converts it to other "
                "formats"
            ),
        )
    # The trace needs no stamp, since it says which command repeats it.
    prepare_trace(Writer("simulate", output), "--output")
