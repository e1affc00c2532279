"""Guesses as data: what was chosen where the input is silent, and which other readings it suggests.

A reader lists its guesses in `Trace.inferred`, and a check in `CheckResult.rests_on`.
`tracekit.analysis.verdicts.weighing` tries the alternatives, so that no guess decides a verdict.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import Field, field, replace
from functools import partial
from typing import Any, ClassVar, Protocol, Self

from tracekit.base.immutable import immutable
from tracekit.base.statements import Assumed, Code, Key, Statement, worded

ANY_FIELD = "*"
"""In place of a field's name: it could be any field, so it concerns every check."""

# The verdicts that another reading may reverse, spelled as in `Verdict`.
PASS = "holds"
VIOLATION = "violated"

RIVALS = "rivals"
"""The fact of a guess whose alternatives have other checks, so that only the verdicts of the whole
run compare."""
DRAFT = "draft"
"""The fact of a drafted guess that holds its mapping. It is not plain data, so it is not stored."""
READ_WHOLE = "analyze the log without --max-memory or --follow"
IN_LINE_ORDER = "events happened in the order of their lines"
IS_WRONG = worded("it is not", "that is wrong")
SHARED_SERVERS = "the tests share their servers"
SEPARATE_TESTS = "--separate-tests"
ONE_AT_A_TIME = "run one test at a time, or save each test's output in a separate file"
SETTLED = "settles_order"
"""The fact of a guess that changes or questions the order in which a log was read."""


class HasGuesses(Protocol):
    """All that this file needs of a `Trace`, which is defined in terms of guesses."""

    __dataclass_fields__: ClassVar[dict[str, Field[Any]]]

    @property
    def inferred(self) -> tuple[str, ...]:
        """What its reader has assumed."""


@immutable
class Alternative:
    """Another reading of the input. It is plausible only if something in the input points to it.

    Attributes
    ----------
    reading: a clause that can follow "if", such as ``the number names the thread``.
    evidence: a clause that says what points to it, such as ``no two threads use the same number``.
    declare: the option or mapping line that chooses it.
    reread: returns the trace as this reading has it.
    options: the fields of `Options` that this reading sets.
    reverses: the verdicts that it may reverse.
    fields: for a reading that cannot be tried, the fields that it changes. Only checks that read
        one are affected. A reading without fields is not tried: it is there to be declared.
    """

    reading: str
    evidence: str
    declare: str
    reread: Callable[[], Any] | None = None
    options: Mapping[str, Any] = field(default_factory=dict)
    reverses: tuple[str, ...] = (PASS, VIOLATION)
    fields: tuple[str, ...] = (ANY_FIELD,)

    @property
    def can_be_tried(self) -> bool:
        """Whether the checks can be run under this reading."""
        return self.reread is not None or bool(self.options)

    def then[TraceT: HasGuesses](self, change: Callable[[TraceT], TraceT]) -> Alternative:
        """The same reading of a trace that is changed after it was read."""
        reread = self.reread
        if reread is None:
            return self
        return replace(self, reread=partial(_read_and_change, reread, change))


