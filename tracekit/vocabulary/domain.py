"""What each domain declares about its fields and events."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import field
from typing import Any

from tracekit.base.immutable import immutable_value
from tracekit.trace.schema import Field


@immutable_value
class Phase:
    """A number that all processes count up together, one of which may lead: what colours their lanes in pictures.

    Attributes
    ----------
    number: the field that has it: ``raft.term``; word: what it is called: ``term``.
    role, leader: the field, and its value, by which a process says that it leads.
    """

    number: str
    word: str
    role: str = ""
    leader: str = ""


@immutable_value
class Vocabulary:
    """One domain: its fields, its event names with their meaning, and how an event reads in a sentence.

    Attributes
    ----------
    domain: the prefix of all its names, without the dot.
    fields: its columns.
    events: event name -> meaning.
    describe: a few words for an event of the domain, from its name and recorded fields: ``leads term 4``.
    phase: what its processes count up together, if anything.
    progress: the field that says how far a process has come in a log.
    """

    domain: str
    summary: str
    fields: tuple[Field, ...]
    events: Mapping[str, str]
    describe: Callable[[str, Mapping[str, Any]], str] = field(default=lambda name, fields: name)
    phase: Phase | None = None
    progress: str = ""
