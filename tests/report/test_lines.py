"""The original lines that a report holds: their order, their links to events, their size, and what
stays private.
"""

import json
import re
import subprocess
import sys
from importlib import resources
from pathlib import Path
from typing import Any

import jsonschema
import pytest

import tracekit
from tests.report.logs import calls, report, stamp, write
from tests.report.page_data import inflate, unpack

SECRET = "hunter2-Zq8"
LEADS = "{process} leads term {term} => leader"


def data_of(page: Path) -> Any:
    return json.loads(re.findall(r'id="data"[^>]*>(.*?)</script>', page.read_text("utf-8"))[0])


def lines_of(page: Path, run: int = 0) -> Any:
    return data_of(page)["runs"][run]["lines"]


def texts(lines: Any) -> list[str]:
    return b"".join(map(inflate, lines["texts"])).decode().splitlines()


def sources(lines: Any) -> list[str]:
    pairs = zip(unpack(lines["file"]), unpack(lines["number"]), strict=True)
    return [f"{lines['files'][file]}:{number}" for file, number in pairs]


def has_secret(page: Path) -> bool:
    text = page.read_text("utf-8")
    return SECRET in text or any(
        SECRET.encode() in inflate(blob) for blob in re.findall(r"H4sI[\w+/=]+", text)
    )


@pytest.mark.slow
@pytest.mark.parametrize("date", ["2026-03-01 ", "Mar  1 ", ""])
def test_other_lines_are_placed_by_their_time_or_next_to_their_neighbors(
    tmp_path: Path, date: str
) -> None:
    api = calls(3)
    write(tmp_path / "logs/api.log", ["starting", *api[:3], "  at Pool.take", *api[3:]])
    disk = [
        f"{date}10:00:00.120 disk is slow",
        "  very slow",
        "",
        f"{date}10:00:00.260 truncating log",
    ]
    write(tmp_path / "logs/disk.log", disk)
    page = report(tmp_path, tmp_path / "logs/api.log", tmp_path / "logs", "--report-lines", "all")
    lines = lines_of(page)
    assert texts(lines) == [
        "starting",
        api[0],
        *disk[:2],
        *api[1:3],
        "  at Pool.take",
        api[3],
        disk[3],
        *api[4:],
    ]
    assert sources(lines)[7:9] == ["api.log:6", "disk.log:4"]
    assert unpack(lines["used"]) == [0, 1, 0, 0, 1, 1, 0, 1, 0, 1, 1]
    assert unpack(lines["owners"]) == [1, 1, 4, 4, 5, 5, 7, 7, 9, 9, 10, 10]
    schema = resources.files("tracekit.report.html").joinpath("page.schema.json").read_text("utf-8")
    jsonschema.validate(data_of(page), json.loads(schema))


@pytest.mark.slow
def test_one_late_date_does_not_delay_the_lines_below_it(tmp_path: Path) -> None:
    write(tmp_path / "logs/api.log", calls(3))
    write(
        tmp_path / "logs/tls.log",
        [f"{stamp(110)} renewed", "  until 2027-01-01 00:00:00", f"{stamp(160)} idle"],
    )
    lines = lines_of(
        report(tmp_path, tmp_path / "logs/api.log", tmp_path / "logs", "--report-lines", "all")
    )
    assert sources(lines)[:5] == ["api.log:1", "tls.log:1", "tls.log:2", "api.log:2", "tls.log:3"]


@pytest.mark.slow
def test_a_log_on_another_clock_comes_last_and_other_files_are_not_listed(tmp_path: Path) -> None:
    write(tmp_path / "logs/api.log", calls(3))
    write(tmp_path / "logs/disk.log", ["2026-03-01 05:00:00 disk is slow"])
    write(tmp_path / "logs/settings.txt", [f"password: {SECRET}"])
    page = report(tmp_path, tmp_path / "logs/api.log", tmp_path / "logs", "--report-lines", "all")
    assert sources(lines_of(page))[-1] == "disk.log:1"
    assert lines_of(page)["notes"] == [
        "disk.log has no times that fit the run, so its lines come last."
    ]
    assert not has_secret(page)


