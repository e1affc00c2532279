"""What each domain declares about its fields and events."""

from collections.abc import Callable, Mapping
from dataclasses import field
from typing import Any

from tracekit.base.immutable import immutable_value
from tracekit.trace.schema import Field
from tracekit.vocabulary.expected import SORT, Expected, name_with
from tracekit.vocabulary.state import State
from tracekit.vocabulary.verbs import Evidence, Verb


@immutable_value
class Phase:
    """A number that all processes advance together, such as a term.

    Diagrams color each process's lane by it.

    Attributes
    ----------
    number: the field that holds it, such as ``raft.term``.
    word: its name in a sentence, such as ``term``.
    role, leader: the field and the value by which a process says that it leads.
    """

    number: str
    word: str
    role: str = ""
    leader: str = ""


@immutable_value
class Vocabulary:
    """One domain's fields and event names, and how its events are described.

    Attributes
    ----------
    domain: the prefix of all its names, without the dot.
    fields: its columns.
    events: the meaning of each event name.
    describe: describes an event in a few words, given its name and fields: ``leads term 4``.
    phase: the number that its processes advance together, if any.
    progress: the field that says how far a process has got in a log.
    expected: the fields that its events must have. All others are optional. See `expectations` for
        the default.
    empty_means_none: the fields in which the empty string is a value, such as a vote for nobody.
    verbs: its words in ``--line``.
    evidence: the checks that such lines make required.
    state: what is shown as a process's state. By default, that is the latest value of each field.
    shared: the fields, besides ``message_*``, that are equal at a send and at its receives.
    """

    domain: str
    summary: str
    fields: tuple[Field, ...]
    events: Mapping[str, str]
    describe: Callable[[str, Mapping[str, Any]], str] = field(default=lambda name, fields: name)
    phase: Phase | None = None
    progress: str = ""
    expected: tuple[Expected, ...] | None = None
    empty_means_none: tuple[str, ...] = ()
    verbs: Mapping[str, Verb] = field(default_factory=dict, kw_only=True)
    evidence: Evidence = field(default_factory=dict, kw_only=True)
    state: State | None = field(default=None, kw_only=True)
    shared: tuple[str, ...] = field(default=(), kw_only=True)

    def expectations(self) -> tuple[Expected, ...]:
        """Returns `expected`, or else the default expectations.

        By default, an event has a name, and every field that another event of its sort has.
        """
        if self.expected is not None:
            return self.expected
        names = tuple(field.name for field in self.fields)
        return Expected(names, (f"{self.domain}.*",), like=SORT), name_with(*names)
