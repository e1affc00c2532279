"""Collects what is guessed while a mapping is applied.

Each other reading is the same log under a changed mapping.
"""

import re
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from tracekit.base.statements import Assumed, Key, Statement, worded
from tracekit.inputs.read.chunk_scope import ChunkScope
from tracekit.inputs.read.language.mapping import UNSAVED, MappingFile, OtherReading, Source
from tracekit.inputs.read.mappings.choices import describe_choice, describe_source, name_field
from tracekit.inputs.read.mappings.rows.table import FILE
from tracekit.trace.origins.subjects import CORE_SUBJECTS
from tracekit.trace.provenance.guesses import (
    ANY_FIELD,
    DRAFT,
    PASS,
    RIVALS,
    VIOLATION,
    Alternative,
    Guess,
    guesses_among,
)
from tracekit.trace.trace import Trace
lazy from tracekit.inputs.read.language.corrections import in_own_columns

CONFIRM = "delete the line `drafted = true`"
GIVE_MEANING = (
    "give those lines a meaning in the mapping that --accept saves, and delete the question"
)


class Guesses:
    """The guesses about one log.

    read: reads the log with another mapping.
    scope: the lines of the log that are being read.
    """

    def __init__(
        self,
        mapping: MappingFile,
        read: Callable[[MappingFile], Trace],
        scope: ChunkScope | None = None,
    ) -> None:
        self.mapping = mapping
        self.read = read
        self.scope = scope or ChunkScope()
        self.made: list[Guess] = []

    def add(
        self, chosen: str, evidence: str, line: str, *others: Alternative, **facts: Any
    ) -> None:
        """Records a guess, with the line of a mapping that declares it.

        The wording must not depend on the log, so that the logs of a run share one guess.
        """
        self._record(chosen, evidence, self.advise(f"write {line}"), others, **facts)

    def _record(
        self, chosen: str, evidence: str, declare: str, others: Sequence[Alternative], **facts: Any
    ) -> None:
        facts["mapping"] = self.mapping.title
        self.made.append(Guess(Assumed.READER, chosen, evidence, declare, others, **facts))

    def other(self, reading: str, evidence: str, line: str, **changes: Any) -> Alternative:
        """Returns the reading in which some of the mapping's fields are changed as `line` says."""
        reread = partial(self.read, replace(self.mapping, **changes))
        return Alternative(reading, evidence, self.advise(f"write {line}"), reread)

    def with_options(self, target: str, /, **options: Any) -> dict[str, Any]:
        """Returns the changes for `other` that give all sources of a target some options."""
        return self._with_sources(
            lambda source: [replace(source, **options) if source.target == target else source]
        )

    def add_choices_of_draft(self) -> None:
        """Records each line of a draft, and each line for which the mapping has another reading."""
        mapping = self.mapping
        sources = list(mapping.sources)
        if mapping.layout.corrections:
            sources = in_own_columns(mapping)
        calls = sources[len(sources) - len(mapping.operation) :]
        choices: dict[str, Statement] = {}
        for source in (*calls, *sources):  # Calls matter most.
            choices.setdefault(source.target, describe_source(source))

        # `doubt_choices` tests these against the whole run.
        if mapping.drafted and mapping.lines:
            choices["kind"] = describe_choice("kind", "given by the verbs")
            verbs = [clause.verb for line in mapping.lines for clause in line.clauses]
            if any("lock.name" in verb.fields.values() for verb in verbs):
                choices["lock.name"] = describe_choice("lock.name", "given by the templates")
            if any("f" in (*verb.constants, *verb.fields) for verb in verbs):
                choices["f"] = describe_choice("f", "given by the verbs")

        for target in dict.fromkeys(
            [*choices, *(other.target for other in mapping.other_readings)]
        ):
            others = [
                other
                for other in mapping.other_readings
                if other.target == target and not _is_omission(other)
            ]
            if others or (mapping.drafted and target in choices):
                confirm = f"delete the line `{others[0].key}`" if others else CONFIRM
                chosen = choices.get(target) or describe_choice(target, "not mapped")
                alternatives = [self._alternative(other) for other in others]
                facts = {
                    **chosen.facts,
                    "drafted": target,
                    "unconfirmed": mapping.drafted,
                    DRAFT: mapping if mapping.drafted and not mapping.lines else None,
                }
                if others and all(map(self._names_clients, others)):
                    facts["key"] = Key.ONE_CLIENT
                elif others and all(map(_lacks_ends, others)):
                    facts["key"] = Key.ONLY_STARTS
                self._record(chosen, "drafted", self.advise(confirm), alternatives, **facts)
        self._add_omissions()
        self._add_rivals()

    def _names_clients(self, other: OtherReading) -> bool:
        """Whether a reading takes the process of calls from a column, in place of the file's name."""
        own = [source for source in self.mapping.sources if source.target == "process"]
        is_anonymous = all(FILE in source.paths for source in own)
        return other.target == "process" and bool(other.sources) and is_anonymous

    def _add_omissions(self) -> None:
        """Gives both readings the same advice.

        Nothing can confirm this guess but a meaning for the lines.
        """
        for other in filter(_is_omission, self.mapping.other_readings):
            alternative = self._alternative(other)
            advice = self.advise(
                f"map `{other.target}` in such lines, and then delete the line `{other.key}`"
            )
            if self.mapping.path == UNSAVED:
                advice = worded(advice, GIVE_MEANING)
            chosen = f"the mapping reads every {other.target} that the log records"
            plain = f"no line with {name_field(other.target)} was overlooked"
            others = [replace(alternative, declare=advice)]
            self._record(chosen, "drafted", advice, others, plain=plain)

    def _add_rivals(self) -> None:
        advice = "say what the log is about with --check or --model"
        others = [
            Alternative(rival.reading, rival.evidence, advice, partial(self.read, rival.mapping))
            for rival in self.mapping.rivals
        ]
        if others:
            facts = {RIVALS: True, "obvious": True}
            chosen = "the log's subject is the drafted one"
            plain = "the log is about what it seems to be"
            self._record(chosen, "drafted", advice, others, plain=plain, **facts)

    def _alternative(self, other: OtherReading) -> Alternative:
        delete = f"delete the line `{other.key}`"
        if not other.sources:
            verdict = PASS if other.sort == "unread" else VIOLATION
            field = other.target
            advice = self.advise(f"correct `{other.target}`, and {delete}")
            fields = (field if "." in field or field in CORE_SUBJECTS else ANY_FIELD,)
            return Alternative(
                other.reading, other.evidence, advice, reverses=(verdict,), fields=fields
            )

        own = [
            source
            for source in self.mapping.sources
            if (source.target, source.only) == (other.target, other.only)
        ]

        def substitute(source: Source) -> list[Source]:
            """Puts the other reading's sources where the first of the target's own was."""
            if source not in own:
                return [source]
            return list(other.sources) if source == own[0] else []

        changes = self._with_sources(substitute)
        advice = self.advise(f"set `{other.target}` to the value of `then`, and {delete}")
        if self.mapping.path == UNSAVED and self._names_clients(other):
            advice = f"add --line '{spell_process(other.sources[0].columns[0])}'"
        if _lacks_ends(other):
            advice = "log when each call ends too"
        reverses = (VIOLATION,) if other.only_violations else (PASS, VIOLATION)
        return replace(
            self.other(other.reading, other.evidence, "", **changes),
            declare=advice,
            reverses=reverses,
        )

    def _with_sources(self, change: Callable[[Source], list[Source]]) -> dict[str, Any]:
        def changed(table: tuple[Source, ...]) -> tuple[Source, ...]:
            return tuple(new for source in table for new in change(source))

        return {
            "events": tuple(map(changed, self.mapping.events)),
            "operation": changed(self.mapping.operation),
        }

    def advise(self, step: str) -> str:
        """Returns a step that changes the mapping."""
        title = self.mapping.title
        return worded(f"in {title}, {step}", f"{step} in {title}")


