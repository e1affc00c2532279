"""Reading a file through rotations, also those that happen while nothing reads it."""

import os
import shutil

import pytest

from tests.analysis.follow.files import Reader, rotate
from tests.analysis.follow.logs import append
from tracekit.analysis.follow.sources import Feed


@pytest.fixture(params=["running", "restarted"])
def read(request, tmp_path):
    reader = Reader(tmp_path / "n1.log", request.param == "restarted")
    yield reader
    reader.tail.close()


def test_a_file_is_waited_for(read):
    assert read() == b"" and not read.tail.exists
    append(read.path, b"one\ntw")
    assert read() == b"one\ntw" and read.tail.exists
    append(read.path, b"o\n")
    assert (read(), read(), read.lost) == (b"o\n", b"", [])


def test_the_writer_finishes_the_old_file_after_it_was_renamed(read):
    append(read.path, b"one\n")
    assert read() == b"one\n"
    old = rotate(read.path)
    read.path.touch()
    assert read() == b""
    append(old, b"two\n")
    append(read.path, b"three\n")
    assert (read(), read.lost) == (b"two\nthree\n", [])


@pytest.mark.parametrize("compress", [False, True])
def test_several_rotations_between_two_readings_lose_no_lines(read, compress):
    append(read.path, b"zero\n")
    os.utime(rotate(read.path), (0, 0))
    append(read.path, b"one\n")
    assert read() == b"one\n"
    for text in (b"two\n", b"three\n", b"four\n"):
        append(read.path, text)
        rotate(read.path, compress)
    append(read.path, b"five\n")
    assert (read(), read.lost) == (b"two\nthree\nfour\nfive\n", [])


@pytest.mark.parametrize(
    "later", [b"3\n", b"three is longer than all before\n", b"\0" * 8 + b"three\n"]
)
@pytest.mark.parametrize("has_copy", [False, True])
def test_a_truncated_file_may_have_lost_lines(read, has_copy, later):
    append(read.path, b"one\n")
    assert read() == b"one\n"
    append(read.path, b"two\n")
    if has_copy:
        shutil.copy(read.path, f"{read.path}.1")
    read.path.write_bytes(later)
    assert read() == (b"two\n" if has_copy else b"") + later.lstrip(b"\0")
    assert len(read.lost) == 1


def test_lines_that_reach_the_old_file_too_late_are_reported(tmp_path):
    read = Reader(tmp_path / "n1.log", restarts=False)
    append(read.path, b"one\n")
    read()
    old = rotate(read.path)
    append(read.path, b"two\n")
    assert (read(), read.lost) == (b"two\n", [])
    append(old, b"late\n")
    assert read() == b"" and "still being written" in read.lost[0]
    read.tail.close()


def test_a_feed_ends_only_after_its_last_bytes():
    feed = Feed()
    feed.write(b"abcd")
    feed.close()
    first = feed.read(3)
    second = feed.read(3)
    assert (first.data, first.has_more, first.is_closed) == (b"abc", True, False)
    assert (second.data, second.has_more, second.is_closed) == (b"d", False, True)
