"""Real databases. Wherever a test expects an anomaly or an error, one thread forces it."""

import re
import sqlite3
from contextlib import closing
from functools import partial
from pathlib import Path

import psycopg
import pytest

from tests.record.support import ROOT, events, require, tracekit
from tracekit.analysis.whole import analyze
from tracekit.inputs.whole.one_file import read_trace
from tracekit.record.cluster import WAIT_LIMIT_S
from tracekit.record.databases.levels import claims
from tracekit.record.databases.postgres import PostgresCluster
from tracekit.record.databases.recording import new_sqlite
from tracekit.record.databases.sql import Database
from tracekit.record.demos.postgres import RACES, race
from tracekit.record.history import History, Session
from tracekit.record.transactions import WORKLOADS, Step, Transaction
from tracekit.record.workloads import Supply
from tracekit.trace.run import Run
from tracekit.trace.trace import Trace

pytestmark = pytest.mark.usefixtures("scratch")
PAGE = (ROOT / "docs/guides/real-systems.md").read_text()
SECTION = PAGE.partition("\n## Databases\n")[2].partition("\n## ")[0]
SQLITE, POSTGRES, BY_URL = (
    line.split() for line in re.findall(r"(?s)```sh\ntracekit (.*?)```", SECTION)
)
SHORT = ("--duration", "300ms", "--timeout", "60s", "--clients", 3)


def created(url: str, level: str = "serializable") -> Database:
    database = Database(url, level)
    database.create()
    return database


def broken_levels(trace: Trace) -> list[str]:
    """Of a history that keeps its own claim."""
    assert analyze(trace).exit_code == 0
    codes = {
        level: analyze(trace, expect=level).exit_code for level in ("snapshot", "serializable")
    }
    assert set(codes.values()) <= {0, 1}
    return [level for level, code in codes.items() if code]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("level", "name", "broken"),
    [
        ("read-committed", "lost-update", ["snapshot", "serializable"]),
        ("read-committed", "write-skew", ["serializable"]),
        ("repeatable-read", "lost-update", []),
        ("repeatable-read", "write-skew", ["serializable"]),
        ("serializable", "lost-update", []),
        ("serializable", "write-skew", []),
    ],
)
def test_each_postgres_level_allows_its_known_anomalies(
    level: str, name: str, broken: list[str], postgres: PostgresCluster
) -> None:
    trace = race(postgres.url, level, name, print)
    assert broken_levels(trace) == broken
    assert events(trace)[-1]["kind"] == ("ok" if broken else "fail")


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("name", RACES)
def test_sqlite_is_serializable(name: str) -> None:
    with new_sqlite() as url:
        trace = race(url, "serializable", name, print)
    assert not broken_levels(trace) and events(trace)[-1]["kind"] == "fail"


