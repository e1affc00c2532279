"""Whatever the logs hold, the summary is true, fits a screen, and ignores how they are stored."""

import gzip
import random
import re
from pathlib import Path

import numpy as np
import pytest

from tests.analysis.summary.support import stamp, summarize, write
from tracekit.analysis.summary import digest
from tracekit.analysis.summary.layout import lay_out
from tracekit.analysis.summary.model import Part
from tracekit.analysis.summary.unread import summarize_files
from tracekit.inputs.open import pieces

MESSAGES = [
    "INFO weighs parcel {}",
    "DEBUG still waiting for belt {}",
    "WARN belt {} is slow",
    "ERROR cannot reach depot {}",
    "ERROR scale {} broke\nshop.ScaleException: tilted\n\tat shop.Scale.weigh(Scale.java:3)",
    "FATAL the roof of hall {} is gone, " + "and so is much else, " * 30 + "because of the wind",
]
ODD_LINES = [
    "panic: boom", "panic: test timed out after 1s", "goroutine 1 [chan send]:", "\t/a/b.go:1 +0x1",
    "Traceback (most recent call last):", "KeyError: 1", "Caused by:", "--- FAIL: TestA (1s)",
    "    a.go:1: why", "PASS", "FAIL\tkv\t1.0s", "exit status 1", "^C", " ", "}", "{\"msg\":1}",
    "9999-99-99 99:99:99 x", "01.01.1901 00:00:00 old", "23:59:59 a", "\x07\u202e<b>", "x" * 3000,
    "thread 'a' panicked at a.rs:1:1:", "2031-05-06T09:00:00Z received signal", "ERROR 节点",
]  # fmt: skip


def draw_logs(seed):
    draw = random.Random(seed)
    logs = []
    for _ in range(draw.randint(1, 3)):
        messages = draw.choices(MESSAGES, [30, 10, 3, 3, 3, 1], k=draw.randint(20, 200))
        logs.append(stamp([one.format(draw.randrange(99)) for one in messages], draw.randrange(60)))
    return logs


def time_of(line):
    return int(np.datetime64(line[:19], "ns").astype(np.int64))


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("seed", range(20))
def test_each_count_time_and_place_is_what_a_search_of_the_files_finds(seed):
    logs = draw_logs(seed)
    summary = summarize(*logs)
    files = {name: Path(name).read_text().splitlines() for name in summary.files}
    assert summary.lines == sum(map(len, files.values()))
    for part, citations in summary.parts.items():
        for one in citations:
            name, number = one.source.split(":")
            assert files[name][int(number) - 1].endswith(one.text)
            pattern = re.sub(r"\d+", r"\\d+", one.text)
            alike = [time_of(line) for log in logs for line in log if re.search(pattern, line)]
            if part is not Part.LAST:
                assert (one.count, one.first_ns, one.last_ns) == (
                    len(alike),
                    min(alike),
                    max(alike),
                )
    assert {log for one in summary.parts[Part.LAST] for log in (one.log, *one.others)} == set(files)


@pytest.mark.sweep(slow=3)
@pytest.mark.parametrize("seed", range(8))
def test_the_size_of_the_pieces_does_not_matter(seed, monkeypatch):
    logs = draw_logs(seed)
    whole = summarize(*logs)
    monkeypatch.setattr(pieces, "PIECE", 400)
    assert summarize(*logs) == whole


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    "store",
    [
        lambda text: text.replace("\n", "\r\n").encode(),
        lambda text: text.encode("utf-16"),
        lambda text: gzip.compress(text.encode()),
        lambda text: text.replace("ERROR", "\x1b[31mERROR\x1b[0m").encode(),
        lambda text: re.sub(r"(?m)^(?=.)", "shop-1  | ", text).encode(),
        lambda text: ("\x1b[1m" * 20 + text).encode(),
    ],
    ids=["crlf", "utf-16", "gzip", "colors", "compose", "colored-banner"],
)
def test_the_way_a_log_is_stored_does_not_matter(store):
    (path,) = write(draw_logs(1)[0])
    plain = summarize_files([path])
    path.write_bytes(store(path.read_text()))
    assert summarize_files([path]) == plain


@pytest.mark.sweep(quick=2, slow=25)
@pytest.mark.parametrize("seed", range(150))
def test_any_lines_give_printable_text_that_fits(seed):
    draw = random.Random(seed)
    logs = [draw.choices(ODD_LINES, k=draw.choice([0, 1, 2, 9, 60])) for _ in range(seed % 3 + 1)]
    rows = lay_out(summarize(*logs), 100, 20)
    assert len(rows) <= 20
    assert all(row.isprintable() and len(row) <= 100 for row in rows)


@pytest.mark.slow
def test_an_early_error_outlasts_more_shapes_than_are_kept(monkeypatch):
    monkeypatch.setattr(pieces, "PIECE", 8000)
    monkeypatch.setattr(digest, "MAX_GROUPS", 5)
    draw = random.Random(1)
    chatter = ["INFO " + "".join(draw.choices("ghijklmn", k=9)) for _ in range(1500)]
    (error,) = summarize(stamp(["ERROR disk is full", *chatter])).parts[Part.ERRORS]
    assert error.source == "n1.log:1"
