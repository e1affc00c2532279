"""A server's log means the same without the lines that `KeptLines` leaves out."""

import gzip
import json
import random
import re
from pathlib import Path

import pytest

from tests.analysis.parts.forcing import analyze, force_parts
from tests.inputs.chunked.support import events
from tests.inputs.consul import consul
from tests.inputs.read.mappings.library.system_logs import REAL, real
from tracekit.inputs.chunked import kept_lines
from tracekit.inputs.chunked.kept_lines import KeptLines, read_sifted
from tracekit.inputs.recognize.choice import parse_choices
from tracekit.inputs.whole.one_file import read_file, read_traces
from tracekit.trace.provenance.guesses import guesses_among

MAPPED = sorted(
    folder.name for folder in REAL.iterdir() if folder.name not in ("etcd", "zookeeper")
)


@pytest.fixture(autouse=True)
def _sift_small_logs(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(kept_lines, "MIN_SIFTED", 1)


def meaning(trace):
    guesses = [guess.to_json() for guess in guesses_among(trace.inferred)]
    return events([trace]), trace.accounts, dict(trace.set_aside.counts), trace.inferred, guesses


def arrangements(logs):
    yield logs[0]
    yield "".join(logs)
    yield "".join(f"node {number}:\n{log}" for number, log in enumerate(logs))
    yield "".join(f"Here is the next one:\n```\n{log}```\n" for log in logs).rstrip()
    yield "".join(reversed(logs[0].splitlines(keepends=True)))
    yield "".join(sorted("".join(logs).splitlines(keepends=True)))
    yield "".join(logs).replace("\n", "\r\n")


def assert_same(text, formats, size):
    Path("n1.log").write_bytes(text.encode())
    (whole,) = read_traces("n1.log", formats)
    (sifted,) = read_sifted(Path("n1.log"), parse_choices(formats), size)
    assert meaning(sifted) == meaning(whole)


@pytest.mark.sweep(slow=2)
@pytest.mark.parametrize("name", MAPPED)
def test_real_logs_in_any_arrangement(name):
    reader = read_traces(REAL / name / "n1.log")[0].accounts[0].reader
    for text in arrangements(real(name)):
        assert_same(text, [reader], 700)


@pytest.mark.slow
@pytest.mark.parametrize("nodes", [(1, 2), (0, 0)])
def test_busy_logs_in_any_arrangement(nodes):
    draw = random.Random(1)
    for text in arrangements(
        [consul(nodes[0], {3: 2, 9: 3}, draw), consul(nodes[1], {20: 4}, draw)]
    ):
        assert_same(text, [], 100_000)


def test_few_lines_are_kept_and_they_give_the_same_events():
    text = consul(1, {3: 2, 25: 3}, random.Random(2)).encode()
    lines = KeptLines(Path("n1.log"), [])
    for start in range(0, len(text), 50_000):
        lines.add(text[start : start + 50_000])
        lines = KeptLines.restored(Path("n1.log"), [], json.loads(json.dumps(lines.checkpoint())))
    Path("n1.log").write_bytes(text)
    assert meaning(lines.read()[0]) == meaning(read_traces("n1.log")[0])
    assert len(lines.text) < len(text) / 8


@pytest.mark.slow
def test_large_logs_that_are_rotated_and_compressed(capsys, monkeypatch):
    draw = random.Random(3)
    first = consul(1, {3: 2, 25: 3}, draw).splitlines(keepends=True)
    second = consul(2, {26: 3}, draw)
    Path("n1.log.1.gz").write_bytes(gzip.compress("".join(first[:1500]).encode()))
    Path("n1.log").write_text("".join(first[1500:]))
    Path("n2.log").write_text(second)
    arguments = ("n1.log.1.gz", "n1.log", "n2.log")
    sizes = []
    code, (whole,), _ = analyze(capsys, *arguments)
    force_parts(monkeypatch, 1000)
    monkeypatch.setattr(
        kept_lines,
        "read_file",
        lambda *a: sizes.append(len(a[0].read_bytes())) or read_file(*a),
    )
    again, (sifted,), _ = analyze(capsys, *arguments)
    assert code == again == 1 and 0 < max(sizes) < len(second) / 8
    assert re.sub(r'"seconds": [^,}]+', "", json.dumps(sifted["checks"])) == re.sub(
        r'"seconds": [^,}]+', "", json.dumps(whole["checks"])
    )