class Guess(Statement):
    """An assumption that the user can replace with a declaration. It reads ``chosen (evidence)``.

    Attributes
    ----------
    chosen: what was chosen, such as ``model: kv``.
    evidence: why, in a few words: ``inferred from the calls``, or ``assumed`` for a documented
        default.
    declare: the option or mapping line that declares it, such as ``--model kv``.
    alternatives: the other plausible readings. A guess without any stands, and is only printed.
    """

    chosen: str
    evidence: str
    declare: str
    alternatives: tuple[Alternative, ...]

    def __new__(
        cls,
        code: Code,
        chosen: str,
        evidence: str,
        declare: str,
        alternatives: Sequence[Alternative] = (),
        **facts: Any,
    ) -> Self:
        guess = super().__new__(cls, code, f"{chosen} ({evidence})", **facts)
        guess.chosen = chosen
        guess.evidence = evidence
        guess.declare = declare
        guess.alternatives = tuple(alternatives)
        return guess

    def __reduce__(self) -> tuple[Any, ...]:
        return Guess, (self.code, self.chosen, self.evidence, self.declare), vars(self.untriable())

    def reduce_with_readings(self) -> tuple[Any, ...]:
        """Tells `pickle` to keep the alternatives ready to be tried.

        Pickling fails if one of them cannot travel.
        """
        return Guess, (self.code, self.chosen, self.evidence, self.declare), vars(self)

    def with_alternatives(self, alternatives: Iterable[Alternative]) -> Guess:
        """The same choice among other readings."""
        return Guess(
            self.code, self.chosen, self.evidence, self.declare, tuple(alternatives), **self.facts
        )

    def with_evidence(self, reword: Callable[[str], str]) -> Guess:
        """The same guess, with other words for its evidence and that of its alternatives."""
        others = [replace(other, evidence=reword(other.evidence)) for other in self.alternatives]
        return Guess(
            self.code, self.chosen, reword(self.evidence), self.declare, others, **self.facts
        )

    def untriable(self) -> Guess:
        """The guess with alternatives that can be named but not tried. It outlives its input."""
        others = (replace(other, reread=None, options={}) for other in self.alternatives)
        return self.with_alternatives(others)

    def frozen(self) -> Guess:
        """The untriable guess as plain data, which can be stored."""
        others = self.alternatives and self.untriable().alternatives
        facts = {name: fact for name, fact in self.facts.items() if name != DRAFT}
        return Guess(self.code, self.chosen, self.evidence, self.declare, others, **facts)

    def to_json(self) -> dict[str, Any]:
        """The guess's part of the JSON contract."""
        return {
            "code": str(self.code),
            "chosen": self.chosen,
            "evidence": self.evidence,
            "declare": self.declare,
            "alternatives": [
                {"reading": other.reading, "evidence": other.evidence, "declare": other.declare}
                for other in self.alternatives
            ],
        }


def guess_shared_servers(evidence: str, separate: str = SEPARATE_TESTS) -> Guess:
    """Returns the guess that the tests in a log are about one system.

    separate: the step that checks each test by itself.
    """
    other = Alternative("each test has its own", evidence, separate, reverses=(VIOLATION,))
    return Guess(
        Assumed.READER, SHARED_SERVERS, "assumed", "--join", [other], key=Key.SHARED_SERVERS
    )


def guesses_among(statements: Iterable[str]) -> list[Guess]:
    """The statements that are guesses."""
    return [statement for statement in statements if isinstance(statement, Guess)]


def with_evidence(statements: Iterable[str], reword: Callable[[str], str]) -> tuple[str, ...]:
    """The statements, with other words for the evidence of those that are guesses."""
    return tuple(one.with_evidence(reword) if isinstance(one, Guess) else one for one in statements)


def in_every_reading[TraceT: HasGuesses](
    change: Callable[[TraceT], TraceT], trace: TraceT
) -> TraceT:
    """Changes a trace, and arranges the same change for each of its other readings."""
    changed = change(trace)
    if not any(guess.alternatives for guess in guesses_among(trace.inferred)):
        return changed
    inferred = tuple(
        phrase.with_alternatives(other.then(change) for other in phrase.alternatives)
        if isinstance(phrase, Guess) and phrase in trace.inferred
        else phrase
        for phrase in changed.inferred
    )
    return replace(changed, inferred=inferred)


def _read_and_change[TraceT: HasGuesses](
    reread: Callable[[], TraceT], change: Callable[[TraceT], TraceT]
) -> TraceT:
    return in_every_reading(change, reread())


def joint_guesses[TraceT: HasGuesses](
    logs: Sequence[TraceT], join: Callable[[Sequence[TraceT]], TraceT]
) -> dict[str, Guess]:
    """The guesses of several logs as guesses about their run, by sentence.

    An alternative is tried in all the logs that offer it at once, because they were written in the
    same way.
    """
    first: dict[str, Guess] = {}
    offers: dict[str, dict[str, dict[TraceT, Alternative]]] = {}
    for log in logs:
        for guess in guesses_among(log.inferred):
            first.setdefault(guess, guess)
            for other in guess.alternatives:
                offers.setdefault(guess, {}).setdefault(other.reading, {})[log] = other

    def joint(by_log: Mapping[TraceT, Alternative]) -> Alternative:
        rereads = {log: other.reread for log, other in by_log.items() if other.reread}
        one = next(iter(by_log.values()))
        if not rereads:
            return one
        return replace(
            one, reread=lambda: join([rereads[log]() if log in rereads else log for log in logs])
        )

    return {
        text: guess.with_alternatives(map(joint, offers.get(text, {}).values()))
        for text, guess in first.items()
    }
