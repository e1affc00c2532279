"""SQL's isolation levels, and what a database promises at each.

A history claims what the database's manual promises, not what the level is called. PostgreSQL's
repeatable read, for example, claims snapshot isolation. Otherwise documented behavior would be
reported as a violation.
"""

from collections.abc import Mapping

LEVELS = ("serializable", "repeatable-read", "read-committed", "read-uncommitted")
OWN_LEVELS = (*LEVELS, "snapshot", "strong-snapshot", "strict-serializable")
"""What a user's own client can promise."""

SNAPSHOT = {
    ("postgresql", "repeatable-read"),
    ("tidb", "repeatable-read"),
    ("oracle", "serializable"),
}
"""The levels that a database's manual defines as snapshot isolation, which allows write skew."""

MYSQL_DIALECTS = ("mysql", "mariadb")
MYSQL_VARIABLES = ("version", "innodb_snapshot_isolation", "tidb_txn_mode")
"""The variables that tell MySQL, MariaDB and TiDB apart, and what each means by repeatable read."""


def identify(dialect: str, variables: Mapping[str, str]) -> str:
    """Names the database.

    That is the URL's dialect, unless the server's `MYSQL_VARIABLES` show otherwise.
    """
    if "tidb_txn_mode" in variables:
        return "tidb"
    return "mariadb" if "MariaDB" in variables.get("version", "") else dialect


def claims(
    database: str, level: str, model: str, variables: Mapping[str, str] | None = None
) -> tuple[str, ...]:
    """The checks that a history of this model must pass.

    The database is named as `identify` does: ``postgresql``.
    """
    # the weak levels allow lost updates, so they promise nothing about the total
    if model == "bank":
        if level in ("read-committed", "read-uncommitted"):
            return ()
        return ("consistency.linearizable",)
    if (database, level) in SNAPSHOT or (
        level == "repeatable-read" and _innodb_snapshots(variables or {})
    ):
        return ("isolation.snapshot",)
    return (f"isolation.{level}",)


def known_to_lose_updates(database: str, level: str, variables: Mapping[str, str]) -> str | None:
    """Describes the server if it is known to lose updates at repeatable read.

    Its UPDATE then overwrites rows that are newer than its snapshot.
    """
    if level != "repeatable-read" or _innodb_snapshots(variables):
        return None
    if database == "tidb":
        if variables["tidb_txn_mode"].lower() == "pessimistic":
            return "TiDB in pessimistic mode"
        return None
    return {"mysql": "MySQL", "mariadb": "MariaDB without innodb_snapshot_isolation"}.get(database)


def _innodb_snapshots(variables: Mapping[str, str]) -> bool:
    return variables.get("innodb_snapshot_isolation") == "ON"
