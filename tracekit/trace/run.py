"""What a trace declares about its run, apart from events: the metadata entry ``tracekit.run``."""

import json
from collections.abc import Collection, Iterable, Mapping
from dataclasses import field, fields, replace
from fnmatch import fnmatchcase
from typing import Any

from tracekit.base.immutable import public_value
from tracekit.base.nesting import NestingError, parse_shallow
from tracekit.base.statements import Statement, Why, facts_of
from tracekit.errors import TracekitError
from tracekit.trace.provenance.marks import DESCRIBED, PRINTED, STAMP, Marks
lazy from tracekit.trace.provenance.stored_sentences import load_question

SUBJECTS = "subjects"
"""The fact of an open question that concerns only the checks of some subjects."""
IN_TURN = "calls in turn"
"""Among those subjects, this says that the question is whether a process makes one call at a time."""
STORED_SUBJECTS = "tracekit.subjects"
"""The key of the stored entry that has those subjects, by question."""

DEFAULTS = "defaults"
"""The claim that keeps the default checks. A protocol's other rules then count as far as the run
has the evidence."""

NAMED_ONLY = frozenset({"broadcast.causal-order", "channel.causal-order", "snapshot.consistent"})
"""The checks that a glob such as ``channel.*`` leaves out, because stored traces claim such
globs without meaning these checks."""
PROGRESS = "progress"
"""The check that only its own name selects, and that adds to the checks that are required anyway."""
DECLARED = "one_recorder"
"""The fact that the user has declared line order to be real time."""
MACHINE = "machine "
"""The start of the name of a source that a recorder or a mapping declares to be one clock."""
UNORDERED = "unordered"
"""The fact that line order says nothing about different processes."""


def about_subjects(question: str, subjects: Collection[str]) -> str:
    """Limits a question to the checks of some subjects. Without any, it concerns every check."""
    if not subjects:
        return question
    facts = {**facts_of(question), SUBJECTS: tuple(sorted(subjects))}
    return Statement(Why.OPEN_QUESTION, question, **facts)


def names_check(claim: str, check: str) -> bool:
    """Whether a claim is a check's name, a glob that matches it, or its family."""
    family, _, rule = check.partition(".")
    if check in NAMED_ONLY and not claim.endswith(f".{rule}"):
        return False
    return fnmatchcase(check, claim) or family == claim


