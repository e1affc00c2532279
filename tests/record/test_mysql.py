"""A mysql:// URL may lead to MySQL, MariaDB or TiDB, and each means something else by repeatable
read.
"""

from collections.abc import Iterator
from contextlib import closing
from dataclasses import replace
from functools import partial
from urllib.parse import quote

import pytest

from tests.record.servers import MariaDB, MySQL
from tests.record.support import require, tracekit
from tracekit.analysis.whole import analyze
from tracekit.inputs.whole.one_file import read_trace
from tracekit.record.cluster import WAIT_LIMIT_S
from tracekit.record.databases.levels import claims, identify, known_to_lose_updates
from tracekit.record.databases.sql import Database
from tracekit.record.demos.postgres import RACES, race
from tracekit.record.history import History, Session
from tracekit.record.transactions import Step, Transaction
from tracekit.trace.run import Run

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("scratch")]
LEVEL = "repeatable-read"


@pytest.fixture(scope="module")
def mariadb() -> Iterator[MariaDB]:
    require("mariadb")
    with MariaDB() as server:
        yield server


def judge(url: str) -> tuple[str | None, list[str]]:
    """Returns what the command takes the server for, and the races that violate what it claims."""
    assert (
        tracekit(
            "record", "sql", "--url", url, "--isolation", LEVEL, "--duration=200ms", "--timeout=60s"
        )
        == 0
    )
    run = read_trace("history.parquet").run
    traces = {name: race(url, LEVEL, name, print) for name in RACES}
    codes = {
        name: analyze(replace(t, run=replace(t.run, claims=run.claims))).exit_code
        for name, t in traces.items()
    }
    assert set(codes.values()) <= {0, 1}
    return run.system, [name for name, code in codes.items() if code]


@pytest.mark.parametrize(
    ("value", "violating"), [("ON", []), ("OFF", ["lost-update", "write-skew"])]
)
def test_mariadb(
    value: str, violating: list[str], mariadb: MariaDB, capsys: pytest.CaptureFixture[str]
) -> None:
    url = f"{mariadb.url}?init_command={quote(f'SET innodb_snapshot_isolation={value}')}"
    assert judge(url) == ("mariadb", violating)
    assert ("known to lose updates" in capsys.readouterr().out) == bool(violating)


def test_mysql() -> None:
    require("mysql")
    with MySQL() as server:
        assert judge(server.url) == ("mysql", ["lost-update", "write-skew"])


@pytest.mark.parametrize(
    ("variables", "name", "claim", "loses"),
    [
        (
            {"version": "8.0.11-TiDB-v8.5.0", "tidb_txn_mode": "optimistic"},
            "tidb",
            "snapshot",
            False,
        ),
        ({"version": "5.7.25", "tidb_txn_mode": "pessimistic"}, "tidb", "snapshot", True),
        ({"version": "10.5.29-MariaDB"}, "mariadb", LEVEL, True),
        ({"version": "8.4.3"}, "mysql", LEVEL, True),
    ],
)
def test_servers_that_are_not_installed(
    variables: dict[str, str], name: str, claim: str, loses: bool
) -> None:
    assert identify("mysql", variables) == name
    assert claims(name, LEVEL, "list-append", variables) == (f"isolation.{claim}",)
    assert claims(name, "serializable", "list-append", variables) == ("isolation.serializable",)
    assert bool(known_to_lose_updates(name, LEVEL, variables)) == loses


def test_a_failed_transaction_is_rolled_back_whatever_the_default_engine(mariadb: MariaDB) -> None:
    database = Database(mariadb.url, "serializable")
    database.create()
    with closing(Session("c1", History(Run()), partial(database.connect, WAIT_LIMIT_S))) as session:
        assert (
            session.perform(
                Transaction(Step("write", "x", 1), Step("write", "too long a key" * 9, 1))
            ).kind
            == "fail"
        )
        assert session.perform(Transaction(Step("read", "x"))).value == [Step("read", "x", None)]


def test_a_client_does_not_wait_for_a_lock_beyond_its_timeout(mariadb: MariaDB) -> None:
    database = Database(mariadb.url, LEVEL)
    database.create()
    with closing(database.connect(WAIT_LIMIT_S)) as holder, holder.transaction():
        holder.write("x", 1)
        outcome = Session("c1", History(Run()), partial(database.connect, 1)).perform(
            Transaction(Step("write", "x", 2))
        )
    assert outcome.kind == "fail" and "timed out" in str(outcome.error)
