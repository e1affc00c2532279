"""Sends small files the way of large ones, through the command line."""

import json
from functools import partial

import pytest

from tracekit.analysis import analyst
from tracekit.analysis.parts import large_input
from tracekit.analysis.parts.estimate import FileBytes
from tracekit.analysis.parts.schedule import Sizes
from tracekit.cli.main import main


def force_parts(monkeypatch, rows, text_bytes=None):
    """No file fits in memory.

    Tables are read this many rows at a time, and parts have about as many.
    """
    monkeypatch.setattr(analyst, "file_bytes", lambda file, room: FileBytes(room, 1))
    monkeypatch.setattr(large_input.LargeInput, "_is_small", lambda self, sample: False)
    monkeypatch.setattr(large_input.LargeInput, "_chunk_rows", lambda self, row_bytes: rows)
    monkeypatch.setattr(large_input, "CHUNK_BYTES", text_bytes or 100 * rows)
    monkeypatch.setattr(large_input, "Sizes", partial(Sizes, part=rows))


def analyze(capsys, *arguments):
    """Returns the exit code, the result of each run, and standard error."""
    with pytest.raises(SystemExit) as ended:
        main(["analyze", *map(str, arguments), "--format", "json"])
    out, err = capsys.readouterr()
    result = json.loads(out or '{"runs": []}')
    return ended.value.code, result.get("runs", [result]), err


def verdicts(run):
    return {
        c["check"]: c["verdict"]
        for c in run["checks"]
        if c["required"] and c["verdict"] != "not-applicable"
    }


def findings(run):
    required = [check for check in run["checks"] if check["required"]]
    return (
        run["verdict"],
        run["trace"]["events"],
        [(c["check"], c["examined"], c["violations"]) for c in required],
    )
