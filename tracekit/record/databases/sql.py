"""Stores registers and lists in one table. SQLAlchemy chooses the DB-API driver and the SQL dialect from the URL."""

from __future__ import annotations

import math
import secrets
from collections.abc import Iterator
from contextlib import closing, contextmanager
from typing import Any

import sqlalchemy as sa

from tracekit.errors import TracekitError
from tracekit.record.clients import Aborted, Rejected, describe_error

SETUP_TIMEOUT = 30.0
CONFLICTS = ("40001", "40P01")
"""The SQLSTATEs of a serialization failure and a deadlock. Not all of class 40: 40003 is "completion unknown"."""


def parse(text: str) -> sa.URL:
    """Parses a URL and checks its driver. Raises TracekitError TK500 or TK501, without quoting the URL."""
    try:
        url = sa.make_url(text)
        if url.drivername in ("postgres", "postgresql"):
            url = url.set(drivername="postgresql+psycopg")
        url.get_dialect().import_dbapi()
    except (sa.exc.ArgumentError, ValueError):
        raise TracekitError(
            "TK500",
            "this is no URL of a known kind of database",
            at="--url",
            help="write postgresql://USER@HOST:PORT/NAME, sqlite:///FILE, or DIALECT+DRIVER://USER@HOST/NAME",
        ) from None
    except ImportError as error:
        raise TracekitError(
            "TK501",
            "the database's driver is not installed",
            found=describe_error(error),
            help="pip install '.[record]' has PostgreSQL's; install any other, and name it: mysql+pymysql://...",
        ) from None
    return url


class Database:
    """A table with a unique name, and clients whose transactions run at one of `LEVELS`."""

    def __init__(self, url: str, level: str) -> None:
        self._url = parse(url)
        self._level = level.upper().replace("-", " ")
        columns = sa.Column("k", sa.String(32), primary_key=True), sa.Column("v", sa.String(4000))
        self.table = sa.Table(f"tracekit_{secrets.token_hex(4)}", sa.MetaData(), *columns)

    def connect(self, timeout: float) -> SqlClient:
        """Opens a client with its own connection. DB-API has no standard way to set the timeout (in seconds)."""
        dialect, arguments = self._url.get_backend_name(), {}
        if dialect == "sqlite":
            arguments = {"timeout": timeout}
        elif self._url.get_driver_name().startswith("psycopg"):
            arguments = {"connect_timeout": math.ceil(timeout)}
        engine = sa.create_engine(self._url, isolation_level=self._level, poolclass=sa.NullPool, connect_args=arguments)
        try:
            connection = engine.connect()
        except sa.exc.DBAPIError as error:
            raise _original(error) from None
        if dialect == "postgresql":
            with connection.begin():
                connection.exec_driver_sql(f"SET statement_timeout = {math.ceil(timeout * 1000)}")
        return SqlClient(connection, self.table)

    def create(self) -> None:
        """Creates the table. Raises TracekitError TK506."""
        self._execute_ddl(
            sa.schema.CreateTable(self.table), "created", "check the URL, the user's rights and --isolation"
        )

    def drop(self) -> None:
        """Drops the table. Raises TracekitError TK506."""
        self._execute_ddl(sa.schema.DropTable(self.table), "dropped", f"run DROP TABLE {self.table.name} yourself")

    def _execute_ddl(self, statement: sa.Executable, done: str, advice: str) -> None:
        try:
            with closing(self.connect(SETUP_TIMEOUT)) as client, client.transaction() as connection:
                connection.execute(statement)
        except Exception as error:  # drivers raise arbitrary exceptions for bad URL options
            summary = f"the table for the recording could not be {done}"
            raise TracekitError("TK506", summary, found=describe_error(_original(error)), help=advice) from None


class SqlClient:
    """Uses plain SELECT, UPDATE and INSERT by primary key, without locking reads or retries."""

    def __init__(self, connection: sa.Connection, table: sa.Table) -> None:
        self._connection, self._table = connection, table

    @contextmanager
    def transaction(self) -> Iterator[sa.Connection]:
        """Commits after the block. Raises Rejected only if COMMIT was never sent, or was refused for a conflict."""
        try:
            if self._connection.dialect.name == "sqlite":
                self._connection.exec_driver_sql("BEGIN")  # the driver would wait for the first write
            yield self._connection
        except sa.exc.DBAPIError as error:
            raise self._roll_back(error) from None
        try:
            self._connection.commit()
        except sa.exc.DBAPIError as error:
            raise (self._roll_back(error) if _is_conflict(error.orig) else _original(error)) from None

    def _roll_back(self, error: sa.exc.DBAPIError) -> Rejected:
        reason = describe_error(_original(error))
        if error.connection_invalidated:
            return Rejected(reason)
        self._connection.rollback()
        self._connection.connection.rollback()  # SQLAlchemy sends none after a refused COMMIT, but SQLite needs one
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
        if not self._connection.execute(self._table.update().where(self._table.c.k == key).values(v=changed)).rowcount:
            self._connection.execute(self._table.insert().values(k=key, v=str(first)))

    def close(self) -> None:
        self._connection.close()


def _original(error: BaseException) -> BaseException:
    """The driver's own error, if SQLAlchemy has wrapped one."""
    return getattr(error, "orig", None) or error


def _is_conflict(error: object) -> bool:
    state = getattr(error, "sqlstate", None) or getattr(error, "pgcode", None)
    return state in CONFLICTS or getattr(error, "sqlite_errorname", None) == "SQLITE_BUSY"
