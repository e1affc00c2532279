"""tracekit record, with a command for each thing that it can record.

There is one for each module here, for each of `tracekit.record.systems`, and for ``file.py:NAME``.
"""

import importlib
import pkgutil

import click

from tracekit.base.usercode import names_file
from tracekit.cli.main import Commands
lazy from tracekit.cli.record._workload import command_for
lazy from tracekit.record.user import load

SYSTEMS = "tracekit.record.systems"


def _systems() -> list[str]:
    return [
        module.name for module in pkgutil.iter_modules(importlib.import_module(SYSTEMS).__path__)
    ]


class Recorders(Commands):
    """Imports a system only when it is asked for."""

    def list_commands(self, ctx: click.Context) -> list[str]:
        return sorted(
            [
                *_systems(),
                *(name for name in super().list_commands(ctx) if not name.startswith("_")),
            ]
        )

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        if cmd_name in _systems():
            return command_for(importlib.import_module(f"{SYSTEMS}.{cmd_name}").SYSTEM)
        return super().get_command(ctx, cmd_name)

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        if not names_file(args[0]):
            return super().resolve_command(ctx, args)
        completing = ctx.resilient_parsing  # pressing Tab must not run the file
        return args[0], None if completing else command_for(load(args[0])), args[1:]


@click.command(
    cls=Recorders,
    package=__name__,
    short_help="Record a run of a real system.",
    epilog="""\b
Examples:
  tracekit record etcd --start 3 --faults kill,partition --then analyze
  tracekit record redis --endpoints 127.0.0.1:6379 --workload queue
  tracekit record postgres --isolation repeatable-read --then analyze
  tracekit record client.py:Store --endpoints http://127.0.0.1:8080
  tracekit record system.py --start 3 --faults kill,pause --runs 10
  tracekit record demo redis""",
)
def command() -> None:
    """Record a run of a real system, either by running a workload against it or by receiving its
    spans.

    For a system that is not listed here, write a small client in Python and pass FILE.py[:NAME] as
    the command. See `tracekit explain real-systems`.
    """
