"""Runs `tracekit analyze` for its exit code and its JSON result."""

import json

import pytest

from tracekit.cli.main import main

READING = ("--line", "--from", "--order", "--repeats")
ABOUT_FILES = ("--join", "--separate", "--separate-tests", "--follow", "--horizon", "--baseline")
FLAGS = ("--join", "--separate", "--separate-tests", "--follow", "--complete", "--all", "--accept")


def run(arguments, capsys):
    with pytest.raises(SystemExit) as exit_of:
        main(["analyze", *map(str, arguments), "--format", "json"])
    return exit_of.value.code, json.loads(capsys.readouterr().out or "{}")


def split_arguments(arguments):
    """Returns those for `convert`, and those that choose the checks."""
    reading = []
    checking = ["--no-config"]  # Settings and baselines go by the names of files.
    words = iter(arguments)
    for word in words:
        if not word.startswith("--"):
            reading.append(word)
            continue
        option = [word] if word in FLAGS else [word, next(words)]
        if word in READING:
            reading += option
        elif word not in ABOUT_FILES:
            checking += option
    return reading, checking
