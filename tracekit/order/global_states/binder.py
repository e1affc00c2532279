"""Binds parsed expressions to one execution, which turns them into conditions."""

from collections.abc import Sequence

import numpy as np
import pyarrow as pa

from tracekit.base.arrow_functions import call_function, cast
from tracekit.base.statements import Statement, Why
from tracekit.errors import nearest
from tracekit.order.global_states.conditions import (
    OPERATORS,
    All,
    Condition,
    Levels,
    Local,
    Number,
    Pair,
    Some,
    States,
    Sum,
    Truth,
    related,
)
from tracekit.order.global_states.expressions import (
    UP,
    Combination,
    Comparison,
    Count,
    Expression,
    FieldOf,
    Literal,
    Term,
    Total,
    raise_error,
)
from tracekit.order.global_states.in_flight import flights
from tracekit.order.happens_before import HappensBefore
from tracekit.trace.columns import Column, from_scalars, texts_of
from tracekit.trace.schema import NEMESIS, Kind
from tracekit.trace.trace import DIGITS, RECORD_KEY, Trace, parse_own_value, state_columns
from tracekit.trace.values.long_integers import as_spelled, exact_values

NEGATED = {"==": "!=", "!=": "==", "<": ">=", "<=": ">", ">": "<=", ">=": "<"}


