"""A recording leaves other people's servers as it found them, also after Ctrl-C or an error."""

import secrets
import signal
import sqlite3
import threading
from contextlib import closing
from pathlib import Path
from typing import Any

import psycopg
import pytest
import sqlalchemy as sa

from tests.record.servers import PgBouncer
from tests.record.support import events, processes_in, require, tracekit
from tracekit.base.processes import Child
from tracekit.inputs.whole.one_file import read_trace
from tracekit.record.clients import Target
from tracekit.record.cluster import WAIT_LIMIT_S
from tracekit.record.databases.postgres import PostgresCluster
from tracekit.record.databases.sql import Database
from tracekit.record.history import History
from tracekit.record.load import running
from tracekit.record.recording import Plan, record
from tracekit.record.signals import interruptible
from tracekit.record.systems import System, etcd, redis, zookeeper
from tracekit.record.trial import Load, Trial
from tracekit.record.workloads import WORKLOADS
from tracekit.trace.run import Run

pytestmark = pytest.mark.usefixtures("scratch")
SHORT = ("--duration", "300ms", "--timeout", "60s", "--clients", 3)


@pytest.mark.slow
@pytest.mark.parametrize("driver", ["psycopg", "pg8000"])
def test_nothing_stays_on_a_pooled_connection(driver: str, postgres: PostgresCluster) -> None:
    def state() -> list[Any]:
        queries = (
            "SELECT pg_backend_pid()",
            "SELECT name, setting FROM pg_settings",
            "SELECT name, statement FROM pg_prepared_statements",
            "SELECT tablename FROM pg_tables ORDER BY 1",
        )
        return [other.execute(query).fetchall() for query in queries]

    require("pgbouncer")
    with (
        PgBouncer(postgres) as pool,
        psycopg.connect(pool.url, autocommit=True, prepare_threshold=None) as other,
    ):
        other.execute("PREPARE mine AS SELECT 1")
        before = state()
        url = pool.url.replace("postgresql:", f"postgresql+{driver}:")
        assert (
            tracekit("record", "postgres", "--url", url, *SHORT, "--rate=0", "--then=analyze") == 0
        )
        assert {event["kind"] for event in events(read_trace("history.parquet"))} == {
            "invoke",
            "ok",
        }
        with closing(Database(url, "repeatable-read").connect(7)) as client:
            for _ in range(8):  # psycopg would prepare a statement at its sixth use
                with client.transaction() as connection:
                    query = (
                        "SELECT current_setting('transaction_isolation'), "
                        "current_setting('statement_timeout')"
                    )
                    assert tuple(connection.exec_driver_sql(query).one()) == (
                        "repeatable read",
                        "7s",
                    )
        assert state() == before


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("statement", ["CREATE TABLE", "DROP TABLE"])
def test_ctrl_c_at_the_worst_moment_leaves_no_table(statement: str) -> None:
    """The signal comes just after the table was committed, or just before it is dropped."""

    def interrupt(connection: sa.Connection, cursor: Any, text: str, *_: Any) -> None:
        if statement in text:
            if statement == "CREATE TABLE":
                cursor.execute(text).connection.commit()
            signal.raise_signal(signal.SIGINT)

    sa.event.listen(sa.Engine, "before_cursor_execute", interrupt)
    try:
        code = tracekit("record", "sqlite", "--url", "sqlite:///mine.db", *SHORT)
    finally:
        sa.event.remove(sa.Engine, "before_cursor_execute", interrupt)
    assert code == (130 if statement == "CREATE TABLE" else 0)
    with closing(sqlite3.connect("mine.db")) as mine:
        assert not mine.execute("SELECT * FROM sqlite_master").fetchall()


def test_a_table_of_the_same_name_is_kept(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(secrets, "token_hex", lambda size: "same")
    with closing(sqlite3.connect("mine.db")) as mine:
        mine.executescript(
            "CREATE TABLE tracekit_same (k, v); INSERT INTO tracekit_same VALUES ('k1', '1')"
        )
        assert tracekit("record", "sqlite", "--url", "sqlite:///mine.db", *SHORT) == 2
        assert mine.execute("SELECT * FROM tracekit_same").fetchall() == [("k1", "1")]
    assert "already exists" in capsys.readouterr().err


def all_keys(client: Any) -> Any:
    if isinstance(client, etcd.EtcdClient):
        return client.post("kv/range", {"key": "AA==", "range_end": "AA=="})["kvs"]
    return (
        client("KEYS", "*")
        if isinstance(client, redis.RedisClient)
        else sorted(client._zk.get_children("/"))
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    "system", [etcd.SYSTEM, redis.SYSTEM, zookeeper.SYSTEM], ids=lambda system: system.name
)
def test_keys_are_deleted_even_after_ctrl_c(system: System) -> None:
    require(system.name)
    history = History(Run())
    said = []

    def interrupt(event: Any, number: int) -> None:
        if number == 600:  # There are more keys by now than fit in one of etcd's transactions.
            signal.pthread_kill(threading.main_thread().ident, signal.SIGINT)

    history.listener = interrupt
    with (
        system.cluster(1) as cluster,
        closing(system.connect(Target(cluster.endpoint("n1"), 10))) as other,
    ):
        other.write("k1", 7)
        before = all_keys(other)
        load = Load(WORKLOADS["register"], 3, 1000, 0, WAIT_LIMIT_S, 10)
        with interruptible(), pytest.raises(KeyboardInterrupt):
            record(Plan(system, load, [cluster.endpoint("n1")]), history, said.append)
        assert all_keys(other) == before and other.read("k1") == 7
    assert len(history.keys) > 128 and "remain" not in " ".join(said)


def test_a_late_read_does_not_see_the_deletion_and_a_failed_deletion_is_reported(
    monkeypatch,
) -> None:
    data = {}
    deleted = threading.Event()
    readers = []

    class Store:
        write = data.__setitem__

        def read(self, key: str) -> int | None:
            readers.append(threading.current_thread())
            deleted.wait()
            return data.get(key)

        def clean_up(self, keys: list[str]) -> None:
            data.clear()
            deleted.set()
            readers[0].join()
            raise OSError("disk full")

    def run_until_a_read_hangs(trial: Trial) -> None:
        with running(trial.clients, trial.load.workload, keys=1, rate=0, grace=0):
            while not readers:
                deleted.wait(0.01)

    monkeypatch.setattr(Trial, "run", run_until_a_read_hangs)
    history = History(Run())
    said = []
    load = Load(WORKLOADS["register"], 1, 1, 0, 0, WAIT_LIMIT_S)
    record(Plan(System("store", "", lambda target: Store()), load, ["here"]), history, said.append)
    assert [event["kind"] for event in events(history.trace())] == ["invoke", "ok", "invoke"]
    assert said[-1] == f"the keys {history.prefix}* may remain on here: OSError: disk full"


@pytest.mark.slow
def test_a_server_is_removed_with_its_children_despite_ctrl_c(scratch: Path, monkeypatch) -> None:
    class Wrapped(redis.RedisCluster):
        def command(self, node: str) -> list[str]:
            return ["sh", "-c", '"$@"; exit', "sh", *super().command(node)]

    def interrupted_stop(child: Child, stop=Child.stop) -> None:
        signal.raise_signal(signal.SIGINT)
        stop(child)

    monkeypatch.setattr(Child, "stop", interrupted_stop)
    require("redis")
    with interruptible(), pytest.raises(KeyboardInterrupt), Wrapped(1) as cluster:
        assert len(processes_in(scratch)) == 2
    cluster.wait_for("the child to exit", lambda: not processes_in(scratch))
