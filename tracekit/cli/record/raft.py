"""tracekit record raft"""

from importlib.resources import files

import click

from tracekit.cli.output import emit


@click.command(
    short_help="Print a Go file that makes your Raft lab report its state.",
    epilog="""\b
Examples:
  tracekit record raft > tracekit.go""",
)
def command() -> None:
    """Print a Go file that makes your Raft lab report its state.

    Save it beside raft.go, and follow the four steps at its top. Then pipe the output of go test
    into `tracekit analyze -`. See `tracekit explain raft-lab`.
    """
    emit(files("tracekit.record").joinpath("raft.go").read_text("utf-8").rstrip())
