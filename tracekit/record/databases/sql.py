"""Stores registers and lists in one table.

SQLAlchemy chooses the DB-API driver and the SQL dialect from the URL.
"""

import math
import secrets
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager
from typing import Any

import sqlalchemy as sa

from tracekit.errors import TracekitError
from tracekit.record.clients import Aborted, Rejected, describe_error
from tracekit.record.databases.levels import MYSQL_DIALECTS, MYSQL_VARIABLES
from tracekit.record.signals import uninterrupted

SETUP_TIMEOUT = 30.0
CHECK_URL = "check the URL, the user's privileges and --isolation"
CONFLICTS = ("40001", "40P01")
"""The SQLSTATEs of a serialization failure and a deadlock. Not all of class 40: 40003 is
"completion unknown"."""


def parse(text: str) -> sa.URL:
    """Parses a URL and checks its driver.

    Raises TracekitError TK500 or TK501, without quoting the URL.
    """
    try:
        url = sa.make_url(text)
        if url.drivername in ("postgres", "postgresql"):
            url = url.set(drivername="postgresql+psycopg")
        url.get_dialect().import_dbapi()
    except sa.exc.ArgumentError, ValueError:
        raise TracekitError(
            "TK500",
            "this is not the URL of a known kind of database",
            at="--url",
            help=(
                "write postgresql://USER@HOST:PORT/NAME, sqlite:///FILE, "
                "or DIALECT+DRIVER://USER@HOST/NAME"
            ),
        ) from None
    except ImportError as error:
        raise TracekitError(
            "TK501",
            "the database's driver is not installed",
            found=describe_error(error),
            help=(
                "pip install '.[record]' installs PostgreSQL's driver. For another database, "
                "install its driver and name it in the URL, as in mysql+pymysql://..."
            ),
        ) from None
    return url


class Database:
    """A table with a unique name, and clients whose transactions run at one of `LEVELS`."""

    def __init__(self, url: str, level: str) -> None:
        self.endpoint = url
        self._url = parse(url)
        self._level = level.upper().replace("-", " ")
        columns = sa.Column("k", sa.String(32), primary_key=True), sa.Column("v", sa.String(4000))
        # MySQL's default engine may be one that cannot roll back, and failed transactions would
        # then take effect.
        engines: dict[str, Any] = {f"{dialect}_engine": "InnoDB" for dialect in MYSQL_DIALECTS}
        self.table = sa.Table(
            f"tracekit_{secrets.token_hex(4)}", sa.MetaData(), *columns, **engines
        )
        self._may_exist = False

    def connect(self, timeout: float) -> SqlClient:
        """Opens a client with its own connection. The timeout is in seconds.

        On PostgreSQL, every setting ends with its transaction, because PgBouncer then lends the
        server's connection to other programs.
        """
        level: str | None = self._level
        prologue = []
        if self._url.get_backend_name() == "sqlite":
            prologue.append("BEGIN")  # the driver would wait for the first write
        elif self._url.get_backend_name() == "postgresql":
            # psycopg names the level in each BEGIN
            if not self._url.get_driver_name().startswith("psycopg"):
                prologue.append(f"SET TRANSACTION ISOLATION LEVEL {level}")
                level = None
            prologue.append(f"SET LOCAL statement_timeout = {math.ceil(timeout * 1000)}")

        arguments = _driver_arguments(self._url, timeout)
        engine = sa.create_engine(
            self._url, isolation_level=level, poolclass=sa.NullPool, connect_args=arguments
        )
        try:
            return SqlClient(engine.connect(), self.table, prologue)
        except sa.exc.DBAPIError as error:
            raise _original(error) from None

    def variables(self) -> dict[str, str]:
        """The `MYSQL_VARIABLES` of a new session, if the server speaks MySQL's protocol.

        Raises TracekitError TK506.
        """
        if self._url.get_backend_name() not in MYSQL_DIALECTS:
            return {}
        with self._administer("the database could not be identified", CHECK_URL) as connection:
            rows = connection.exec_driver_sql(
                f"SHOW SESSION VARIABLES WHERE Variable_name IN {MYSQL_VARIABLES}"
            )
            return {row[0]: row[1] for row in rows}

    def create(self) -> None:
        """Creates the table. Raises TracekitError TK506, also if a table of that name exists."""
        with self._administer(
            "the table for the recording could not be created", CHECK_URL
        ) as connection:
            if sa.inspect(connection).has_table(self.table.name):
                raise ValueError(f"the table {self.table.name} already exists")
            self._may_exist = True
            connection.execute(sa.schema.CreateTable(self.table))

    def drop(self) -> None:
        """Drops the table if `create` made it, even if that was interrupted.

        Raises TracekitError TK506.
        """
        if self._may_exist:
            summary = "the table for the recording could not be dropped"
            advice = f"run DROP TABLE {self.table.name}"
            with uninterrupted(), self._administer(summary, f"{advice} yourself") as connection:
                self.table.drop(connection, checkfirst=True)

    @contextmanager
    def _administer(self, summary: str, advice: str) -> Iterator[sa.Connection]:
        try:
            with closing(self.connect(SETUP_TIMEOUT)) as client, client.transaction() as connection:
                yield connection
        except Exception as error:  # drivers raise arbitrary exceptions for bad URL options
            raise TracekitError(
                "TK506", summary, found=describe_error(_original(error), self.endpoint), help=advice
            ) from None


