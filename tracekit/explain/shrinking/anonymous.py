"""Makes an excerpt anonymous.

Only what tracekit itself defines is kept, so an unknown column cannot leak anything.
"""

import ast
import re
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import cache
from itertools import product
from typing import Any

import numpy as np
import pyarrow as pa

from tracekit.analysis.causes.stored import to_stored
from tracekit.analysis.config_file import BOUNDS, CHANNELS
from tracekit.base.arrays import concat
from tracekit.base.locations import parse_event
from tracekit.base.words import listed
from tracekit.checks.paxos.ballots import Ballots
from tracekit.errors import TracekitError
from tracekit.execution import Execution
from tracekit.explain.shrinking.aliases import Aliases, Strings, parsed
from tracekit.explain.shrinking.readings import VERSION, Replacements, replace_readings
from tracekit.explain.shrinking.target import Target
from tracekit.history.canonical import json_text
from tracekit.history.models import MODELS, parse_model
from tracekit.history.models.choice import Chosen
from tracekit.history.models.jepsen import workload_named
from tracekit.order.global_states.expressions import fields_of, parse
from tracekit.results import Cause, Violation
from tracekit.trace.columns import AnyColumn, Column, ListColumn
from tracekit.trace.run import MACHINE, Run
from tracekit.trace.schema import FIELD, NEMESIS, Type
from tracekit.trace.trace import Trace
from tracekit.trace.values.fixed_point import AMOUNTS, FixedPoint
from tracekit.vocabulary import domain_fields, vocabularies
from tracekit.vocabulary.history import MICRO_OPERATIONS

CHOICES = frozenset({
    "commit.vote", "commit.decision", "commit.message_vote", "commit.message_decision", "commit.message_state",
    "dht.status", "generals.order", "lock.mode", "lock.status", "own.anomaly", "raft.role", "raft.effective",
    "recorder.context", "span.kind", "span.status", "watch.type", "zab.role",
})  # fmt: skip
"""Fields with a few values that their description lists. Those values stay, and any other is
replaced."""

KEYS = frozenset({"key", "watch.key", "dht.key", "lock.name", "partition.name", "zab.path"})
VALUES = frozenset({"value", "watch.value", "watch.previous_value"})
WORD_LISTS = frozenset({"fault.groups", "raft.entry_configurations", "span.links"})
IDS = frozenset({"zab.session"})
DROPPED = frozenset({"source", "line"})
BROKEN = "The original run broke an assumption of its protocol."
RANGE_ENDS = ("from", "to", "min", "max")


def anonymized(target: Target, trace: Trace) -> tuple[Target, Trace, tuple[str, ...]]:
    """The excerpt with other names, its target, and sentences about what was not replaced.

    Raises
    ------
    TracekitError: TK351 if its analysis would not give the same anomaly with the same witness.
    """
    for keep_distances, strings in product((False, True), _ways(trace)):
        rewriter = _Rewriter(
            trace, target, strings, replace_readings(trace, keep_distances=keep_distances)
        )
        rewriter.rewrite()
        rewriter.aliases.settle()
        renamed, anonymous = rewriter.rewrite()
        expected = [rewriter.event(step.event) for step in target.violation.events]
        for violation in renamed.judge(renamed.marked(anonymous)).violations:
            if sorted(step.event for step in violation.events) == sorted(expected):
                cause = rewriter.cause(violation, anonymous)
                renamed = replace(
                    renamed, violation=violation, mark=replace(renamed.mark, cause=cause)
                )
                return renamed, anonymous, tuple(rewriter.notes())
    raise TracekitError(
        "TK351",
        "once anonymized, the excerpt would not show the violation",
        at="--anonymize",
        found=f"{target.mark.check}: {target.mark.anomaly}",
        help="nothing was written; shrink it without --anonymize",
    )


def _ways(trace: Trace) -> tuple[Strings, ...]:
    """What the replacements must preserve, so the violation does not recur for another reason."""
    model_name, _, _ = (trace.run.model or "kv").partition(":")
    appends = model_name in ("kv", "redis") and "append" in _strings(trace.get("f"))
    if appends or "watch.prefix" in trace:
        return (Strings.PREFIXES,)
    return (Strings.ORDER,) if "scan" in _steps(trace) else (Strings.ORDER_BY_SORT, Strings.ORDER)


