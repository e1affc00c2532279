"""``--from infer`` gives the verdict that saving the draft and using it gives."""

import gzip
from pathlib import Path

import pytest

import tracekit
from tests.inputs.read.drafts.logs import calls, iso, run
from tests.support.guesses import accepting
from tracekit.inputs.read.drafts.infer import draft

pytestmark = pytest.mark.usefixtures("in_own_folder")

STALE = "client,op,key,value,start_ms,end_ms\n" + "".join(
    ",".join(map(str, c)) + "\n" for c in calls(stale=True)
)


def two_leaders() -> None:
    for at, name in enumerate(("a.log", "b.log")):
        Path(name).write_text(
            f"{iso(at)} became candidate in term 1\n{iso(at + 5)} became leader in term 1\n"
        )


@pytest.mark.slow
def test_every_command_takes_it() -> None:
    Path("h.csv").write_text(STALE)
    assert "exit 1" in run("analyze h.csv --from infer")
    assert "32 events" in run("convert h.csv --from infer -o h.parquet")
    assert "3 clients" in run("show h.csv --from infer")
    assert "exit 1" in run("analyze h.parquet --from infer")
    assert tracekit.analyze("h.csv", format="infer").exit_code == 1
    assert len(tracekit.read_trace("h.csv", "infer")) == 32
    Path("tracekit.toml").write_text('from = "infer"\n')
    assert "exit 1" in run("analyze h.csv")


@pytest.mark.slow
def test_standard_input_and_gzip() -> None:
    assert "exit 1" in run("analyze - --from infer", STALE)
    two_leaders()
    Path("b.log.gz").write_bytes(gzip.compress(Path("b.log").read_bytes()))
    assert "both led term 1" in run(
        "analyze - b.log.gz --from infer --join", Path("a.log").read_text()
    )


@pytest.mark.slow
@pytest.mark.parametrize("option", ["", "--join", "--separate"])
def test_several_logs(option: str) -> None:
    two_leaders()
    Path("m.toml").write_text(draft([Path("a.log"), Path("b.log")]).text)
    at_once, saved = (
        run(f"analyze a.log b.log {option} --from {name}") for name in ("infer", "m.toml")
    )
    assert ("exit 1" in at_once) == ("exit 1" in saved) == (option != "--separate")


@pytest.mark.slow
def test_each_kind_of_log_gets_a_draft_of_its_own() -> None:
    two_leaders()
    Path("h.csv").write_text(STALE)
    Path("h.toml").write_text(draft([Path("h.csv")]).text)
    for formats in ("--from infer", "--from h.toml --from infer"):
        output = run(f"analyze a.log b.log h.csv --join {formats}")
        assert "both led term 1" in output and "VIOLATED consistency.linearizable" in output


def test_a_known_format_needs_no_draft() -> None:
    steps = [
        ("invoke", "write", 1),
        ("ok", "write", 1),
        ("invoke", "read", "nil"),
        ("ok", "read", 1),
    ]
    Path("h.edn").write_text(
        "".join(f"{{:process 0 :type :{t} :f :{f} :value {v}}}\n" for t, f, v in steps)
    )
    assert "exit 0" in run("analyze h.edn --from infer")


@pytest.mark.slow
def test_a_named_file_is_drafted_and_in_a_folder_only_a_table_is() -> None:
    Path("logs").mkdir()
    Path("logs/h.log").write_text(STALE)
    assert "exit 1" in run("analyze logs/h.log") and "exit 1" in run("analyze logs --from infer")
    assert "add --from infer" in run("analyze logs")
    with accepting(False):
        assert "rests on this guess" in run("convert logs/h.log -o h.parquet")

    Path("logs/h.log").rename("logs/h.csv")
    assert "exit 1" in run("analyze logs")


@pytest.mark.slow
def test_an_excerpt_is_read_like_the_logs_beside_it() -> None:
    """The second paste lacks the logger's name, by which the format is recognised."""
    Path("logs").mkdir()
    Path("logs/a.log").write_text(
        "2025-03-04T10:00:00.100Z [INFO]  raft: election won: term=6 tally=2\n"
    )
    Path("logs/b.log").write_text("2025-03-04T10:00:00.200Z [INFO]  election won: term=6 tally=2\n")
    assert "both led term 6" in run("analyze logs")
