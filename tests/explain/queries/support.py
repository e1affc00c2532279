"""Runs the command line in this process."""

from click.testing import CliRunner

from tracekit.cli.main import tracekit_command


def printed(*arguments: str) -> str:
    return CliRunner().invoke(tracekit_command, arguments, catch_exceptions=False).output