def _strings(column: Column | None) -> list[str]:
    return [] if column is None or column.texts is None else column.texts.to_pylist()


def _listed_steps(trace: Trace) -> list[tuple[Any, Any]]:
    """The function and the value of each call and each micro-operation."""
    steps = []
    for row in range(len(trace)):
        fields = trace.fields(row)
        if isinstance(fields.get("value"), str):
            value = parsed(fields["value"])[0]
        else:
            value = fields.get("value")
        steps += [
            (step.get("f"), step.get("value"))
            for step in fields.get("txn") or ()
            if isinstance(step, dict)
        ]
        if fields.get("f") == "txn" and isinstance(value, list):
            steps += [
                (step[0], step[2]) for step in value if isinstance(step, list) and len(step) >= 3
            ]
        elif "f" in fields:
            steps.append((fields["f"], value))
    return steps


def _steps(trace: Trace) -> set[str]:
    return {MICRO_OPERATIONS.get(str(f).lower().lstrip(":"), "") for f, _ in _listed_steps(trace)}


@cache
def _known_calls() -> frozenset[str]:
    return frozenset(
        {"txn", *MICRO_OPERATIONS, *(f for model in MODELS.values() for f in model.functions or ())}
    )


@cache
def _known_events() -> frozenset[str]:
    return frozenset(name for vocabulary in vocabularies().values() for name in vocabulary.events)