@pytest.mark.slow
@pytest.mark.parametrize("reader", ["drafted", "described", "ignored", "skipped"])
def test_a_secret_in_an_unused_line_needs_the_option(tmp_path: Path, reader: str) -> None:
    private = f"{stamp(120)} DEBUG connecting with password {SECRET}"
    arguments: list[str | Path] = [tmp_path / "logs/api.log", tmp_path / "logs"]
    if reader == "ignored":
        arguments += ["--line", "password {word} => ignore"]
    if reader in ("described", "ignored"):
        write(
            tmp_path / "logs/api.log",
            [f"{stamp(1)} n1 leads term 1", private, f"{stamp(200)} n2 leads term 1"],
        )
        arguments += ["--line", LEADS]
    elif reader == "drafted":
        write(tmp_path / "logs/api.log", [private, *calls(5, stale=3)])
    else:
        write(tmp_path / "logs/api.log", calls(5, stale=3))
        write(tmp_path / "logs/pool.log", [private])
    page = report(tmp_path, *arguments)
    assert not has_secret(page)
    assert lines_of(page)["withheld"] == 1
    page = report(tmp_path, *arguments, "--report-lines", "all")
    assert has_secret(page)
    assert private in texts(lines_of(page))


@pytest.mark.slow
@pytest.mark.parametrize("text", ["authorizing cart:1 with", "restarted with"])
def test_one_known_word_does_not_put_a_servers_line_into_the_report(
    tmp_path: Path, text: str
) -> None:
    applied = f"{stamp(101)} INFO [replica-1] applied key=cart:1 value=1"
    write(
        tmp_path / "logs/replica-1.log", [applied, f"{stamp(120)} INFO [replica-1] {text} {SECRET}"]
    )
    page = report(tmp_path, write(tmp_path / "logs/api.log", calls(5)), tmp_path / "logs")
    assert applied in texts(lines_of(page))
    assert not has_secret(page)


@pytest.mark.slow
def test_the_api_chooses_lines_too(tmp_path: Path) -> None:
    result = tracekit.analyze(write(tmp_path / "api.log", calls(3)))
    result.write_html(tmp_path / "report.html", lines="none")
    assert lines_of(tmp_path / "report.html") is None
    with pytest.raises(tracekit.TracekitError, match="'some' is not a choice of lines"):
        result.write_html(tmp_path / "report.html", lines="some")


def test_only_given_files_are_opened(tmp_path: Path) -> None:
    private = write(tmp_path / "private.log", [SECRET])
    event = {"process": "n1", "kind": "internal", "lamport": 1, "source": str(private), "line": 1}
    page = report(
        tmp_path, write(tmp_path / "run.jsonl", [json.dumps(event)]), "--report-lines", "all"
    )
    assert lines_of(page) is None
    assert not has_secret(page)


def test_parquet_has_no_lines(tmp_path: Path) -> None:
    assert lines_of(report(tmp_path, "history-stale-read")) is None


@pytest.mark.slow
def test_rotated_and_compressed_files_keep_their_own_line_numbers(tmp_path: Path) -> None:
    api = calls(6)
    write(tmp_path / "logs/api.log.1.gz", api[:6])
    write(tmp_path / "logs/api.log", api[6:])
    lines = lines_of(report(tmp_path, tmp_path / "logs", "--from", "infer"))
    assert texts(lines) == api
    assert sources(lines)[5:7] == ["api.log.1.gz:6", "api.log:1"]


@pytest.mark.slow
def test_wrapped_lines_are_shown_as_written(tmp_path: Path) -> None:
    wrapped = [f"api-1  | {line}" for line in calls(3)]
    assert texts(lines_of(report(tmp_path, write(tmp_path / "compose.log", wrapped)))) == wrapped