@public_value
class Run:
    """Declared facts about a run. All are optional, and nothing undeclared is assumed silently.

    Attributes
    ----------
    system, protocol, network: names for people. In our own runs, `protocol` is one of
        ``tracekit list protocols``.
    seed, command: how to reproduce the run.
    n, f: how many processes run the protocol, and how many of them may be faulty.
    byzantine: processes known not to follow the protocol. Rules apply only to the others.
    claims: globs of the checks that the run promises to pass. None means undeclared; an empty tuple
        claims nothing. They replace the default checks, unless `DEFAULTS` is among them.
    undecidable: globs of checks that this kind of recording may lack evidence for. They do not
        count if they are UNKNOWN for that reason alone.
    unsure, unread: open questions of a mapping. While `unsure` has one, no check is violated. While
        `unread` has one, no check holds.
    model: the sequential specification of the recorded operations, such as ``kv``.
    clocks: by process, the name of its clock domain or ``{"skew_ns": bound}``.
    coverage: by process, ``{"start": bool, "end": bool}``: whether its first and last events were
        recorded.
        ``"all": true`` adds that it left out no sort of event that other processes record.
    channels: ``{"reliable": bool, "fifo": bool, "causal": bool, "duplicates": bool}``, as far as
        declared.
    bounds: ``{"delay_ns": int, "skew_ns": int, ...}``, as far as declared.
    quiescent: whether the run was left idle until nothing changed. None means undeclared.
    broken_assumptions: the protocol's assumptions that the recorder knows the run to break.
    other: keys that this version does not know, kept unchanged.
    repeats: whether equal lines are separate events (``keep``) or one line shipped twice
        (``drop``). ``unknown`` says that a converter numbered the rows, so their numbers do not
        tell.
    model_inferred: whether a reader or a recorder chose `model`, so that results do not call it
        declared.
    spelling_matters: whether two spellings of a number, such as 1.1 and 1.10, are different values.
        None means undeclared.
    ignored_columns: the user's own columns that have no bearing on any check.
    sources: by process, the log or the machine whose clock gave its times. The processes that it
        leaves out share one source.
    """

    system: str | None = None
    protocol: str | None = None
    network: str | None = None
    seed: int | None = None
    command: str | None = None
    n: int | None = None
    f: int | None = None
    byzantine: tuple[str, ...] = ()
    claims: tuple[str, ...] | None = None
    undecidable: tuple[str, ...] = ()
    unsure: tuple[str, ...] = ()
    unread: tuple[str, ...] = ()
    model: str | None = None
    clocks: Mapping[str, Any] = field(default_factory=dict)
    coverage: Mapping[str, Mapping[str, bool]] = field(default_factory=dict)
    channels: Mapping[str, bool] = field(default_factory=dict)
    bounds: Mapping[str, int] = field(default_factory=dict)
    quiescent: bool | None = None
    broken_assumptions: tuple[str, ...] = ()
    other: Mapping[str, Any] = field(default_factory=dict)
    repeats: str | None = field(default=None, kw_only=True)
    model_inferred: bool | None = field(default=None, kw_only=True)
    spelling_matters: bool | None = field(default=None, kw_only=True)
    ignored_columns: tuple[str, ...] = field(default=(), kw_only=True)
    sources: Mapping[str, str] = field(default_factory=dict, kw_only=True)

    @property
    def partial(self) -> frozenset[str]:
        """Processes whose start or end is declared missing."""
        return frozenset(
            name
            for name, part in self.coverage.items()
            if not (part.get("start", True) and part.get("end", True))
        )

    @property
    def marks(self) -> Marks:
        """What tracekit itself has noted in `other`."""
        return Marks(self.other)

    def with_mark(self, key: str, value: object = True) -> Run:
        """The same run with one more entry in `other`."""
        return replace(self, other={**self.other, key: value})

    def without_marks(self, *keys: str) -> Run:
        """The same run without some entries of `other`."""
        kept = {key: value for key, value in self.other.items() if key not in keys}
        return replace(self, other=kept)

    def with_sources_renamed(self, renamed: Iterable[tuple[str, str]]) -> Run:
        """The same run with sources for only the new names among pairs (old, new) of processes."""
        sources = {new: self.sources[old] for old, new in renamed if old in self.sources}
        return replace(self, sources=sources)

    @property
    def is_described(self) -> bool:
        """Whether the user has chosen which sorts of events to read.

        If so, other events are missing on purpose.
        """
        return bool(self.other.get(DESCRIBED))

    @property
    def is_printed(self) -> bool:
        """Whether the events are a program's own print statements, and not a recorder's."""
        return self.is_described or self.other.get(PRINTED) is True

    def inferring(self, model: str | None) -> Run:
        """The same run with a model that nobody declared. Without one, it is unchanged."""
        return replace(self, model=model, model_inferred=True) if model else self

    def may_not_decide(self, check: str) -> bool:
        """Whether the run says that this kind of recording may lack the evidence for a check."""
        return self._is_extra_default(check) or any(
            fnmatchcase(check, glob) for glob in self.undecidable
        )

    def _is_extra_default(self, check: str) -> bool:
        """Claims list the rules of a protocol that the log's fields decide.

        Many logs have no ids for `channel`.
        """
        if self.claims is None or DEFAULTS not in self.claims or self.is_claimed(check):
            return False
        return check.partition(".")[0] in {
            "channel",
            *(claim.partition(".")[0] for claim in self.claims),
        }

    def is_claimed(self, check: str) -> bool:
        """Whether a claim names a check, by its name, a glob or its family."""
        return any(names_check(claim, check) for claim in self.claims or ())

    @classmethod
    def from_json(cls, text: str | bytes, at: str) -> Run:
        """Parses the metadata entry of a file.

        Raises
        ------
        TracekitError: TK107 if the entry is not a JSON object, or a known key has the wrong type.
        """
        try:
            raw = parse_shallow(json.loads, text)
        except NestingError as error:
            raise TracekitError(
                "TK107", "the metadata is nested too deeply", at=at, found=str(error)
            ) from None
        except ValueError as error:
            raise TracekitError(
                "TK107", "the metadata entry tracekit.run is not JSON", at=at, found=str(error)
            ) from None
        if not isinstance(raw, dict):
            raise TracekitError(
                "TK107", "the metadata entry tracekit.run is not a JSON object", at=at
            )
        known: dict[str, Any] = {}
        for entry in fields(cls):
            if entry.name == "other" or raw.get(entry.name) is None:
                continue
            if entry.name == "sources" and not isinstance(raw["sources"], dict):
                continue  # Earlier releases left this key to the user.
            value = raw.pop(entry.name)
            wanted, name = _SHAPES[entry.name]
            if not wanted(value):
                raise TracekitError(
                    "TK107",
                    f"tracekit.run: {entry.name} has the wrong type",
                    at=at,
                    found=json.dumps(value)[:80],
                    want=name,
                )
            known[entry.name] = tuple(value) if isinstance(value, list) else value

        raw.pop(STAMP, None)  # It is about the file, and would be untrue of a copy.
        subjects = raw.pop(STORED_SUBJECTS, None)
        if not isinstance(subjects, dict) or not all(map(_is_texts, subjects.values())):
            subjects = {}
        for key in known.keys() & {"unsure", "unread"}:
            known[key] = tuple(
                about_subjects(load_question(one), subjects.get(one, ())) for one in known[key]
            )
        return cls(**known, other=raw)

    def to_json(self) -> str:
        """The entry as canonical JSON: sorted keys, nothing that was not declared."""
        out = dict(self.other)
        for entry in fields(self):
            value = getattr(self, entry.name)
            if (
                entry.name == "other"
                or value is None
                or (entry.name != "claims" and value in ({}, ()))
            ):
                continue
            out[entry.name] = list(value) if isinstance(value, tuple) else value
        if subjects := _subjects_by_question((*self.unsure, *self.unread)):
            out[STORED_SUBJECTS] = subjects
        return json.dumps(out, sort_keys=True, separators=(",", ":"), ensure_ascii=False)


