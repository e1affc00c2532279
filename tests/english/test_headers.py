"""A quoted line that is too long loses its header, and keeps its message."""

import pytest

from tests.inputs.read.descriptions.support import command
from tracekit.english.headers import find_message, shorten_line
from tracekit.inputs.lines.files import as_quoted

MESSAGE = "pool 7 has 0 of 512 blocks left"
CONTEXT = " ".join(["tenant=acme"] * 20)


@pytest.mark.parametrize(
    "header",
    [
        "2026-05-04 09:00:38.000 4410 ERROR depot.storage [job=j-7 - u-2] ",
        "09:00:38,123 [myid:2] - WARN  [Sync[2]:Journal@48] - ",
        "E0504 09:00:38.123456 325 storage/pool.go:803] ",
        "W storage/pool.go:3299 [n3,s3] ",
        "May  4 09:00:38 oak depot[4410]: ",
        "DEBUG ThreadId(07) depot::pool: ",
        "depot-1  | [2026-05-04 09:00:38,123: INFO/Worker-1] ",
    ],
)
def test_a_long_line_loses_its_header(header):
    assert shorten_line(header + MESSAGE, len(MESSAGE) + 2) == f"… {MESSAGE}"
    assert shorten_line(header + MESSAGE, len(header + MESSAGE)) == header + MESSAGE


def test_a_record_loses_the_keys_before_its_message():
    line = f'time=1 level=error {CONTEXT} msg="{MESSAGE}"'
    assert shorten_line(line, 60) == f'… msg="{MESSAGE}"'


def test_the_end_of_the_header_stays_if_there_is_room():
    assert shorten_line(f"09:00:38 ERROR [job=j-7] {MESSAGE}", 45) == f"… [job=j-7] {MESSAGE}"


@pytest.mark.parametrize(
    "line",
    [
        "3 of 5 nodes are down",
        "10.0.0.1:80 refused the connection",
        "java.net.ConnectException: refused",
        "expected [1, 2] but read [1]",
        "[ERROR] ",
        "",
    ],
)
def test_the_start_of_a_message_is_not_a_header(line):
    assert find_message(line) == 0


@pytest.mark.parametrize("word", ["1.2.3.4.5.6.7.8.9.0.1.2 ", "1" * 90 + " ", "a.b" * 30 + " "])
def test_a_line_of_many_names_is_searched_without_endless_backtracking(word):
    assert find_message(word * 60) == 0


def test_a_header_takes_no_room_from_the_message_of_a_finding():
    assert as_quoted(f"ERROR [{CONTEXT}] [{CONTEXT[:150]}] {MESSAGE}").endswith(MESSAGE)


@pytest.mark.slow
def test_a_summary_keeps_the_message(tmp_path):
    message = f"cannot allocate for the nightly import of all old invoices because {MESSAGE}"
    lines = [f"2026-05-04 09:00:0{n} INFO fine {n}" for n in range(9)]
    lines.append(f"2026-05-04 09:00:38 ERROR [{CONTEXT}] [{CONTEXT[:180]}] {message}")
    (tmp_path / "a.log").write_text("\n".join([*lines, ""]))
    assert message in command("analyze", str(tmp_path / "a.log"))[1]


@pytest.mark.slow
def test_an_unmatched_line_keeps_its_message(tmp_path):
    log = f"09:00:01 n1 leads term 1\n09:00:02 INFO [{CONTEXT}] n2 leads nothing today\n"
    (tmp_path / "a.log").write_text(log)
    line = "{process} leads term {term} => leader"
    _, output = command("analyze", str(tmp_path / "a.log"), "--line", line, "-v")
    assert "a.log:2 … n2 leads nothing today" in output
