"""PostgreSQL allows a lost update at read committed and write skew at repeatable read.

It allows neither at the next higher level.
"""

from collections.abc import Callable
from contextlib import closing
from functools import partial
from pathlib import Path
from typing import Any

from tracekit.record.clients import require
from tracekit.record.cluster import WAIT_LIMIT_S
from tracekit.record.databases.levels import claims
from tracekit.record.databases.postgres import PostgresCluster
from tracekit.record.demos import Analysis, prepare_to_save
from tracekit.record.history import History, Session
from tracekit.record.transactions import Step, Transaction
from tracekit.record.workloads import Outcome
from tracekit.trace.run import Run
from tracekit.trace.trace import Trace

MODEL = "rw-register"
RACES = {
    "lost-update": (
        [Step("read", "x"), Step("write", "x", 2)],
        [Step("read", "x"), Step("write", "x", 3)],
    ),
    "write-skew": (
        [Step("read", "y"), Step("write", "x", 2)],
        [Step("read", "x"), Step("write", "y", 3)],
    ),
}
"""The steps of c1 and of c2."""


def run(folder: Path, say: Callable[[str], None]) -> list[Analysis]:
    """Runs each race at the strongest level that allows it, and at the next stronger one."""
    require("sqlalchemy")
    say("starting PostgreSQL")
    analyses = []
    with PostgresCluster(2) as server:
        for name, weak, strong, forbidding in (
            ("lost-update", "read-committed", "repeatable-read", "snapshot"),
            ("write-skew", "repeatable-read", "serializable", "serializable"),
        ):
            allowed, prevented = (folder / f"{name}-{level}.parquet" for level in (weak, strong))
            for level, path in ((weak, allowed), (strong, prevented)):
                save = prepare_to_save(path)
                save(race(server.url, level, name, say))
            analyses += [
                Analysis(allowed.stem, [allowed], violated=False),
                Analysis(name, [allowed, "--expect", forbidding], violated=True),
                Analysis(prevented.stem, [prevented], violated=False),
            ]
    return analyses


class Overtaken(Transaction):
    """Calls `meanwhile` before its last step.

    One thread runs both transactions, so the order is deterministic.
    """

    def __init__(self, *steps: Step, meanwhile: Callable[[], object]) -> None:
        super().__init__(*steps)
        self._meanwhile = meanwhile

    def make(self, client: Any, prefix: str) -> Outcome:
        with client.transaction():
            done = [step.make(client, prefix) for step in self.value[:-1]]
            self._meanwhile()
            return Outcome("ok", [*done, self.value[-1].make(client, prefix)])


def race(url: str, level: str, name: str, say: Callable[[str], None]) -> Trace:
    """x and y are 1. c1 reads; c2 reads, writes and commits; c1 writes and tries to commit."""
    from tracekit.record.databases.sql import Database, parse

    dialect = parse(url).get_backend_name()
    database = Database(url, level)
    database.create()
    history = History(Run(system=dialect, model=MODEL, claims=claims(dialect, level, MODEL)))
    c1, c2 = (
        Session(client, history, partial(database.connect, WAIT_LIMIT_S)) for client in ("c1", "c2")
    )
    slow, fast = RACES[name]
    with closing(c1), closing(c2):
        c1.perform(Transaction(Step("write", "x", 1), Step("write", "y", 1)))
        outcome = c1.perform(Overtaken(*slow, meanwhile=lambda: c2.perform(Transaction(*fast))))

    say(
        f"{name} at {level}: c2 overtakes c1; c1 "
        f"{f'gets {outcome.error}' if outcome.error else 'commits'}"
    )
    return history.trace()
