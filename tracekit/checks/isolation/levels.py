"""The isolation levels, and what each demands."""

from tracekit.base.immutable import immutable_value


@immutable_value
class Level:
    """An isolation level.

    Attributes
    ----------
    strong: every transaction reads one state of the store: the latest or, with `snapshots`, an
        earlier one.
    sessions: that state includes the client's earlier transactions.
    real_time: it includes every transaction that committed before this one began.
    phantoms: keys that a scan did not return are not protected.
    """

    name: str
    strong: bool = True
    snapshots: bool = False
    sessions: bool = False
    real_time: bool = False
    phantoms: bool = False


LEVELS = {
    level.name: level
    for level in (
        Level("read-uncommitted", strong=False),
        Level("read-committed", strong=False, sessions=True),
        Level("read-atomic", strong=False, sessions=True),
        Level("causal", strong=False, sessions=True),
        Level("snapshot", snapshots=True),
        Level("strong-session-snapshot", snapshots=True, sessions=True),
        Level("strong-snapshot", snapshots=True, sessions=True, real_time=True),
        Level("repeatable-read", phantoms=True),
        Level("serializable"),
        Level("strong-session-serializable", sessions=True),
        Level("strict-serializable", sessions=True, real_time=True),
    )
}
