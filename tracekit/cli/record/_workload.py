"""The command that runs a workload, the same for every system."""

from functools import partial
from typing import Any

import click

from tracekit.base.redaction import split_endpoints
from tracekit.base.words import listed
from tracekit.cli.output import emit
from tracekit.cli.record._console import refuse
from tracekit.cli.text import Seconds
from tracekit.record.databases.levels import OWN_LEVELS, claims
from tracekit.record.schedule import FAULTS, NETWORK_FAULTS, PAUSE_CLIENT
from tracekit.record.systems import System
lazy from tracekit.cli.record._claims import claim_model
lazy from tracekit.cli.record._runs import Runs, is_settle_given
lazy from tracekit.history.level_names import own_name
lazy from tracekit.record.recording import Plan, record
lazy from tracekit.record.trial import Load
lazy from tracekit.trace.run import Run


def option(
    names: str, kind: Any, default: Any, text: str, metavar: str | None = None
) -> click.Parameter:
    """Builds an option whose help ends with its default."""
    text += "" if default is None else f" Default: {default}."
    return click.Option(names.split(), type=kind, default=default, help=text, metavar=metavar)


def command_for(system: System) -> click.Command:
    """``tracekit record SYSTEM``."""
    start = "Start this many servers on 127.0.0.1, and remove them afterward."
    faults = (
        f"Inject these faults in turn: {', '.join(FAULTS)}. All but the last need --start. "
        "Default: no faults."
    )
    options = [
        option(
            "--endpoints",
            split_endpoints,
            None,
            "Connect to these servers, which must already be running.",
            "HOST:PORT,...",
        ),
        option("--start", click.IntRange(1, 9), None, start, "N"),
        option("--faults", _names, None, faults, "FAULT,..."),
        option(
            "--fault-duration", Seconds(), None, "Let each fault last this long. Default: up to 3s."
        ),
        option(
            "--expect",
            str,
            None,
            "Require this consistency model, such as causal or eventual. The history records "
            "it. Default: linearizable.",
            "MODEL",
        ),
        *(
            option(f"--{own.name}", click.Choice(own.choices), own.choices[0], own.help)
            for own in system.options
        ),
        *common_options(list(system.workloads)),
    ]
    if any(workload.has_transactions for workload in system.workloads.values()):
        isolation = f"Check transactions against this level. Default: {OWN_LEVELS[0]}."
        options.append(option("--isolation", click.Choice(OWN_LEVELS), None, isolation))
    return click.Command(
        system.name, callback=partial(_run, system), params=options, help=system.summary
    )


def common_options(workloads: list[str]) -> list[click.Parameter]:
    """The fields of `Load`, and what to do with the history."""
    positive = click.IntRange(1)
    return [
        option(
            "--workload",
            click.Choice(workloads),
            workloads[0],
            "Choose the operations that the clients run.",
        ),
        option("--clients", positive, 10, "Run this many clients concurrently.", "N"),
        option("--keys", positive, 5, "Spread the operations over this many shared keys.", "N"),
        option(
            "--rate",
            click.FloatRange(0),
            200,
            "Limit the total rate to this many operations per second. Use 0 for no limit.",
            "N",
        ),
        option(
            "--duration",
            Seconds(),
            "30s",
            "Record for this long. Ctrl-C stops early and keeps the history.",
        ),
        option("--timeout", Seconds(), "1s", "Wait this long for each response."),
        option(
            "--settle",
            Seconds(),
            "1s",
            "Let the replicas catch up for this long before the final reads. If you give it, "
            "the history declares that they need no longer.",
        ),
        option(
            "--seed",
            click.IntRange(0, 2**62),
            None,
            "Fix the workload and the faults. Default: a random seed.",
            "N",
        ),
        option(
            "--runs",
            positive,
            None,
            "Record and analyze up to this many runs, until one is violated.",
            "N",
        ),
        option(
            "-o --output",
            click.Path(dir_okay=False),
            None,
            "Write the history to this file, NAME.parquet. "
            "The logs of started servers go to the folder NAME-logs. "
            "Default: history.parquet, or history-2.parquet and so on if that is taken.",
        ),
        option(
            "--then",
            click.Choice(["analyze"]),
            None,
            "Analyze the history after recording, and exit with the exit code of the analysis.",
        ),
        click.Option(
            ["--follow"],
            is_flag=True,
            help="Show violations while recording. Implies --then analyze.",
        ),
    ]


def _names(text: str) -> list[str]:
    return text.replace(",", " ").split()


def _run(
    system: System,
    workload: str,
    endpoints: list[str] | None,
    start: int | None,
    faults: list[str] | None,
    isolation: str | None = None,
    expect: str | None = None,
    **given: Any,
) -> int:
    own = {option.name: given.pop(option.name) for option in system.options}
    runs = Runs.take_from(given)
    is_weak = expect is not None and not own_name(expect).endswith("linearizable")
    load = Load(system.workloads[workload], faults=faults or (), marks_replicas=is_weak, **given)
    plan = Plan(system, load, endpoints or (), start, own)
    _validate_servers(plan)
    _validate_faults(plan)
    claimed = _choose_claims(system, workload, isolation)
    if expect is not None:
        claimed = claim_model(expect, load.workload, settles=is_settle_given())
    if is_weak and not is_settle_given():
        emit(
            "without --settle, a replica that never catches up is not a violation; "
            "say how long the replicas need, as in --settle 2s",
            err=True,
        )
    run = Run(system=system.name, n=start, claims=claimed)
    return runs.carry_out(partial(record, plan), run, load)


def _choose_claims(system: System, name: str, isolation: str | None) -> tuple[str, ...] | None:
    workload = system.workloads[name]
    if workload.has_transactions:
        return claims("", isolation or OWN_LEVELS[0], workload.model)
    transactional = [label for label, other in system.workloads.items() if other.has_transactions]
    if transactional:
        problem = f"the workload {name} runs no transactions"
        advice = f"for those, use --workload {listed(transactional, 'or')}"
        if isolation:
            raise refuse("--isolation", problem, advice)
        emit(f"{problem}; {advice}", err=True)
    return None


def _validate_servers(plan: Plan) -> None:
    if plan.start and not plan.system.cluster:
        advice = (
            "add a subclass of tracekit.record.cluster.Cluster; "
            "tracekit explain real-systems has an example"
        )
        raise refuse("--start", "the file does not say how to start a server", advice)
    if plan.start and plan.endpoints:
        raise refuse("--start", "--start and --endpoints cannot be combined", "remove one of them")
    if not plan.start and not plan.endpoints:
        start = ", or start new ones with --start 3" if plan.system.cluster else ""
        raise refuse(
            "--endpoints",
            "no servers were given",
            f"name running servers with --endpoints HOST:PORT{start}",
        )


def _validate_faults(plan: Plan) -> None:
    if plan.load.fault_duration is not None and not (plan.load.fault_duration and plan.load.faults):
        advice = "use both, as in --faults pause --fault-duration 5s"
        raise refuse(
            "--fault-duration", "this needs --faults, and a time greater than zero", advice
        )
    for fault in plan.load.faults:
        if fault not in FAULTS:
            raise refuse("--faults", f"unknown fault {fault}", f"choose from {','.join(FAULTS)}")
        if fault != PAUSE_CLIENT and not plan.start:
            raise refuse(
                "--faults",
                "tracekit only injects faults into servers that it started",
                "use --start 3",
            )
        if fault in NETWORK_FAULTS and plan.start == 1:
            raise refuse("--faults", f"a {fault} needs at least two servers", "use --start 3")