class Binder:
    """Turns expressions into conditions on one execution.

    Raises TK304 for names and types that the trace lacks.
    """

    def __init__(self, order: HappensBefore, text: str) -> None:
        self.order = order
        self.trace = order.trace
        self.text = text
        self.unseen: dict[str, None] = {}  # Remarks about string literals that no event has.
        self.own_columns: dict[tuple[str, bool], Column | None] = {}

    def condition(self, expression: Expression) -> Condition:
        """The expression as a condition on global states, with negations pushed inward."""
        return self._bind(expression, negated=False)

    def _bind(self, expression: Expression, negated: bool) -> Condition:
        if isinstance(expression, Combination):
            if expression.operator == "not":
                return self._bind(expression.parts[0], not negated)
            parts = tuple(self._bind(part, negated) for part in expression.parts)
            return _combine(parts, every=(expression.operator == "and") != negated)
        if isinstance(expression.left, Count | Total):
            assert isinstance(expression.right, Literal) and isinstance(
                expression.right.value, int
            ), "as parsed"
            operator = NEGATED[expression.operator] if negated else expression.operator
            if isinstance(expression.left, Count):
                return Number(self._bind_count(expression.left), operator, expression.right.value)
            levels, reason = self.total(expression.left)
            return Sum(levels, operator, expression.right.value - expression.left.constant, reason)

        assert isinstance(expression.left, FieldOf), "as parsed"
        first = self.process(expression.left)
        if isinstance(expression.right, Literal):
            truth = self._against_literal(expression, first)
            return Local(first, ~truth if negated else truth)

        second = self.process(expression.right)
        left, right = self._both(expression, first, second)
        if first == second:
            truth = related(left, right, expression.operator)
            return Local(first, ~truth if negated else truth)
        return Pair(first, second, left, right, expression.operator, negated)

    def total(self, total: Total) -> tuple[Levels, str]:
        """Each process's contribution to a total, without its constant.

        It also returns the reason if that may be wrong.
        """
        levels = {
            p: np.zeros(int(size) + 1, np.int64)
            for p, size in enumerate(np.diff(self.order.program.starts))
        }
        reason = ""
        largest = 0
        for term in total.terms:
            if term.what == "in_flight":
                added, doubt = self._in_flight(term)
                reason = reason or doubt
            else:
                added = self._latest(term)
            for p, level in added.items():
                largest += abs(term.factor) * max(int(level.max()), -int(level.min()))
                if largest >= 2**62:
                    raise_error(
                        self.text,
                        term.at,
                        "the total may become too large",
                        want="numbers below 2^62",
                    )
                levels[p] += term.factor * level
        return {p: level for p, level in levels.items() if level.any()}, reason

    def _latest(self, term: Term) -> Levels:
        """The latest value of a field at one process, or at every process."""
        at = FieldOf(term.field or "", term.process, term.at)
        column = self._numeric(at)
        chosen = [name for name in self.trace.processes if name != NEMESIS]
        codes = (
            [self.process(at)]
            if term.process is not None
            else [self.trace.process_code(name) for name in chosen]
        )
        levels = {}
        for p in codes:
            if bool(column.filled[self.order.program.of_process(p)].any()):
                states = self.states(at, p)
                levels[p] = np.where(states.known, states.values, 0).astype(np.int64)
        return levels

    def _in_flight(self, term: Term) -> tuple[Levels, str]:
        """The contributions of messages in flight: added at the send, subtracted at the receive."""
        known = flights(self.order)
        chosen = np.ones(len(known.sends), np.bool_)
        reason = known.doubt
        if term.channel is not None:
            sender, receiver = (self.process(FieldOf("", name, term.at)) for name in term.channel)
            chosen = self.trace.process[known.sends] == sender
            if bool((chosen & (known.receivers < 0)).any()):
                why = (
                    f"some messages of {term.channel[0]} never arrived, and do not name their "
                    "receiver (peer)"
                )
                reason = reason or Statement(Why.FIELD_MISSING, why)
            chosen &= known.receivers == receiver

        amount = np.ones(len(known.sends), np.int64)
        if term.field is not None:
            column = self._numeric(FieldOf(term.field, None, term.at), is_state=False)
            amount = np.where(column.filled, column.array, 0).astype(np.int64)[known.sends]
        sends = known.sends[chosen]
        receives = known.receives[chosen]
        amount = amount[chosen]
        if float(np.abs(amount.astype(float)).sum()) >= 2**62:
            raise_error(
                self.text, term.at, "the total may become too large", want="numbers below 2^62"
            )

        weights = np.zeros(len(self.trace), np.int64)
        np.add.at(weights, sends, amount)
        np.subtract.at(weights, receives[receives >= 0], amount[receives >= 0])
        starts = self.order.program.starts
        rows = self.order.program.rows
        return {
            p: np.concatenate([[0], np.cumsum(weights[rows[starts[p] : starts[p + 1]]])])
            for p in range(len(self.trace.processes))
        }, reason

    def _numeric(self, field: FieldOf, is_state: bool = True) -> Column:
        """A column of integers. Floats are accepted if their values are integral."""
        column = self.column(field, is_state)
        if _kind(column) != "number":
            raise_error(
                self.text,
                field.at,
                f"{field.name} is {_WORDS[_kind(column)]} and cannot be added",
                want="a number",
            )
        if column.array.dtype != np.int64:
            used = np.nan if column.dtype == object else column.array[column.filled]
            is_exact_integer = np.isfinite(used) & (np.floor(used) == used) & (np.abs(used) < 2**53)
            if not is_exact_integer.all():
                raise_error(
                    self.text, field.at, f"{field.name} is not always an integer", want="integers"
                )
        return column

    def _bind_count(self, count: Count) -> tuple[Local, ...]:
        """The body of a count, bound to each process that ever recorded one of its fields."""
        names = [field.name for field in _fields(count.body)]
        columns = [self.column(field) for field in _fields(count.body) if field.name != UP]
        parts = []
        for p, process in enumerate(self.trace.processes):
            rows = self.order.program.of_process(p)
            never = columns and not any(bool(column.filled[rows].any()) for column in columns)
            if process == NEMESIS or never:
                continue
            local = self._bind(_at(count.body, process), negated=False)
            assert isinstance(local, Local), f"a condition on {names} of one process"
            parts.append(local)
        return tuple(parts)

    def process(self, field: FieldOf) -> int:
        """The code of a field's process."""
        code = self.trace.process_code(field.process or "")
        if code < 0:
            near = nearest(field.process or "", self.trace.processes)
            some = ", ".join(self.trace.processes[:5])
            raise_error(
                self.text,
                field.at,
                f"the trace has no process {field.process}",
                want=some,
                near=near,
            )
        return code

    def column(self, field: FieldOf, is_state: bool = True) -> Column:
        """The recorded values of a field. With `is_state`, a user's messages do not count."""
        if field.name == UP:
            kind = self.trace.kind
            return Column(kind == Kind.RESTART, (kind == Kind.CRASH) | (kind == Kind.RESTART))
        key = (field.name, is_state)
        if key not in self.own_columns:
            self.own_columns[key] = _read_own_field(self.trace, *key)
        column = self.own_columns[key] or self.trace.get(field.name)
        if column is None and RECORD_KEY + field.name in self.trace:
            summary = f"only messages have the field {field.name}, so it is no node's state"
            raise_error(self.text, field.at, summary, help="record it with self.record")
        if column is None:
            names = [
                key.removeprefix(RECORD_KEY) for key in self.trace.columns if self.trace.get(key)
            ]
            near = nearest(field.name, names)
            some = ", ".join(sorted(names)[:8])
            if "." in field.name:
                quotes = ""
            else:
                quotes = f'if this is a string, put it in quotes: "{field.name}"'
            raise_error(
                self.text,
                field.at,
                f"the trace has no field {field.name}",
                want=some,
                near=near,
                help=quotes,
            )
        return column

    def states(self, field: FieldOf, process: int) -> States:
        """The field's latest value in each state of the process. O(events of the process)."""
        column = self.column(field)
        rows = self.order.program.of_process(process)
        present = column.filled[rows]
        latest = np.maximum.accumulate(np.where(present, np.arange(len(rows)), -1))
        known = np.concatenate([[False], latest >= 0])
        latest_rows = rows[np.maximum(latest, 0)]
        if self._has_digits(field):
            numbers = exact_values(self.trace, field.name, latest_rows)
            return States(np.array([0, *(number or 0 for number in numbers)], object), known)
        values = np.concatenate([column.array[:0], [0], column.array[latest_rows]])
        if field.name == UP:
            values = values.astype(np.bool_) | ~known
            known = np.ones(len(known), np.bool_)
        return States(values.astype(column.array.dtype), known)

    def _has_digits(self, field: FieldOf) -> bool:
        """Whether the field has integers that only Python's own numbers can compare exactly."""
        return field.name + DIGITS in self.trace and _kind(self.column(field)) == "number"

    def _against_literal(self, comparison: Comparison, process: int) -> Truth:
        field = comparison.left
        literal = comparison.right
        assert isinstance(field, FieldOf) and isinstance(literal, Literal), "as asked"
        value = literal.value
        operator = comparison.operator
        column = self.column(field)
        states = self.states(field, process)

        is_equality = operator in ("==", "!=")
        if value is None and is_equality:
            has_value = states.known
            if RECORD_KEY + field.name in self.trace:  # A user's node records None as a word.
                none = column.code("None") if column.texts is not None else "None"
                has_value = has_value & (states.values.astype(object) != none)
            return ~has_value if operator == "==" else has_value

        kind = _kind(column)
        if isinstance(value, str) and kind != "text" and RECORD_KEY + field.name in self.trace:
            value = parse_own_value(value)  # The string "7" is stored like the number.
        if column.dtype == object:
            fits = is_equality or not isinstance(value, str | bool)
            expected = "== or !=, or a number"
        elif kind == "bool":
            fits = is_equality and isinstance(value, bool)
            expected = "== or != with True or False"
        elif kind == "text":
            fits = is_equality and isinstance(value, str)
            expected = "== or != with a string"
        else:
            fits = _number(value) or (type(value) is int and self._has_digits(field))
            expected = "a number below 2^63"
        if value is None or not fits:
            summary = f"{field.name} is {_WORDS[kind]} and cannot be compared like this"
            raise_error(self.text, literal.at, summary, want=expected)

        if column.dtype == object:
            value = _as_comparable(value)
        elif isinstance(value, str):
            code = column.code(value)
            if code < 0:
                self.unseen[f'{field.name} is never "{value}" in this run'] = None
            value = code
        elif self._has_digits(field):
            value = as_spelled(value)
        truth: Truth = states.known & OPERATORS[operator](states.values, value)
        return truth | ~states.known if operator == "!=" else truth

    def _both(self, comparison: Comparison, first: int, second: int) -> tuple[States, States]:
        """The states of two fields, encoded so that they can be compared."""
        assert isinstance(comparison.left, FieldOf) and isinstance(comparison.right, FieldOf), (
            "as asked"
        )
        a = self.column(comparison.left)
        b = self.column(comparison.right)
        left = self.states(comparison.left, first)
        right = self.states(comparison.right, second)
        if _kind(a) != _kind(b) or (
            _kind(a) != "number" and comparison.operator not in ("==", "!=")
        ):
            summary = (
                f"{comparison.left.name} is {_WORDS[_kind(a)]}, {comparison.right.name} is "
                f"{_WORDS[_kind(b)]}: they cannot be compared with {comparison.operator}"
            )
            raise_error(
                self.text, comparison.at, summary, want="two numbers, or two strings with == or !="
            )
        if a is not b and a.texts is not None and b.texts is not None:
            codes = {text: code for code, text in enumerate(a.texts.to_pylist())}
            table = np.array([codes.get(text, -2) for text in b.texts.to_pylist()] + [-1])
            right = States(table[right.values], right.known)
        if self._has_digits(comparison.left) != self._has_digits(comparison.right):
            return _as_exact(left), _as_exact(right)
        return left, right


