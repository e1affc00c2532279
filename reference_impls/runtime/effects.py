"""What a process asks its runtime to do, as plain data.

A protocol never touches a socket, a clock or a disk.

A *step* is one call of `on_start`, `on_message` or `on_timer`. It returns its effects in the order
in which they must happen. A process may crash between any two of them, so what must survive together
belongs in one `Persist`. The simulator does that with the fault ``mid-step-crash``
(`crash_points.py`). A real process may be killed after any row of a step, and its stable state then
matches the rows that it recorded (`tcp/storage.py`).

Steps become rows of the trace as follows:

* The cause of the step is one row: ``receive``, ``internal`` (a timer or the first start) or
  ``restart``.
* An unnamed `Note` describes the result of the cause, and its fields are merged into the cause's
  row. A receive, the resulting state and the resulting log change are therefore one row, and no
  reader sees one without the others. Timers and starts have no name of their own, so their first
  Note is merged into the row and names it.
* Every other Note is an ``internal`` row, every Send and Reply a ``send`` row, and every Operation
  a row of its kind.
* A timer without a Note, such as a heartbeat, has no row. Only its sends do.

A process that emits Persist, Note() and Send in this order therefore responds only after what it
promises is both stable and recorded.
"""

from collections.abc import Mapping, Sequence
from typing import Any, Literal, NamedTuple, Protocol


class Message(Protocol):
    """An immutable message between processes. It provides the name and the fields of its rows."""

    @property
    def event(self) -> str:
        """The name of its send and receive rows, such as ``raft.request_vote``."""

    def fields(self) -> Mapping[str, Any]:
        """The protocol's fields for those rows."""


class Send(NamedTuple):
    """Send a message to another process. It may be lost, delayed or duplicated."""

    to: str
    message: Message


class Reply(NamedTuple):
    """Respond to a client, over the channel on which its request arrived."""

    to: str
    message: Message


class SetTimer(NamedTuple):
    """Call `on_timer(name)` once, after a delay on the process's own clock.

    Replaces a timer of the same name.
    """

    name: str
    delay_ns: int


class CancelTimer(NamedTuple):
    """Cancel a timer, if one of that name is running."""

    name: str


class Persist(NamedTuple):
    """Write to stable storage before the next effect.

    This covers named cells, and the log from index `log_from` (1-based) on.

    If `log_from` is 0, the log is unchanged.
    """

    cells: Mapping[str, Any]
    log_from: int = 0
    entries: Sequence[Any] = ()


class Note(NamedTuple):
    """Record fields. Without a name, they are merged into the row of the step's cause."""

    fields: Mapping[str, Any]
    name: str = ""


class Operation(NamedTuple):
    """Record that a client's operation starts (invoke) or ends (ok, fail, info).

    `value`: JSON. If `f` is ``txn``, it is the list of the steps ``[f, key, value]``.
    `server`: the replica whose response completed the operation, if that matters.
    """

    kind: Literal["invoke", "ok", "fail", "info"]
    op: int
    f: str
    key: str
    value: str | None
    server: str | None = None


class Done(NamedTuple):
    """The process has finished."""


Effect = Send | Reply | SetTimer | CancelTimer | Persist | Note | Operation | Done
