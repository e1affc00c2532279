"""The command that runs transactions, the same for every database."""

from functools import partial
from typing import Any

import click

from tracekit.cli.output import emit
from tracekit.cli.record._console import refuse
from tracekit.cli.record._workload import common_options, option
from tracekit.record.clients import require
from tracekit.record.databases.levels import LEVELS, claims, identify, known_to_lose_updates
from tracekit.record.transactions import WORKLOADS
lazy from tracekit.cli.record._runs import Runs
lazy from tracekit.record.databases.sql import Database
lazy from tracekit.record.trial import Load
lazy from tracekit.trace.run import Run


def command_for(dialect: str, summary: str) -> click.Command:
    """Builds the command. dialect: the database to create if no URL is given.

    If it is empty, a URL is required.
    """
    if dialect:
        where = ". Default: a temporary database."
    else:
        where = ", such as DIALECT+DRIVER://USER@HOST/NAME."
    levels = LEVELS[:1] if dialect == "sqlite" else LEVELS
    crashes = option(
        "--faults",
        click.Choice(["kill"]),
        None,
        "Kill and restart the temporary server while recording.",
    )
    options = [
        click.Option(
            ["--url"],
            metavar="URL",
            required=not dialect,
            help=f"Use the existing database at this SQLAlchemy URL{where}",
        ),
        option(
            "--isolation",
            click.Choice(levels),
            levels[0],
            "Request this isolation level, and check the history against it.",
        ),
        *([crashes] if dialect == "postgresql" else []),
        *common_options(list(WORKLOADS)),
    ]
    return click.Command(None, callback=partial(_run, dialect), params=options, help=summary)


def _run(dialect: str, url: str | None, isolation: str, workload: str, **given: Any) -> int:
    require("sqlalchemy")
    from tracekit.record.databases.recording import record
    from tracekit.record.databases.sql import parse

    fault = given.pop("faults", None)
    faults = [fault] if fault else []
    if url is not None:
        parsed = parse(url)
        dialect = parsed.get_backend_name()
        if faults:
            raise refuse(
                "--faults",
                "tracekit only injects faults into servers that it started",
                "remove --url",
            )
        if dialect == "sqlite" and parsed.database in (None, "", ":memory:"):
            raise refuse(
                "--url",
                "clients cannot share an in-memory database",
                "name a file: sqlite:///test.db",
            )

    runs = Runs.take_from(given)
    load = Load(WORKLOADS[workload], faults=faults, **given)
    variables = Database(url, isolation).variables() if url else {}
    system = identify(dialect, variables)
    run = Run(
        system=system,
        n=None if url else 1,
        claims=claims(system, isolation, load.workload.model, variables),
    )
    if server := known_to_lose_updates(system, isolation, variables):
        emit(f"{server} is known to lose updates at repeatable read, so expect a violation.")
    if not run.claims:
        emit(
            f"{isolation} guarantees nothing about the total. "
            "To check it anyway, analyze with --expect linearizable"
        )
    return runs.carry_out(partial(record, dialect, url, isolation, load), run, load)