class _Word(str):
    """A string or Boolean in a field that also has numbers. It is neither less nor greater."""

    def __lt__(self, other: object) -> bool:
        return False

    __le__ = __gt__ = __ge__ = __lt__


def _as_comparable(value: str | float) -> str | float:
    return _Word(value) if isinstance(value, str | bool) else value


def _read_own_field(trace: Trace, name: str, is_state: bool) -> Column | None:
    """Returns a field that a user's node recorded, with the types of its values restored.

    tracekit may have a column of the same name, such as ``key``. An event that has both gives
    tracekit's value, but a node's state is only what the node recorded.
    """
    column = (state_columns(trace) if is_state else trace.columns).get(RECORD_KEY + name)
    if not isinstance(column, Column) or column.texts is None:
        return None
    if not is_state and (standard := trace.get(name)):
        texts = [cast(one.to_arrow(), pa.string()) for one in (standard, column)]
        column = from_scalars(call_function("coalesce", texts))

    column = column.compacted()
    values = list(map(parse_own_value, texts_of(column)))
    types = set(map(type, values))
    if types <= {str}:
        return column
    table = np.array(values)
    # Python's own values keep mixed types apart, and long integers exact.
    if len(types) > 1 or (types == {int} and table.dtype != np.int64):
        table = np.array(list(map(_as_comparable, values)), object)
    return Column(table[column.array], column.mask)