def _subjects_by_question(questions: Collection[str]) -> dict[str, list[str]]:
    """Leaves out the questions that concern every check, even if only once."""
    general = {question for question in questions if SUBJECTS not in facts_of(question)}
    subjects: dict[str, set[str]] = {}
    for question in questions:
        if question not in general:
            subjects.setdefault(question, set()).update(facts_of(question)[SUBJECTS])
    return {question: sorted(own) for question, own in subjects.items()}


def _is_texts(value: object) -> bool:
    return isinstance(value, list) and all(isinstance(v, str) for v in value)


def _is_int(value: object) -> bool:
    return isinstance(value, int) and not isinstance(value, bool)


def _maps_to(kind: type) -> Any:
    def has_kind(value: Any) -> bool:
        if isinstance(value, bool) and kind is not bool:  # Python counts a bool as an int.
            return False
        return isinstance(value, kind)

    return lambda table: isinstance(table, dict) and all(map(has_kind, table.values()))


def _is_span(value: object) -> bool:
    """Whether this is an integer within 2^62, like the times that it is compared with."""
    return isinstance(value, int) and not isinstance(value, bool) and abs(value) < 1 << 62


def _are_bounds(value: object) -> bool:
    return isinstance(value, dict) and all(_is_span(v) for v in value.values())


def _are_clocks(value: object) -> bool:
    return isinstance(value, dict) and all(
        isinstance(v, str) or (isinstance(v, dict) and _is_span(v.get("skew_ns", 0)))
        for v in value.values()
    )


_TEXT = (lambda v: isinstance(v, str), "a string")
_INT = (_is_int, "an integer")
_TEXTS = (_is_texts, "a list of strings")
_SHAPES: dict[str, tuple[Any, str]] = {
    "system": _TEXT,
    "protocol": _TEXT,
    "network": _TEXT,
    "command": _TEXT,
    "model": _TEXT,
    "repeats": (lambda v: v in ("keep", "drop", "unknown"), '"keep" or "drop"'),
    "seed": _INT,
    "n": _INT,
    "f": _INT,
    "byzantine": _TEXTS,
    "claims": _TEXTS,
    "undecidable": _TEXTS,
    "unsure": _TEXTS,
    "unread": _TEXTS,
    "ignored_columns": _TEXTS,
    "broken_assumptions": _TEXTS,
    "clocks": (_are_clocks, 'a domain or {"skew_ns": integer below 2^62} by process'),
    "coverage": (
        lambda v: isinstance(v, dict) and all(_maps_to(bool)(w) for w in v.values()),
        'an object of {"start": bool, "end": bool} by process',
    ),
    "sources": (_maps_to(str), "an object of strings"),
    "channels": (_maps_to(bool), "an object of booleans"),
    "bounds": (_are_bounds, "an object of integers between -2^62 and 2^62"),
    "model_inferred": (lambda v: isinstance(v, bool), "a boolean"),
    "spelling_matters": (lambda v: isinstance(v, bool), "a boolean"),
    "quiescent": (lambda v: isinstance(v, bool), "a boolean"),
}