@pytest.mark.slow
@pytest.mark.parametrize(("level", "code"), [("read-committed", 1), ("repeatable-read", 0)])
@pytest.mark.parametrize("name", WORKLOADS)
def test_each_workload_tells_the_levels_apart(
    name: str, level: str, code: int, postgres: PostgresCluster
) -> None:
    """c2 runs whole transactions after each read of c1, unless c1 holds a lock that c2 might wait
    for.
    """
    workload = WORKLOADS[name]
    database = created(postgres.url, level)
    supply = Supply(5, seed=1)
    history = History(
        Run(model=workload.model, claims=claims("postgresql", "repeatable-read", workload.model))
    )
    slow = workload.script(supply)
    fast = workload.script(supply)
    client = database.connect(WAIT_LIMIT_S)
    c1 = Session("c1", history, lambda: client)
    c2 = Session("c2", history, partial(database.connect, WAIT_LIMIT_S))
    read = client.read_list

    def overtaken(key: str) -> list[int]:
        found = read(key)
        if client._connection.exec_driver_sql("SELECT txid_current_if_assigned()").scalar() is None:
            for _ in range(3):
                c2.perform(next(fast))
        return found

    client.read_list = overtaken
    with closing(c1), closing(c2):
        for _ in range(12):
            c1.perform(next(slow))
    # Writers of single keys do not read, so only their session orders them.
    assert (
        analyze(
            history.trace(), expect="strong-session-snapshot" if name == "long-fork" else None
        ).exit_code
        == code
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    ("when", "trouble", "kind", "connected"),
    [
        ("IMMEDIATE", "RAISE SQLSTATE '40003'", "fail", True),
        (
            "IMMEDIATE",
            "PERFORM pg_terminate_backend(pg_backend_pid()), pg_sleep(60)",
            "fail",
            False,
        ),
        ("DEFERRED", "RAISE SQLSTATE '40001'", "fail", True),
        ("DEFERRED", "RAISE SQLSTATE '40003'", "info", False),
        ("DEFERRED", "PERFORM pg_terminate_backend(pg_backend_pid()), pg_sleep(60)", "info", False),
    ],
)
def test_errors_before_and_at_commit(
    when: str, trouble: str, kind: str, connected: bool, postgres: PostgresCluster
) -> None:
    database = created(postgres.url)
    name = database.table.name
    with psycopg.connect(postgres.url) as admin:
        admin.execute(
            f"CREATE FUNCTION {name}() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN {trouble}; "
            f"END $$;CREATE CONSTRAINT TRIGGER t AFTER INSERT ON {name} INITIALLY {when} FOR EACH "
            f"ROW EXECUTE FUNCTION {name}()"
        )
    with closing(Session("c1", History(Run()), partial(database.connect, WAIT_LIMIT_S))) as session:
        assert (session.perform(Transaction(Step("write", "x", 1))).kind, session.connected) == (
            kind,
            connected,
        )
        assert session.perform(Transaction(Step("read", "x"))).value == [Step("read", "x", None)]


def test_a_commit_that_sqlite_refuses_does_not_ride_on_the_next() -> None:
    database = created("sqlite:///journal.db")
    with closing(Session("c1", History(Run()), partial(database.connect, 0.01))) as session:
        with closing(database.connect(WAIT_LIMIT_S)) as reader, reader.transaction():
            reader.read("x")
            assert session.perform(Transaction(Step("append", "x", 1))).kind == "fail"
        assert session.perform(Transaction(Step("read_list", "x"))).value == [
            Step("read_list", "x", [])
        ]


@pytest.mark.slow
def test_postgres_needs_its_password(
    postgres: PostgresCluster, capsys: pytest.CaptureFixture[str]
) -> None:
    assert (
        tracekit(
            "record",
            "postgres",
            "--url",
            f"postgres://tracekit:guess@{postgres.endpoint('n1')}/postgres",
        )
        == 2
    )
    error = capsys.readouterr().err
    assert "TK506" in error and "authentication" in error and "guess" not in error


@pytest.mark.slow
def test_the_command_for_sqlite() -> None:
    assert tracekit(*SQLITE, *SHORT) == 0
    assert read_trace("history.parquet").run.claims == (
        "isolation.serializable",
        "consistency.durability",
    )


@pytest.mark.slow
def test_the_command_for_postgres_crashes_it() -> None:
    require("postgres")
    assert tracekit(*POSTGRES, *SHORT) == 0
    trace = read_trace("history.parquet")
    assert (
        trace.run.claims == ("isolation.snapshot", "consistency.durability")
        and "fault.kill-end" in trace.names
    )


@pytest.mark.slow
def test_an_existing_database_is_left_as_it_was(tmp_path: Path) -> None:
    with closing(sqlite3.connect(tmp_path / "mine.db")) as mine:
        mine.executescript("CREATE TABLE t (k); INSERT INTO t VALUES (1)")
        before = list(mine.iterdump())
        assert tracekit(*BY_URL, *SHORT) == 0
        assert list(mine.iterdump()) == before