def spell_process(column: str) -> str:
    """Returns the line that takes each row's process from a column."""
    name = re.sub(r"[^\w.]+", "_", column)
    return f"* => process={{{name}}}"


def _lacks_ends(other: OtherReading) -> bool:
    """Whether a reading says that no column tells when calls ended."""
    is_constant = bool(other.sources) and not any(source.columns for source in other.sources)
    return other.target == "end" and is_constant


def _is_omission(other: OtherReading) -> bool:
    """Whether a reading says that lines which the mapping leaves out may record its target."""
    return other.sort == "unread" and not other.sources


def with_open_questions(trace: Trace) -> tuple[Trace, list[str]]:
    """Turns the other readings of a mapping into questions, and returns these too.

    A converted file stores questions. It cannot store readings, because trying one needs the
    original log.
    """
    questions = {
        _as_question(guess, other): other
        for guess in guesses_among(trace.inferred)
        if "mapping" in guess.facts
        for other in guess.alternatives
    }
    unsure, unread = (
        [text for text, other in questions.items() if v in other.reverses]
        for v in (VIOLATION, PASS)
    )
    run = replace(
        trace.run, unsure=(*trace.run.unsure, *unsure), unread=(*trace.run.unread, *unread)
    )
    return replace(trace, run=run) if questions else trace, list(questions)


def _as_question(guess: Guess, other: Alternative) -> str:
    """A guess with one step for both readings cannot simply be confirmed."""
    condition = "To settle that" if guess.declare == other.declare else "If that is right"
    return f"{guess.chosen}, but {other.evidence}. {condition}, {guess.declare} and convert again."
