"""Runs `tracekit analyze --follow` in a process of its own."""

import json
import os
import subprocess
import sys
import threading
from contextlib import contextmanager

import jsonschema
import pytest

from tests.record.support import ROOT

SCHEMA = json.loads((ROOT / "tracekit/result.schema.json").read_text())
PATIENCE_S = 120


class Following:
    """A running command. Its two outputs come through one pipe."""

    def __init__(self, process):
        self.process = process
        self.text = ""

    def until(self, words):
        for text in self.process.stdout:
            self.text += text
            if words in text:
                return
        pytest.fail(f"it ended without {words!r}:\n{self.text}")

    def end(self, number=None):
        if number:
            self.process.send_signal(number)
        self.text += self.process.stdout.read()
        return self.process.wait()

    @property
    def objects(self):
        objects = [json.loads(text) for text in self.text.splitlines() if text.startswith("{")]
        for one in objects:
            jsonschema.validate(one, SCHEMA)
        return objects

    @property
    def culprits(self):
        return [
            one["violation"]["events"][-1]["event"] for one in self.objects if "violation" in one
        ]


@contextmanager
def following(*arguments):
    command = [sys.executable, "-m", "tracekit", "analyze", "--follow", *map(str, arguments)]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
    with subprocess.Popen(
        command, text=True, env={**os.environ, "PYTHONPATH": str(ROOT)}, **pipes
    ) as process:
        watchdog = threading.Timer(PATIENCE_S, process.kill)  # so that a failure shows the output
        watchdog.start()
        try:
            yield Following(process)
        finally:
            watchdog.cancel()
            process.kill()
