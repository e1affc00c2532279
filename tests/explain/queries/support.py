"""Runs the command line in this process."""

from __future__ import annotations

from click.testing import CliRunner

from tracekit.cli.main import tracekit_command


def printed(*arguments: str) -> str:
    return CliRunner().invoke(tracekit_command, arguments, catch_exceptions=False).output
