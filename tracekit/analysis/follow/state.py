r"""The state machine of ``--follow``: its states, its events, and the only code that changes them.

Theory of operation
===================

Following works in rounds. A round reads the new bytes of each log and turns them into rows. It
then judges what it can, prints what is certain, and may save a checkpoint::

    bytes --> Input --> FollowedLog --> Checker --> Follower --> display, checkpoint
                |            |              \         /
          InputState      LogState           RunState

These classes report what has happened with ``state.handle(event)``, and ask which state they are
in. They never set a state themselves.

One enum for the whole state would be far too large, so it is split into independent *regions*.
Each region is a small enum, and `TRANSITIONS` says where each event leads from each of its states.
An event moves every region that knows it. If such a region does not allow the event in its present
state, the caller has a bug: `RefusedEventError` is raised, and nothing changes.

One input
---------

`Activity` tells a log that is being written from one that was merely read just now. If following
is stopped while a log is GROWING, the run was cut short, and its last line may be half written::

    CATCHING_UP --REACHED_END--> IDLE --GOT_BYTES--> GROWING        any --CLOSED--> CLOSED

Inputs may be read in another thread, one round ahead of the checker. That thread touches only
`InputState`, and tells the log what it saw through an `Arrival`.

One log
-------

`Reading` is how the latest read ended. The follower does not sleep while a log is BEHIND, and
returns when all have ENDED. An end is not final, because more lines may follow an end marker::

    BEHIND <--> CAUGHT_UP <--> ENDED

`Mode` is how bytes become rows. Some formats can only be read as a whole, so each reading replaces
the log's rows, and no window can have them. When they no longer fit, they are frozen as they are::

    STREAMED --REREAD--> REREAD --OUTGREW_MEMORY--> FROZEN

`Waiting` is whether windows wait for the log's watermark. A silent log must not make the rows of
the others pile up without limit::

    AWAITED --BACKLOG_FULL--> LEFT_BEHIND --GOT_ROWS--> AWAITED

`Loss` is whether lines are missing. A truncation only suggests that, since the next row may show
by its `seq` that none is. A CONFIRMED loss is final, and then no check can hold::

    NONE --LOSS_SUSPECTED--> SUSPECTED --SEQ_CONTINUED--> NONE
                                 +-------GAP_POSSIBLE---> CONFIRMED <--LINES_LOST-- any

The run
-------

`Phase` is the follower's life. Either way out of the loop leads to the final verdict::

    FOLLOWING --ALL_LOGS_ENDED--> ENDED ----FINISHED--> FINISHED
        +-------STOPPED---------> STOPPED --FINISHED--> FINISHED

`WindowedChecks` and `CollectedChecks` say whether judging again may find something new. They are
separate because checks that keep all rows take much longer, and so are judged less often.
`Checkpoint` says whether saving would change the file.

What is not here
----------------

Times, such as when the next save is due, only delay work that a state calls for. They stay with
the code that measures them. Whether a group of checks has given up belongs to its windows, which
large runs use too. A checkpoint stores only each log's `LogState`; the rest starts afresh.
"""

from collections.abc import Mapping, Sequence
from enum import Enum, auto
from typing import Any


class Event(Enum):
    """Something that has happened."""

    # To an input
    GOT_BYTES = auto()
    REACHED_END = auto()
    CLOSED = auto()

    # To a log
    FELL_BEHIND = auto()
    CAUGHT_UP = auto()
    CLOSED_WHILE_FULL = auto()
    ENDED = auto()
    RESUMED = auto()
    GOT_ROWS = auto()
    BACKLOG_FULL = auto()
    REREAD = auto()
    OUTGREW_MEMORY = auto()
    LOSS_SUSPECTED = auto()
    SEQ_CONTINUED = auto()
    GAP_POSSIBLE = auto()
    """Nothing can refute a suspected loss any more."""
    LINES_LOST = auto()

    # To the run
    LOG_CHANGED = auto()
    POSITION_MOVED = auto()
    JUDGED_WINDOWED = auto()
    JUDGED_COLLECTED = auto()
    POSTPONED = auto()
    """The rows so far cannot be judged until more arrive."""
    ADVANCED = auto()
    SAVED = auto()
    ALL_LOGS_ENDED = auto()
    STOPPED = auto()
    FINISHED = auto()


class Activity(Enum):
    """Whether an input has grown since it was first read to its end."""

    CATCHING_UP = auto()
    IDLE = auto()
    GROWING = auto()
    CLOSED = auto()


class Reading(Enum):
    """How the latest read of a log ended."""

    BEHIND = auto()
    CAUGHT_UP = auto()
    CLOSING = auto()
    """A pipe was closed while its buffer was full. It counts as both behind and ended."""
    ENDED = auto()


class Mode(Enum):
    """Whether a log's new rows are appended, replace the earlier ones, or are ignored."""

    STREAMED = auto()
    REREAD = auto()
    FROZEN = auto()


class Waiting(Enum):
    """Whether windows wait for a log."""

    AWAITED = auto()
    LEFT_BEHIND = auto()