def _as_exact(states: States) -> States:
    numbers = list(map(as_spelled, states.values.tolist()))
    return States(np.array(numbers, object), states.known)


_WORDS = {"text": "a string", "bool": "true or false", "number": "a number"}


def _kind(column: Column) -> str:
    if column.texts is not None:
        return "text"
    return "bool" if column.array.dtype == np.bool_ else "number"


def _number(value: object) -> bool:
    return isinstance(value, float) or (type(value) is int and -(2**63) <= value < 2**63)


def _fields(expression: Expression) -> list[FieldOf]:
    if isinstance(expression, Combination):
        return [field for part in expression.parts for field in _fields(part)]
    return [side for side in (expression.left, expression.right) if isinstance(side, FieldOf)]


def _at(expression: Expression, process: str) -> Expression:
    """The body of a count, with its fields bound to one process."""
    if isinstance(expression, Combination):
        return Combination(
            expression.operator, tuple(_at(part, process) for part in expression.parts)
        )
    left, right = (
        FieldOf(side.name, process, side.at) if isinstance(side, FieldOf) else side
        for side in (expression.left, expression.right)
    )
    assert not isinstance(right, Count) and not isinstance(right, Total), "functions are not nested"
    return Comparison(expression.operator, left, right, expression.at)


def _combine(parts: Sequence[Condition], every: bool) -> Condition:
    """Combines conditions, merging those on the same process.

    A single part is returned as it is.
    """
    merged: dict[int, Truth] = {}
    rest: list[Condition] = []
    for part in parts:
        if isinstance(part, Local):
            old = merged.get(part.process)
            if old is None:
                merged[part.process] = part.truth
            elif every:
                merged[part.process] = old & part.truth
            else:
                merged[part.process] = old | part.truth
        else:
            rest.append(part)
    all_parts = (*(Local(p, truth) for p, truth in merged.items()), *rest)
    if len(all_parts) == 1:
        return all_parts[0]
    return All(all_parts) if every else Some(all_parts)
