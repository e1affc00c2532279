"""Runs `tracekit analyze` for its exit code and its JSON result."""

import json

import pytest

from tracekit.cli.main import main


def run(arguments, capsys):
    with pytest.raises(SystemExit) as exit_of:
        main(["analyze", *map(str, arguments), "--format", "json"])
    return exit_of.value.code, json.loads(capsys.readouterr().out or "{}")