class Loss(Enum):
    """Whether a log may lack lines."""

    NONE = auto()
    SUSPECTED = auto()
    CONFIRMED = auto()


class Phase(Enum):
    """How far the follower has come."""

    FOLLOWING = auto()
    ENDED = auto()
    STOPPED = auto()
    FINISHED = auto()


class WindowedChecks(Enum):
    """Whether the checks that work in windows have seen the latest rows."""

    STALE = auto()
    CURRENT = auto()


class CollectedChecks(Enum):
    """Whether the checks that keep all rows have seen the latest ones."""

    STALE = auto()
    CURRENT = auto()


class Checkpoint(Enum):
    """Whether the checkpoint has the latest progress."""

    STALE = auto()
    CURRENT = auto()


_AFTER_ANY_READ = {
    Event.FELL_BEHIND: Reading.BEHIND,
    Event.CAUGHT_UP: Reading.CAUGHT_UP,
    Event.CLOSED_WHILE_FULL: Reading.CLOSING,
    Event.ENDED: Reading.ENDED,
    Event.RESUMED: Reading.BEHIND,
}

TRANSITIONS: Mapping[Enum, Mapping[Event, Enum]] = {
    # One input
    Activity.CATCHING_UP: {
        Event.GOT_BYTES: Activity.CATCHING_UP,
        Event.REACHED_END: Activity.IDLE,
        Event.CLOSED: Activity.CLOSED,
    },
    Activity.IDLE: {
        Event.GOT_BYTES: Activity.GROWING,
        Event.REACHED_END: Activity.IDLE,
        Event.CLOSED: Activity.CLOSED,
    },
    Activity.GROWING: {
        Event.GOT_BYTES: Activity.GROWING,
        Event.REACHED_END: Activity.GROWING,
        Event.CLOSED: Activity.CLOSED,
    },
    Activity.CLOSED: {},
    # One log
    Reading.BEHIND: _AFTER_ANY_READ,
    Reading.CAUGHT_UP: _AFTER_ANY_READ,
    Reading.CLOSING: {Event.ENDED: Reading.ENDED},
    Reading.ENDED: _AFTER_ANY_READ,
    Mode.STREAMED: {Event.REREAD: Mode.REREAD},
    Mode.REREAD: {Event.REREAD: Mode.REREAD, Event.OUTGREW_MEMORY: Mode.FROZEN},
    Mode.FROZEN: {},
    Waiting.AWAITED: {Event.BACKLOG_FULL: Waiting.LEFT_BEHIND, Event.GOT_ROWS: Waiting.AWAITED},
    Waiting.LEFT_BEHIND: {Event.BACKLOG_FULL: Waiting.LEFT_BEHIND, Event.GOT_ROWS: Waiting.AWAITED},
    Loss.NONE: {
        Event.LOSS_SUSPECTED: Loss.SUSPECTED,
        Event.GAP_POSSIBLE: Loss.NONE,
        Event.LINES_LOST: Loss.CONFIRMED,
        Event.OUTGREW_MEMORY: Loss.CONFIRMED,
    },
    Loss.SUSPECTED: {
        Event.LOSS_SUSPECTED: Loss.SUSPECTED,
        Event.SEQ_CONTINUED: Loss.NONE,
        Event.GAP_POSSIBLE: Loss.CONFIRMED,
        Event.LINES_LOST: Loss.CONFIRMED,
        Event.OUTGREW_MEMORY: Loss.CONFIRMED,
    },
    Loss.CONFIRMED: {
        Event.LOSS_SUSPECTED: Loss.CONFIRMED,
        Event.GAP_POSSIBLE: Loss.CONFIRMED,
        Event.LINES_LOST: Loss.CONFIRMED,
        Event.OUTGREW_MEMORY: Loss.CONFIRMED,
    },
    # The run
    Phase.FOLLOWING: {Event.ALL_LOGS_ENDED: Phase.ENDED, Event.STOPPED: Phase.STOPPED},
    Phase.ENDED: {Event.FINISHED: Phase.FINISHED},
    Phase.STOPPED: {Event.FINISHED: Phase.FINISHED},
    Phase.FINISHED: {},
    WindowedChecks.STALE: {
        Event.LOG_CHANGED: WindowedChecks.STALE,
        Event.JUDGED_WINDOWED: WindowedChecks.CURRENT,
        Event.POSTPONED: WindowedChecks.CURRENT,
    },
    WindowedChecks.CURRENT: {
        Event.LOG_CHANGED: WindowedChecks.STALE,
        Event.POSTPONED: WindowedChecks.CURRENT,
    },
    CollectedChecks.STALE: {
        Event.LOG_CHANGED: CollectedChecks.STALE,
        Event.JUDGED_COLLECTED: CollectedChecks.CURRENT,
        Event.POSTPONED: CollectedChecks.CURRENT,
    },
    CollectedChecks.CURRENT: {
        Event.LOG_CHANGED: CollectedChecks.STALE,
        Event.POSTPONED: CollectedChecks.CURRENT,
    },
    Checkpoint.STALE: {
        Event.POSITION_MOVED: Checkpoint.STALE,
        Event.ADVANCED: Checkpoint.STALE,
        Event.SAVED: Checkpoint.CURRENT,
    },
    Checkpoint.CURRENT: {
        Event.POSITION_MOVED: Checkpoint.STALE,
        Event.ADVANCED: Checkpoint.STALE,
        Event.SAVED: Checkpoint.CURRENT,
    },
}
"""For each state, the events that it allows and where they lead."""

