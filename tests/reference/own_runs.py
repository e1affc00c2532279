"""What the tests of users' own protocols share: the manual's ring, and ways to run and compare."""

import shlex
from pathlib import Path

import tracekit
from tests.support.commands import run_here
from tests.support.manual import BLOCK, ROOT

PAGE = (ROOT / "docs/learn/own-protocol.md").read_text("utf-8")
RING = next(body for _, title, body in BLOCK.findall(PAGE) if title == "ring.py")


def run(line):
    return run_here(shlex.split(line), Path.cwd())


def list_violated(trace):
    return {one.check for one in tracekit.analyze(trace).required if one.violations_total}


def list_rows(trace):
    return trace.to_pandas().to_csv()