@pytest.mark.slow
def test_piped_lines_are_kept(tmp_path: Path) -> None:
    command = [
        sys.executable,
        "-m",
        "tracekit",
        "analyze",
        "-",
        "--report",
        str(tmp_path / "report.html"),
    ]
    subprocess.run(
        command, input="\n".join([*calls(3), ""]), text=True, capture_output=True, check=False
    )
    assert texts(lines_of(tmp_path / "report.html")) == calls(3)


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("name", "written"),
    [
        ("run.csv", ["process,kind,lamport", "n1,internal,1", "n1,internal,2"]),
        ("run.jsonl", ['{"process": "n1", "kind": "internal", "lamport": 1}']),
        (
            "run.edn",
            [
                "{:process 0, :type :invoke,",
                " :f :write, :value 1}",
                "{:process 0, :type :ok, :f :write}",
            ],
        ),
    ],
)
def test_headers_and_records_of_several_lines_count_as_used(
    tmp_path: Path, name: str, written: list[str]
) -> None:
    lines = lines_of(report(tmp_path, write(tmp_path / name, written)))
    assert texts(lines) == written
    assert all(unpack(lines["used"]))


@pytest.mark.slow
def test_each_run_of_a_file_has_its_own_lines(tmp_path: Path) -> None:
    log = [
        "=== RUN   TestA",
        "n1 leads term 1",
        "n2 leads term 2",
        "=== RUN   TestB",
        "n3 leads term 1",
    ]
    page = report(
        tmp_path, write(tmp_path / "test.log", log), "--line", LEADS, "--line", "=== RUN => new-run"
    )
    assert texts(lines_of(page, 0)) == log[1:3]
    assert texts(lines_of(page, 1)) == log[4:]


@pytest.mark.slow
def test_files_of_one_name_are_told_apart_or_left_unlinked(tmp_path: Path) -> None:
    logs = {f"n{k}": [f"{stamp(k)} n{k} leads term {k}"] for k in (1, 2)}
    paths = [write(tmp_path / node / "raft.log", log) for node, log in logs.items()]
    lines = lines_of(report(tmp_path, *paths, "--join", "--line", LEADS))
    assert sources(lines) == ["n1/raft.log:1", "n2/raft.log:1"]
    assert unpack(lines["owners"]) == [0, 1]

    paths = [write(tmp_path / node / "logs/raft.log", log) for node, log in logs.items()]
    lines = lines_of(report(tmp_path, *paths, "--join", "--line", LEADS, "--report-lines", "all"))
    assert sources(lines) == ["n1/logs/raft.log:1", "n2/logs/raft.log:1"]
    assert lines["owners"]["count"] == 0
    assert "too alike" in lines["notes"][0]


@pytest.mark.slow
@pytest.mark.parametrize("change", ["grown", "rewritten", "removed"])
def test_a_file_that_changed_is_not_quoted_unless_it_only_grew(tmp_path: Path, change: str) -> None:
    log = write(tmp_path / "api.log", calls(3))
    result = tracekit.analyze(log)
    log.unlink()
    if change != "removed":
        write(log, [*calls(3), SECRET] if change == "grown" else [SECRET, *calls(3)])
    result.write_html(tmp_path / "report.html")
    lines = lines_of(tmp_path / "report.html")
    if change == "grown":
        assert texts(lines) == calls(3)
    else:
        assert texts(lines) == []
        assert lines["notes"] == [
            "api.log was changed or removed after it was read, so its lines are left out."
        ]


@pytest.mark.slow
def test_lines_near_a_finding_are_kept_first(tmp_path: Path) -> None:
    api = calls(1000, stale=700)
    lines = lines_of(report(tmp_path, write(tmp_path / "api.log", api), "--report-size", "0.1"))
    assert len(json.dumps(lines)) <= 10_000
    assert lines["total"] == 2000
    assert set(api[1370:1430]) < set(texts(lines))
    assert texts(lines) == [api[place] for place in unpack(lines["place"])]


@pytest.mark.slow
def test_a_line_that_gave_an_empty_event_was_not_understood(tmp_path: Path) -> None:
    log = Path(__file__).parents[1] / "cases/thread-number-taken-for-the-lock/app.log"
    lines = lines_of(report(tmp_path, log, "--from", "infer"))
    assert unpack(lines["number"]) == [2, 3, 4, 5, 6, 7]
    assert lines["withheld"] == 1