def _driver_arguments(url: sa.URL, timeout: float) -> dict[str, Any]:
    """DB-API has no standard way to set a timeout.

    A client that hangs would keep its transaction's locks.
    """
    driver = url.get_driver_name()
    seconds = math.ceil(timeout)
    if url.get_backend_name() == "sqlite":
        return {"timeout": timeout}
    # Its prepared statements would stay on pooled connections, and clash with those of others.
    if driver == "psycopg":
        return {"connect_timeout": seconds, "prepare_threshold": None}
    if driver.startswith("psycopg"):
        return {"connect_timeout": seconds}
    if driver in ("pymysql", "mysqldb"):
        return {
            name: seconds for name in ("connect_timeout", "read_timeout") if name not in url.query
        }
    return {}


class SqlClient:
    """Uses plain SELECT, UPDATE and INSERT by primary key, without locking reads or retries.

    Each transaction starts with the statements of `prologue`.
    """

    def __init__(self, connection: sa.Connection, table: sa.Table, prologue: Sequence[str]) -> None:
        self._connection = connection
        self._table = table
        self._prologue = prologue

    @contextmanager
    def transaction(self) -> Iterator[sa.Connection]:
        """Commits after the block.

        Raises Rejected only if COMMIT was never sent, or was refused for a conflict.
        """
        try:
            for statement in self._prologue:
                self._connection.exec_driver_sql(statement)
            yield self._connection
        except sa.exc.DBAPIError as error:
            raise self._roll_back(error) from None
        try:
            self._connection.commit()
        except sa.exc.DBAPIError as error:
            raise (
                self._roll_back(error) if _is_conflict(error.orig) else _original(error)
            ) from None

    def _roll_back(self, error: sa.exc.DBAPIError) -> Rejected:
        reason = describe_error(_original(error))
        if error.connection_invalidated:
            return Rejected(reason)
        self._connection.rollback()
        # SQLAlchemy sends none after a refused COMMIT, but SQLite needs one
        self._connection.connection.rollback()
        return Aborted(reason)

    def read(self, key: str) -> int | None:
        return next(iter(self.read_list(key)), None)

    def read_list(self, key: str) -> list[int]:
        text = self._connection.scalar(sa.select(self._table.c.v).where(self._table.c.k == key))
        return [int(value) for value in (text or "").split()]

    def write(self, key: str, value: int) -> None:
        self._upsert(key, value, str(value))

    def append(self, key: str, value: int) -> None:
        self._upsert(key, value, self._table.c.v + f" {value}")

    def _upsert(self, key: str, first: int, changed: Any) -> None:
        """If two transactions insert the same key, the primary key aborts one."""
        update = self._table.update().where(self._table.c.k == key).values(v=changed)
        if not self._connection.execute(update).rowcount:
            self._connection.execute(self._table.insert().values(k=key, v=str(first)))

    def close(self) -> None:
        self._connection.close()


def _original(error: BaseException) -> BaseException:
    """The driver's own error, if SQLAlchemy has wrapped one."""
    return getattr(error, "orig", None) or error


def _is_conflict(error: object) -> bool:
    state = getattr(error, "sqlstate", None) or getattr(error, "pgcode", None)
    return state in CONFLICTS or getattr(error, "sqlite_errorname", None) == "SQLITE_BUSY"
