"""tracekit show: the whole, one event's surroundings, a possible state, the page."""

from pathlib import Path
from queue import Queue
from urllib.request import ProxyHandler, build_opener

import pytest
from click.testing import CliRunner

from tests.cli.conftest import Run
from tracekit.cli.main import tracekit_command
from tracekit.execution import Execution
from tracekit.order.global_states.selection import events_where
from tracekit.report.html.server import ReportServer
from tracekit.report.lanes import lanes, neighbourhood
from tracekit.report.listing import SHOWN, listing
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.parquet import read_parquet, write_parquet

HEALTHY = str(Path(__file__).parents[2] / "sample_traces" / "raft-healthy.parquet")


@pytest.mark.slow
def test_the_overview_has_one_line_per_process(tracekit: Run) -> None:
    done = tracekit("show", HEALTHY)
    assert done.returncode == 0, done.stderr
    for name in read_parquet(HEALTHY).processes:
        assert sum(line.split()[:1] == [name] for line in done.stdout.splitlines()) == 1
    assert "next: tracekit show" in done.stdout


@pytest.mark.slow
def test_around_marks_the_event_and_shows_its_past(tracekit: Run) -> None:
    done = tracekit("show", HEALTHY, "--around", "n1:20")
    assert done.returncode == 0, done.stderr
    marked = [line for line in done.stdout.splitlines() if "◆" in line]
    assert marked[0].strip().startswith("n1:20")
    assert "happened before it" in done.stdout


@pytest.mark.slow
def test_causes_appear_above_their_effects() -> None:
    execution = Execution(read_parquet(HEALTHY))
    order = execution.happens_before
    for row in range(0, len(execution.trace), 7):
        rows = neighbourhood(execution, row).tolist()
        assert row in rows
        for i, above in enumerate(rows):
            assert not any(bool(order.surely_precedes(below, above)) for below in rows[i + 1 :])
        drawn = lanes(execution, rows, row).splitlines()
        assert len(drawn) == len(rows) + 1
        assert sum("◆" in line for line in drawn) == 1


def test_long_names_stay_different_above_their_lanes() -> None:
    for names, heads in (
        (("etcd-node-1", "etcd-node-2"), ["…-node-1", "…-node-2"]),
        (("alphabetical", "n2"), ["alphabe…", "n2"]),
    ):
        builder = TraceBuilder(list(names))
        for name in names:
            builder.add({"process": name, "kind": "internal"})
        assert lanes(Execution(builder.build()), [0, 1]).splitlines()[0].split() == heads


def test_a_possible_state(tracekit: Run) -> None:
    done = tracekit("show", HEALTHY, "--possibly", 'count(raft.role == "leader" and up) >= 1')
    assert done.returncode == 0, done.stderr
    assert "POSSIBLE" in done.stdout
    assert "raft.role leader" in done.stdout
    assert "in flight" in done.stdout


@pytest.mark.slow
def test_an_impossible_state(tracekit: Run) -> None:
    done = tracekit("show", HEALTHY, "--possibly", 'raft.role["n1"] == "king"')
    assert done.returncode == 0
    assert "IMPOSSIBLE" in done.stdout
    assert 'raft.role is never "king" in this run' in done.stdout


def test_conflicting_options_are_refused(tracekit: Run) -> None:
    done = tracekit("show", HEALTHY, "--around", "n1:3", "--possibly", 'up["n1"]')
    assert done.returncode == 2
    assert "cannot be combined" in done.stderr


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("arguments", "code"),
    [
        (["--around", "n9:1"], "TK310"),
        (["--around", "n1:99999999999999999999"], "TK310"),
        (["--around", ""], "TK310"),
        (["--possibly", "raft.rol == 1"], "TK304"),
        (["--possibly", "__import__('os')"], "TK304"),
        (["--where", "process == n2"], "TK304"),
        (["--where", "count(up) > 1"], "TK304"),
    ],
)
def test_bad_arguments_give_an_error_code_and_no_traceback(
    tracekit: Run, arguments: list[str], code: str
) -> None:
    done = tracekit("show", HEALTHY, *arguments)
    assert done.returncode == 2
    assert f"error[{code}]" in done.stderr
    assert "Traceback" not in done.stderr