class _Rewriter:
    """Applies `Aliases` to everything in an excerpt."""

    def __init__(
        self, trace: Trace, target: Target, strings: Strings, readings: Replacements
    ) -> None:
        self.trace = trace
        self.target = target
        self.fields = {**FIELD, **domain_fields()}
        self.ballots = Ballots(trace).codes
        servers = [target.violation.cause.server] if target.violation.cause else []
        others = [*_strings(trace.get("replica.server")), *_strings(trace.get("peer")), *servers]
        names = {*trace.processes, *others} - {NEMESIS, ""}
        width = len(str(len(names)))
        processes = {name: f"p{number:0{width}}" for number, name in enumerate(sorted(names), 1)}
        self.aliases = Aliases({**processes, NEMESIS: NEMESIS}, strings)
        expressions = (*target.mark.never, *target.mark.inevitable)
        mentioned = {name for text in expressions for name in fields_of(parse(text))}
        self.compared = mentioned & trace.columns.keys()
        model = (trace.run.model or "").partition(":")[0]
        self.sums = model in ("counter", "bank", "redis") or "increment" in _steps(trace)

        # An increment without an argument adds 1, and Redis's calls return counts, so neither can
        # be scaled.
        counting = [
            value
            for f, value in _listed_steps(trace)
            if str(f).lower().lstrip(":")[:3] in ("inc", "dec")
        ]
        self.counts = self.sums and (
            model == "redis" or any(value in (None, "null") for value in counting)
        )
        self.readings = readings

    def rewrite(self) -> tuple[Target, Trace]:
        trace = self.trace
        mark = self.target.mark
        columns = {
            self._column_name(name): self._column(name, column)
            for name, column in trace.columns.items()
            if (name in self.fields and name not in DROPPED) or name in self.compared
        }
        processes = tuple(map(self.aliases.name, trace.processes))
        mark = replace(
            mark,
            event=self.event(mark.event),
            original="",
            cause=None,
            coverage=None if mark.coverage is None else self._coverage(mark.coverage),
            never=tuple(map(self._expression, mark.never)),
            inevitable=tuple(map(self._expression, mark.inevitable)),
        )
        target = replace(self.target, mark=mark)
        return target, replace(trace, processes=processes, columns=columns, run=self._run())

    def event(self, name: str) -> str:
        process = parse_event(name).process
        return self.aliases.processes.get(process, "") + name.removeprefix(process)

    def cause(self, violation: Violation, anonymous: Trace) -> dict[str, Any] | None:
        """Names the server, with those of the cause's steps that are events.

        The original words would name more.
        """
        cause = self.target.violation.cause
        if cause is None:
            return None
        server = self.aliases.name(cause.server)
        execution = Execution(anonymous)
        own = {step.event: step for step in violation.events}
        rows = [
            row
            for step in cause.events
            if (row := anonymous.find(self.event(step.event))) is not None
        ]
        steps = tuple(own.get(step.event, step) for step in execution.witness(rows))
        return to_stored(
            Cause(cause.code, f"{server} sent the response.", server, steps, violation.edges)
        )

    def notes(self) -> Iterator[str]:
        yield "The excerpt still shows durations, the order of values, and protocol counters such as terms and indexes."
        if self.aliases.has_amounts:
            yield (
                "All amounts were scaled by the same factor so that they still add up, "
                "so their ratios are visible too."
            )
        if self.counts:
            yield "The numbers in its values were not replaced, because its operations count in steps of 1."
        numeric = [name for name in sorted(self.compared) if not _strings(self.trace.get(name))]
        if numeric:
            yield f"The numbers in {listed(numeric)} were not replaced, because the expression computes with them."

    def _column_name(self, name: str) -> str:
        if name in self.fields and name not in DROPPED:
            return name
        return f"user.{self.aliases.label('field', name)}"

    def _column(self, name: str, column: AnyColumn) -> AnyColumn:
        if name in AMOUNTS and name not in self.compared:
            column = Column(*FixedPoint(self.trace).units(name))
        if isinstance(column, Column):
            return self._cells(name, column)
        if isinstance(column.items, Column):
            return ListColumn(column.bounds, self._cells(name, column.items), column.mask)
        members = {
            part: self._cells(part, one)
            for part, one in column.items.items()
            if part in ("f", "key", "value")
        }
        versions = column.items.get(VERSION)
        if versions is not None and versions.texts is None:
            members[VERSION] = self._cells(VERSION, versions)
        return ListColumn(column.bounds, members, column.mask)

    def _cells(self, name: str, column: Column) -> Column:
        present = column.filled
        if column.texts is not None:
            pseudonyms = [self._string(name, text) for text in _strings(column)]
            new = pa.array(pseudonyms, pa.string()).dictionary_encode()
            codes = concat(new.indices.to_numpy(), np.int32(-1))[
                np.where(present, column.array, -1)
            ]
            return Column(codes, column.mask, new.dictionary)
        values = np.zeros(len(column), column.dtype)
        values[present] = list(map(self._number(name), column.array[present].tolist()))
        return Column(values, column.mask)

    def _number(self, name: str) -> Callable[[Any], Any]:
        field = self.fields.get(name)
        if name in self.compared:
            return lambda number: number
        if field and field.is_ballot and self.ballots:
            return lambda number: self.ballots.get(str(number), -1)
        if name in self.readings:
            return self.readings[name].__getitem__
        if name in VALUES:
            return self._value
        if name in AMOUNTS:
            return self.aliases.amount
        if name in IDS or (
            field is not None and field.type in (Type.TEXT_OR_INT, Type.TEXT, Type.TEXTS)
        ):
            return self.aliases.number
        return lambda number: number

    def _string(self, name: str, text: str) -> str:
        aliases = self.aliases
        field = self.fields.get(name)
        if field and field.is_ballot:  # A pair may hold a name.
            return str(self.ballots.get(text, -1))
        if name == "f":
            return self._call(text)
        if name == "name":
            return text if text in _known_events() else aliases.label("event", text)
        if (
            name in CHOICES
            and field
            and text.lower() in re.findall(r"[\w-]+", field.meaning.lower())
        ):
            return text
        if name in WORD_LISTS:
            return re.sub(
                r"[^\s-]+" if name == "span.links" else r"\S*[^\s/]\S*",
                lambda m: aliases.name(m[0]),
                text,
            )

        value, is_json = parsed(text)
        if name in VALUES:
            return json_text(self._value(value)) if is_json else aliases.text(text)
        if name in KEYS:
            if is_json and text[0] in '"[{':
                return json_text(self._key(value))
            return aliases.text(text, is_key=True)
        is_id = field is not None and field.type is Type.TEXT_OR_INT and text.isdecimal()
        return aliases.text(text) if is_id else aliases.name(text)

    def _call(self, name: str) -> str:
        if name.lower().lstrip(":") in _known_calls():
            return name
        return self.aliases.label("call", name)

    def _key(self, key: Any) -> Any:
        if isinstance(key, dict) and key.keys() <= set(RANGE_ENDS):
            return {
                end: (self._key if end in RANGE_ENDS[:2] else self._value)(one)
                for end, one in key.items()
            }
        return self.aliases.value(key, is_key=True)

    def _value(self, value: Any) -> Any:
        if isinstance(value, list) and value and all(map(self._is_step, value)):
            return [[f, self._key(key), *map(self._value, rest)] for f, key, *rest in value]
        if self.counts and isinstance(value, int):
            return value
        return self.aliases.value(value, are_amounts=self.sums and not self.counts)

    def _is_step(self, step: Any) -> bool:
        is_shaped = (
            isinstance(step, list) and len(step) >= 3 and "txn" in _strings(self.trace.get("f"))
        )
        return is_shaped and str(step[0]).lower().lstrip(":") in MICRO_OPERATIONS

    def _coverage(self, coverage: Any) -> dict[str, Any]:
        return {
            self.aliases.name(name): {
                end: bool(ends[end]) for end in ("start", "end", "all") if end in ends
            }
            for name, ends in coverage.items()
        }

    def _run(self) -> Run:
        run = self.trace.run
        name = self.aliases.name

        clocks: dict[str, Any] = {}
        for process, clock in run.clocks.items():
            alias = name(process)
            if isinstance(clock, str):
                clocks[alias] = self.aliases.label("clock", clock)
            elif "skew_ns" in clock:
                clocks[alias] = {"skew_ns": clock["skew_ns"]}
            else:
                clocks[alias] = {}
        sources = {
            name(process): self.aliases.label(MACHINE if one.startswith(MACHINE) else "log", one)
            for process in self.trace.processes
            if (one := run.sources.get(process))
        }
        return Run(
            n=run.n,
            f=run.f,
            byzantine=tuple(map(name, run.byzantine)),
            clocks=clocks,
            sources=sources,
            model=self._model(),
            model_inferred=run.model_inferred,
            channels={key: run.channels[key] for key in CHANNELS if key in run.channels},
            quiescent=run.quiescent,
            bounds={key: run.bounds[key] for key in BOUNDS if key in run.bounds},
            broken_assumptions=(BROKEN,) if run.broken_assumptions else (),
        )

    def _model(self) -> str | None:
        model = self.trace.run.model
        if not model or not (model.partition(":")[0].strip() in MODELS or workload_named(model)):
            return None
        choice = parse_model(model, "tracekit.run: model", Chosen.DECLARED)
        if choice.initial in (None, "any"):
            return choice.spelled()
        return choice.spelled(initial=json_text(self._value(parsed(choice.initial or "")[0])))

    def _expression(self, text: str) -> str:
        """Replaces the strings in an expression, and the names of the user's own fields."""
        rewriter = self

        class Renaming(ast.NodeTransformer):
            def visit(self, node: ast.AST) -> ast.AST:
                if (
                    isinstance(node, ast.Name | ast.Attribute)
                    and (name := ast.unparse(node)) in rewriter.compared
                ):
                    return ast.Name(rewriter._column_name(name))
                if isinstance(node, ast.Constant) and isinstance(node.value, str):
                    return ast.Constant(rewriter._literal(node.value))
                return self.generic_visit(node)

        return ast.unparse(Renaming().visit(ast.parse(text.strip(), mode="eval")))

    def _literal(self, text: str) -> str:
        """Replaces a string in an expression as in the field that has it.

        If no field has it, it is replaced as a process's name.
        """
        having = [name for name in sorted(self.compared) if text in _strings(self.trace.get(name))]
        return self._string(having[0], text) if having else self.aliases.name(text)
