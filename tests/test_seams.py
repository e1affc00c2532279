"""Where the parts meet: folders in Python and SQL, findings in every form, and requests that must
not be ignored.
"""

import re
from pathlib import Path

import pytest

import tracekit
from tests.explain.queries.support import printed
from tests.support.histories import STALE
from tests.support.manual import ROOT
from tracekit import CheckFailed, Recorder, TracekitError, assert_holds


def ping(folder: Path, sender: str = "a", receiver: str = "b") -> Path:
    with (
        Recorder(folder / f"{sender}.jsonl", sender) as one,
        Recorder(folder / f"{receiver}.jsonl", receiver) as other,
    ):
        other.receive(one.send("ping", to=receiver), "ping")
    return folder


@pytest.mark.slow
def test_a_folder_or_glob_holds_the_logs_of_one_run(tmp_path: Path) -> None:
    (ping(tmp_path) / "README.md").write_text("no log")
    for source in (tmp_path, tmp_path / "*.jsonl", [tmp_path / "a*", tmp_path / "b*"]):
        assert assert_holds(source, ["clock.*", "channel.delivery"]).trace.events == 2
    assert printed(
        "sql", str(tmp_path), "select send, receive from messages", "--format=csv"
    ).endswith("a:0,b:0\n")
    with pytest.raises(TracekitError, match="2 runs"):
        tracekit.analyze(ping(tmp_path, "c", "d"))
    with pytest.raises(TracekitError, match="TK343"):
        tracekit.analyze(tmp_path / "*.edn")


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    "model", ["consistency.linearizable", "isolation.serializable", "session.monotonic-reads"]
)
def test_correct_clocks_do_not_pass_for_an_expected_model(model: str, tmp_path: Path) -> None:
    expect = model.partition(".")[2]
    result = tracekit.analyze(ping(tmp_path), expect=expect)
    assert result["clock.vector"] and result[model].verdict == result.verdict == "unknown"
    with pytest.raises(CheckFailed, match="no operations"):
        assert_holds(tmp_path, expect=expect)


@pytest.mark.slow
def test_the_reasons_of_a_cycle_are_reported_everywhere(tmp_path: Path) -> None:
    skew = [
        (c, "txn", None, [("r", read, None), ("w", written, 1)], 0, 1)
        for c, read, written in ("axy", "byx")
    ]
    result = tracekit.analyze(skew, expect="serializable")
    result.write_html(tmp_path / "report.html")
    without_scripts = re.sub(
        r"(?s)<script.*?</script>", "", (tmp_path / "report.html").read_text("utf-8")
    )
    reasons = tracekit.sql(result, "from violations")["reasons"][0]
    assert len(reasons) == 2
    for text in (str(result), result._repr_html_(), without_scripts):
        assert all(reason in text for reason in reasons)


def test_sql_runs_monitors() -> None:
    monitor = f"--monitor={ROOT / 'docs/examples/monitors/one_leader.py'}"
    assert "both led term 4" in printed(
        "sql", "raft-two-leaders-in-term", "from violations", "--check=monitor", monitor
    )


def test_a_result_is_not_checked_anew() -> None:
    result = tracekit.analyze(STALE, checks="session.monotonic-reads")
    with pytest.raises(TracekitError, match="no keywords"):
        tracekit.sql(result, "from violations", expect="linearizable")
    with pytest.raises(TracekitError, match="no keywords"):
        tracekit.show(result, expect="linearizable")
    with pytest.raises(TracekitError, match="not a recorded run"):
        tracekit.assert_linearizable(result)