_REGIONS_OF = {
    event: {type(state) for state, allowed in TRANSITIONS.items() if event in allowed}
    for event in Event
}


class RefusedEventError(Exception):
    """An event was reported in a state in which it cannot happen."""


class Machine:
    """Is in one state of each of its regions. ``Loss.NONE in machine`` asks for a state."""

    def __init__(self, *states: Enum) -> None:
        self._states = {type(state): state for state in states}

    def __contains__(self, state: Enum) -> bool:
        return self._states[type(state)] is state

    def __repr__(self) -> str:
        return f"{type(self).__name__}({', '.join(map(str, self.states))})"

    @property
    def states(self) -> tuple[Enum, ...]:
        """The present state of each region."""
        return tuple(self._states.values())

    def handle(self, event: Event) -> None:
        """Moves the regions that know an event. Raises RefusedEventError if one cannot move."""
        try:
            targets = {
                region: TRANSITIONS[self._states[region]][event] for region in _REGIONS_OF[event]
            }
        except KeyError:
            raise RefusedEventError(f"{event} cannot happen to {self!r}") from None
        self._states.update(targets)


class InputState(Machine):
    """The state of an `Input`."""

    def __init__(self) -> None:
        super().__init__(Activity.CATCHING_UP)


class RunState(Machine):
    """The state that the checker and the follower share."""

    def __init__(self) -> None:
        super().__init__(
            Phase.FOLLOWING, WindowedChecks.STALE, CollectedChecks.STALE, Checkpoint.STALE
        )


class LogState(Machine):
    """The state of a `FollowedLog`, with the reason for its `Loss`."""

    def __init__(
        self,
        reading: Reading = Reading.BEHIND,
        mode: Mode = Mode.STREAMED,
        waiting: Waiting = Waiting.AWAITED,
        loss: Loss = Loss.NONE,
        reason: str = "",
    ) -> None:
        super().__init__(reading, mode, waiting, loss)
        self._reason = reason

    def handle(self, event: Event, reason: str = "") -> None:
        """Also takes the reason for a loss. It counts only if the event changes the `Loss`."""
        before = self._states[Loss]
        super().handle(event)
        if reason and before not in self:
            self._reason = reason

    @property
    def reading(self) -> Enum:
        """Its state of `Reading`."""
        return self._states[Reading]

    @property
    def is_behind(self) -> bool:
        """Whether more can be read at once."""
        return self.reading in (Reading.BEHIND, Reading.CLOSING)

    @property
    def has_ended(self) -> bool:
        """Whether the log is closed, or stops with its end marker."""
        return self.reading in (Reading.ENDED, Reading.CLOSING)

    @property
    def lost(self) -> str:
        """The reason for a confirmed loss, or else an empty string."""
        return self._reason if Loss.CONFIRMED in self else ""

    @classmethod
    def joined(cls, states: Sequence[LogState]) -> LogState:
        """Returns the state of one log that stands for several that are reread."""
        stored = states[0].to_stored() | {
            "has_more": any(state.is_behind for state in states),
            "has_ended": all(state.has_ended for state in states),
            "lost": next((state.lost for state in states if state.lost), ""),
        }
        return cls.from_stored(stored)

    # Checkpoints store a state as flags, whose names never change.

    def to_stored(self) -> dict[str, Any]:
        """Returns the fields that a checkpoint has for this state."""
        return {
            "has_more": self.is_behind,
            "has_ended": self.has_ended,
            "lost": self.lost,
            "maybe_lost": self._reason if Loss.SUSPECTED in self else "",
            "is_left_behind": Waiting.LEFT_BEHIND in self,
            "is_reread": Mode.REREAD in self,
            "is_frozen": Mode.FROZEN in self,
        }

    @classmethod
    def from_stored(cls, stored: Mapping[str, Any]) -> LogState:
        """Does the opposite of `to_stored`."""
        reading = _AFTER_ANY_READ[event_after_read(stored["has_more"], stored["has_ended"])]
        waiting = Waiting.LEFT_BEHIND if stored["is_left_behind"] else Waiting.AWAITED

        mode = Mode.STREAMED
        if stored["is_frozen"]:
            mode = Mode.FROZEN
        elif stored["is_reread"]:
            mode = Mode.REREAD

        loss = Loss.NONE
        if stored["lost"]:
            loss = Loss.CONFIRMED
        elif stored["maybe_lost"]:
            loss = Loss.SUSPECTED
        return cls(reading, mode, waiting, loss, stored["lost"] or stored["maybe_lost"])


def event_after_read(has_more: bool, has_ended: bool) -> Event:
    """Returns the event that tells a log how a read ended."""
    if has_ended:
        return Event.CLOSED_WHILE_FULL if has_more else Event.ENDED
    return Event.FELL_BEHIND if has_more else Event.CAUGHT_UP