@pytest.mark.slow
def test_names_from_a_trace_do_not_reach_the_terminal_raw(tracekit: Run, tmp_path: Path) -> None:
    builder = TraceBuilder(["a\x1b[31m", "b\u202e"])
    builder.add(
        {"process": "a\x1b[31m", "kind": "send", "message": "\x1b]0;x\x07", "raft.role": "\x1b[2J"}
    )
    builder.add({"process": "b\u202e", "kind": "receive", "message": "\x1b]0;x\x07"})
    write_parquet(builder.build(), tmp_path / "hostile.parquet")
    for arguments in (
        [],
        ["--around", "b\u202e:0"],
        ["--possibly", 'raft.role["a\x1b[31m"] != "x"'],
    ):
        done = tracekit("show", "hostile.parquet", *arguments)
        assert done.returncode == 0, done.stderr
        assert not set("\x1b\x07\u202e") & set(done.stdout)


@pytest.mark.slow
def test_the_page_is_served_until_ctrl_c(monkeypatch: pytest.MonkeyPatch) -> None:
    fetched: Queue[tuple[str, bytes]] = Queue()

    def browse(url: str) -> None:
        with build_opener(ProxyHandler({})).open(url) as answer:
            fetched.put((url, answer.read()))

    def serve_once(server: ReportServer) -> None:
        server.handle_request()
        raise KeyboardInterrupt

    monkeypatch.setattr("webbrowser.open", browse)
    monkeypatch.setattr(ReportServer, "serve_forever", serve_once)
    done = CliRunner().invoke(tracekit_command, ["show", HEALTHY, "--browser", "--around", "n1:7"])
    assert done.exit_code == 0, done.output
    url, page = fetched.get()
    assert url.startswith("http://127.0.0.1:") and url.endswith("#run?e=n1:7")
    assert url in done.output
    assert page.startswith(b"<!doctype html>")


LEADERS = [
    ("a", "leader"),
    ("a", None),
    ("a", "leader"),
    ("b", "follower"),
    ("b", "leader"),
    ("a", "follower"),
]


@pytest.mark.slow
def test_where_selects_events_by_their_fields(tracekit: Run, tmp_path: Path) -> None:
    builder = TraceBuilder(["a", "b"])
    for second, (process, role) in enumerate(LEADERS):
        event = {
            "process": process,
            "kind": "restart" if role is None else "internal",
            "time_ns": second * 10**9 + 7,
        }
        builder.add(event | ({} if role is None else {"raft.role": role}))
    write_parquet(builder.build(), tmp_path / "run.parquet")
    for expression, want in (
        ('raft.role == "leader"', ["a:0", "a:2", "b:1"]), ('kind == "restart"', ["a:1"]),
        ('process == "a" and 2 <= time < 5', ["a:2"]), ('raft.role == "king"', []),
        ("raft.role == None", ["a:1"]), ("seq >= 1 and not raft.role == 'follower'", ["a:1", "a:2", "b:1"]),
    ):  # fmt: skip
        done = tracekit("show", "run.parquet", "--where", expression)
        assert done.returncode == 0, done.stderr
        assert [
            line.split()[0] for line in done.stdout.splitlines() if line.startswith("  ")
        ] == want
    assert (
        'raft.role is never "king"'
        in tracekit("show", "run.parquet", "--where", 'raft.role == "king"').stdout
    )


def test_many_matching_events_are_summarized_as_ranges() -> None:
    builder = TraceBuilder(["a", "b"])
    for k in range(3 * SHOWN):
        builder.add({"process": "ab"[k % 2], "kind": "crash" if k == SHOWN else "internal"})
    execution = Execution(builder.build())
    rows, _ = events_where(execution.trace, 'kind == "internal"')
    lines = listing(execution, rows).splitlines()
    assert [line.split()[0] for line in lines] == ["a:0", "b:0", f"a:{SHOWN // 2 + 1}"]
    assert f"{SHOWN // 2 - 1} more events up to a:{SHOWN // 2 - 1}" in lines[0]
