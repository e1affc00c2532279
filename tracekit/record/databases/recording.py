"""Runs one recording of a database from start to finish."""

import sqlite3
import tempfile
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager
from functools import partial

from tracekit.record.databases.postgres import PostgresCluster
from tracekit.record.databases.sql import Database
from tracekit.record.history import History, Session
from tracekit.record.server_files import ServerFiles
from tracekit.record.signals import uninterrupted
from tracekit.record.trial import Load, Trial


def record(
    dialect: str,
    url: str | None,
    level: str,
    load: Load,
    history: History,
    say: Callable[[str], None],
    files: ServerFiles,
) -> None:
    """Records the database at `url`, or else a new one of the dialect ``sqlite`` or ``postgresql``.

    Raises
    ------
    TracekitError: TK501 to TK503 as `Cluster` does; TK506 if the table cannot be created or
        dropped.
    """
    with ExitStack() as stack:
        server = None
        if url or dialect == "sqlite":
            database = Database(url or stack.enter_context(new_sqlite()), level)
        else:
            say("starting PostgreSQL")
            server = stack.enter_context(PostgresCluster(load.clients))
            stack.callback(files.keep, server)
            database = Database(server.url, level)
        if url:
            stack.callback(database.drop)
        database.create()
        if url:
            say(f"created the table {database.table.name}; it is dropped at the end")
        stack.callback(history.close)
        history.prefix = ""  # The table is new.
        connect = partial(database.connect, load.timeout)
        history.name_server = lambda _: "n1" if server else dialect
        clients = [
            Session(f"c{number + 1}", history, connect, database.endpoint)
            for number in range(load.clients)
        ]
        Trial(
            load=load,
            history=history,
            say=say,
            clients=clients,
            readers=[Session("r1", history, connect, database.endpoint)],
            cluster=server,
        ).run()


@contextmanager
def new_sqlite() -> Iterator[str]:
    """Yields the URL of a temporary database.

    It uses a write-ahead log, so readers do not block the writer.
    """
    folder = tempfile.TemporaryDirectory(prefix="tracekit-")
    try:
        with closing(sqlite3.connect(f"{folder.name}/db")) as connection:
            connection.execute("PRAGMA journal_mode = WAL").close()
            yield f"sqlite:///{folder.name}/db"
    finally:
        with uninterrupted():
            folder.cleanup()
