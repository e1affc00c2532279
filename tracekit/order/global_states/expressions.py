"""Parses the language of global predicates into a checked tree. Nothing is ever evaluated as code.

    raft.role["n1"] == "leader" and raft.role["n2"] == "leader"
    count(raft.role == "leader") >= 2 and not raft.term["n1"] < raft.term["n2"]
    sum(shop.stock) + in_flight(shop.items) != 100

A field of a process, such as ``raft.role["n1"]``, is the last value that the process recorded, or
``None`` before the first. Fields are compared (``== != < <= > >=``) with literals and with each
other. ``and``, ``or``, ``not`` and parentheses combine comparisons, and a Boolean field is a
condition by itself.

``count(...)`` is the number of processes that satisfy the condition inside it, whose fields name no
process. It ranges over the processes that ever recorded one of those fields, and is compared with
an integer.

Every process has the field ``up``, which is false from a recorded crash to the next restart. Other
fields keep their values during a crash. So a live leader is
``raft.role["n1"] == "leader" and up["n1"]``, and ``count(raft.role == "leader" and up) >= 2``
counts live leaders. With no other field, ``count`` ranges over all processes.

Totals combine terms with ``+``, ``-`` and integer factors, as in ``2 * in_flight("n1", "n2") - 1``.
They are compared with an integer or with each other. A term is one of these:

- ``sum(FIELD)``: the sum of the latest values at all processes. A value that is not recorded yet
  counts as 0.
- ``FIELD["n1"]``: the latest value at one process, which in a total is also 0 until it is recorded.
- ``in_flight()``: the number of messages sent but not received. ``in_flight("n1", "n2")`` counts
  those from n1 to n2. A message to several receivers counts once for each, and a duplicate counts
  once. One that never arrives stays in flight forever, and one whose send is not recorded is never
  in flight.
- ``in_flight(FIELD)``: the sum of a numeric field over the sends of those messages. A missing value
  counts as 0.
"""

import ast
import warnings
from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import NoReturn

from tracekit.base.immutable import immutable_value
from tracekit.errors import TracekitError

MAX_LENGTH = 2_000
"""The maximum length of an expression, in characters."""
MAX_DEPTH = 100
"""The maximum nesting of parentheses and ``not``."""
OPERATORS: dict[type[ast.cmpop], str] = {
    ast.Eq: "==",
    ast.NotEq: "!=",
    ast.Lt: "<",
    ast.LtE: "<=",
    ast.Gt: ">",
    ast.GtE: ">=",
}
MIRRORED = {"==": "==", "!=": "!=", "<": ">", "<=": ">=", ">": "<", ">=": "<="}
UP = "up"
"""The field that every process has. It is false while the process is crashed."""
MAX_NUMBER = 2**53
"""The factors and constants of a total must be smaller than this."""
Value = str | int | float | bool | None


@immutable_value
class Literal:
    """A string, number, Boolean or None."""

    value: Value
    at: int


@immutable_value
class FieldOf:
    """A recorded column at one process. Inside a `Count`, the process is None."""

    name: str
    process: str | None
    at: int


@immutable_value
class Count:
    """The number of processes that satisfy the body."""

    body: Expression
    at: int


@immutable_value
class Term:
    """One summand of a total.

    Attributes
    ----------
    what: ``sum``, ``in_flight``, or ``field`` for the field of one process.
    factor: its multiplier.
    field: the column; None to count messages.
    process: the process of a ``field``.
    channel: the sender and receiver of an ``in_flight``; None for all channels.
    """

    what: str
    factor: int
    at: int
    field: str | None = None
    process: str | None = None
    channel: tuple[str, str] | None = None


@immutable_value
class Total:
    """A constant plus some terms."""

    terms: tuple[Term, ...]
    constant: int
    at: int

    def times(self, factor: int) -> Total:
        """The total multiplied by an integer."""
        terms = tuple(replace(term, factor=term.factor * factor) for term in self.terms)
        return Total(terms, self.constant * factor, self.at)

    def plus(self, other: Total) -> Total:
        """The sum of both totals."""
        return Total(self.terms + other.terms, self.constant + other.constant, self.at)


@immutable_value
class Comparison:
    """A comparison. If one operand is a literal, it is on the right."""

    operator: str
    left: FieldOf | Count | Total | Literal
    right: FieldOf | Literal
    at: int


@immutable_value
class Combination:
    """The ``and`` or ``or`` of several parts, or the ``not`` of one."""

    operator: str
    parts: tuple[Expression, ...]


Expression = Comparison | Combination
Operand = FieldOf | Count | Total | Literal


def raise_error(
    text: str, at: int, summary: str, *, want: str = "", help: str = "", near: Sequence[str] = ()
) -> NoReturn:
    """Raises TK304, pointing at a position in the expression."""
    start = max(0, at - 50)
    shown = text[start : start + 100]
    raise TracekitError(
        "TK304",
        summary,
        at=f"the expression, column {at + 1}",
        found=f"{shown}\n{' ' * (at - start)}^",
        want=want or None,
        near=near,
        help=help or None,
    )


def parse(text: str) -> Expression:
    """Parses an expression.

    Raises
    ------
    TracekitError: TK304 with the column, for anything that is not in the language.
    """
    return _read(text, lambda reader, node: reader.boolean(node, inside=False))


def parse_condition(text: str) -> Expression:
    """Parses a condition on one process or event, whose fields name no process.

    Raises what `parse` raises.
    """
    return _read(text, lambda reader, node: reader.boolean(node, inside=True))


def parse_total(text: str) -> Total:
    """Parses a total, such as ``sum(shop.stock) + in_flight()``. Raises what `parse` raises."""
    return _read(text, _Reader.total)


def fields_of(expression: Expression) -> tuple[str, ...]:
    """The distinct fields that an expression reads, in order of appearance.

    The fields of messages in flight are left out.
    """
    if isinstance(expression, Combination):
        names = [name for part in expression.parts for name in fields_of(part)]
    else:
        names = []
        for side in (expression.left, expression.right):
            if isinstance(side, FieldOf):
                names.append(side.name)
            elif isinstance(side, Count):
                names += fields_of(side.body)
            elif isinstance(side, Total):
                names += [
                    term.field
                    for term in side.terms
                    if term.field is not None and term.what != "in_flight"
                ]
    return tuple(dict.fromkeys(names))


def _read[T](text: str, rule: Callable[[_Reader, ast.expr], T]) -> T:
    """Parses the text with one rule of the grammar."""
    if len(text) > MAX_LENGTH:
        raise_error(text, MAX_LENGTH, f"the expression is longer than {MAX_LENGTH:,} characters")
    line = "".join(" " if c.isspace() else c for c in text)
    indent = len(line) - len(line.lstrip())
    try:
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")
            tree = ast.parse(line.lstrip(), mode="eval")
        return rule(_Reader(text, line.lstrip(), indent), tree.body)
    except SyntaxError as error:
        if error.offset == 0:  # Python reports offset 0 if something is missing at the end.
            what = "it ends too early" if text.strip() else "it is empty"
            raise_error(
                text, len(text.rstrip()), f"the expression cannot be read: {what}", want=_EXAMPLE
            )
        place = indent + max(0, (error.offset or 1) - 1)
        raise_error(
            text,
            min(place, len(text)),
            f"the expression cannot be read: {error.msg}",
            want=_EXAMPLE,
        )
    except ValueError, RecursionError, MemoryError:
        raise_error(
            text,
            0,
            "the expression cannot be read: it is nested too deeply or has forbidden characters",
        )


ALONE = 'raft.role == "leader"'
_EXAMPLE = 'raft.role["n1"] == "leader" and count(raft.role == "leader") >= 2'


class _Reader:
    """Converts Python's syntax tree into ours, and rejects everything that it does not expect."""

    def __init__(self, text: str, line: str, indent: int) -> None:
        self.text = text
        self.line = line.encode()
        self.indent = indent
        self.depth = 0

    def place(self, node: ast.AST) -> int:
        # Python's offsets count UTF-8 bytes.
        bytes_before = self.line[: getattr(node, "col_offset", 0)]
        return self.indent + len(bytes_before.decode(errors="ignore"))

    def refuse(self, node: ast.AST, summary: str, want: str = "") -> NoReturn:
        raise_error(self.text, self.place(node), summary, want=want or _EXAMPLE)

    def boolean(self, node: ast.expr, inside: bool) -> Expression:
        """Reads a condition. Fields `inside` a count name no process."""
        if isinstance(node, ast.BoolOp):
            operator = "and" if isinstance(node.op, ast.And) else "or"
            return Combination(operator, self.parts(node, node.values, inside))
        if isinstance(node, ast.UnaryOp) and isinstance(node.op, ast.Not):
            return Combination("not", self.parts(node, [node.operand], inside))
        if isinstance(node, ast.Compare):
            return self.comparison(node, inside)
        operand = self.operand(node, inside)
        if isinstance(operand, FieldOf):
            return Comparison("==", operand, Literal(True, operand.at), operand.at)
        wanted = {Count: "count(...) >= 1", Total: "in_flight() <= 10"}.get(
            type(operand), 'raft.role["n1"] == "leader"'
        )
        return self.refuse(node, "this is not a condition", f"a comparison: {wanted}")

    def parts(self, node: ast.expr, values: list[ast.expr], inside: bool) -> tuple[Expression, ...]:
        """Reads the parts of a combination."""
        self.depth += 1
        if self.depth > MAX_DEPTH:
            self.refuse(node, f"the expression is nested too deeply, over {MAX_DEPTH} levels")
        parts = tuple(self.boolean(value, inside) for value in values)
        self.depth -= 1
        return parts

    def comparison(self, node: ast.Compare, inside: bool) -> Expression:
        """Reads one comparison, or a chain such as ``1 <= count(...) <= 2``."""
        operands = [self.operand(part, inside) for part in (node.left, *node.comparators)]
        parts: list[Expression] = []
        for left, operator, right, where in zip(
            operands, node.ops, operands[1:], node.comparators, strict=False
        ):
            name = OPERATORS.get(type(operator))
            if name is None:
                self.refuse(where, "this comparison is not supported", " ".join(OPERATORS.values()))
            parts.append(self.sides(name, left, right, where))
        return parts[0] if len(parts) == 1 else Combination("and", tuple(parts))

    def sides(self, name: str, left: Operand, right: Operand, where: ast.expr) -> Comparison:
        """Builds a comparison with the total, count or field on the left."""
        if isinstance(left, Total) or isinstance(right, Total):
            return self.totals(name, left, right, where)
        if isinstance(right, Count) or (isinstance(left, Literal) and isinstance(right, FieldOf)):
            left, right = right, left
            name = MIRRORED[name]
        if isinstance(left, Count) and not (
            isinstance(right, Literal) and type(right.value) is int
        ):
            self.refuse(
                where,
                "a count can only be compared with an integer",
                'count(raft.role == "leader") >= 2',
            )
        if isinstance(left, Literal):
            self.refuse(
                where, "this compares two constants", 'a field: raft.role["n1"] == "leader"'
            )
        assert not isinstance(right, Count), "it was put to the left, or refused"
        return Comparison(name, left, right, left.at)

    def totals(self, name: str, left: Operand, right: Operand, where: ast.expr) -> Comparison:
        """Builds a comparison with all terms on the left and a number on the right."""
        if isinstance(left, Literal):
            left, right = right, left
            name = MIRRORED[name]
        assert not isinstance(left, Literal), "one of the two is a total"
        if isinstance(right, Literal) and type(right.value) is not int:
            self.refuse(where, "a total can only be compared with an integer", "in_flight() <= 10")
        total = self.summed(left, where).plus(self.summed(right, where).times(-1))
        if not total.terms:
            self.refuse(where, "this compares two constants", "in_flight() <= 10")
        return Comparison(
            name, Total(total.terms, 0, total.at), Literal(-total.constant, right.at), total.at
        )

    def summed(self, operand: Operand, where: ast.expr) -> Total:
        """Converts an operand to a total."""
        if isinstance(operand, Total):
            return operand
        if isinstance(operand, FieldOf):
            if operand.process is None or operand.name == UP:
                self.refuse(where, "this cannot be added", 'a numeric field: shop.stock["n1"]')
            return Total(
                (Term("field", 1, operand.at, operand.name, operand.process),), 0, operand.at
            )
        if (
            isinstance(operand, Literal)
            and type(operand.value) is int
            and abs(operand.value) < MAX_NUMBER
        ):
            return Total((), operand.value, operand.at)
        return self.refuse(
            where, "this cannot be added", "integers, sum(...), in_flight(...), fields of a process"
        )

    def total(self, node: ast.expr) -> Total:
        """Reads a total on its own."""
        return self.summed(self.operand(node, inside=False), node)

    def arithmetic(self, node: ast.BinOp | ast.UnaryOp, inside: bool) -> Total:
        """Reads ``+``, ``-``, or ``*`` with an integer."""
        if inside:
            self.refuse(node, "arithmetic is not supported here", ALONE)
        self.depth += 1
        if self.depth > MAX_DEPTH:
            self.refuse(node, f"the expression is nested too deeply, over {MAX_DEPTH} levels")
        if isinstance(node, ast.UnaryOp):
            total = self.total(node.operand).times(-1 if isinstance(node.op, ast.USub) else 1)
        else:
            left = self.total(node.left)
            right = self.total(node.right)
            if isinstance(node.op, ast.Mult):
                if left.terms and right.terms:
                    self.refuse(
                        node,
                        "a term can only be multiplied by an integer",
                        '2 * in_flight("n1", "n2")',
                    )
                total = right.times(left.constant) if right.terms else left.times(right.constant)
            else:
                total = left.plus(right if isinstance(node.op, ast.Add) else right.times(-1))
        if any(
            abs(number) >= MAX_NUMBER
            for number in (total.constant, *(term.factor for term in total.terms))
        ):
            self.refuse(node, "the number is too large", "2 * in_flight()")
        self.depth -= 1
        return replace(total, at=self.place(node))

    def operand(self, node: ast.expr, inside: bool) -> Operand:
        """Reads a field, a count, a total or a literal."""
        if isinstance(node, ast.Constant) and isinstance(
            node.value, str | int | float | bool | None
        ):
            return Literal(node.value, self.place(node))
        if (
            isinstance(node, ast.UnaryOp)
            and isinstance(node.op, ast.USub)
            and isinstance(node.operand, ast.Constant)
        ):
            value = node.operand.value
            if isinstance(value, int | float) and not isinstance(value, bool):
                return Literal(-value, self.place(node))
        if isinstance(node, ast.Call):
            return self.call(node, inside)

        arithmetic = (
            (ast.Add, ast.Sub, ast.Mult) if isinstance(node, ast.BinOp) else (ast.UAdd, ast.USub)
        )
        if isinstance(node, ast.BinOp | ast.UnaryOp) and isinstance(node.op, arithmetic):
            return self.arithmetic(node, inside)
        return self.field(node, inside)

    def field(self, node: ast.expr, inside: bool) -> FieldOf:
        """Reads a field, which must name a process unless it is inside a count."""
        process = None
        if isinstance(node, ast.Subscript):
            if not (isinstance(node.slice, ast.Constant) and isinstance(node.slice.value, str)):
                self.refuse(node.slice, "a process's name must be in quotes", 'raft.role["n1"]')
            process = node.slice.value
            node = node.value
        if not isinstance(node, ast.Name | ast.Attribute):
            self.refuse(
                node,
                "this is not supported in an expression",
                "fields, literals, totals, count(...), and, or, not",
            )

        name = self.name(node)
        if inside and process is not None:
            self.refuse(node, "a field cannot name a process here", ALONE)
        if not inside and process is None:
            counted = f"count({name}) >= 1" if name == UP else f"count({name} == ...) >= 1"
            raise_error(
                self.text,
                self.place(node),
                f"{name} needs a process",
                want=f'{name}["n1"], or {counted}',
                help=""
                if "." in name or name == UP
                else f'if this is a string, put it in quotes: "{name}"',
            )
        return FieldOf(name, process, self.place(node))

    def name(self, node: ast.expr) -> str:
        """Reads the dotted name of a column."""
        parts: list[str] = []
        while isinstance(node, ast.Attribute):
            parts.append(node.attr)
            node = node.value
        if not isinstance(node, ast.Name):
            self.refuse(
                node, "this is not supported in an expression", "a column's name: raft.role"
            )
        return ".".join([node.id, *reversed(parts)])

    def call(self, node: ast.Call, inside: bool) -> Count | Total:
        """Reads ``count(condition)``, ``sum(FIELD)`` or ``in_flight()``.

        Nothing else can be called.
        """
        name = node.func.id if isinstance(node.func, ast.Name) else ""
        if name not in ("count", "sum", "in_flight"):
            self.refuse(node, "the only functions are count(...), sum(...) and in_flight(...)")
        if inside:
            self.refuse(node, "functions are not supported here", ALONE)
        if node.keywords or any(isinstance(argument, ast.Starred) for argument in node.args):
            self.refuse(node, f"{name}(...) takes no keyword or starred arguments")
        if name == "in_flight":
            return self.in_flight(node)
        if len(node.args) != 1:
            self.refuse(
                node, f"{name}(...) takes one {'condition' if name == 'count' else 'field'}"
            )
        if name == "count":
            return Count(self.boolean(node.args[0], inside=True), self.place(node))
        return self.one(Term("sum", 1, self.place(node), self.bare(node.args[0])))

    def in_flight(self, node: ast.Call) -> Total:
        """Reads ``in_flight()``, ``in_flight("n1", "n2")`` or ``in_flight(FIELD)``."""
        at = self.place(node)
        if not node.args:
            return self.one(Term("in_flight", 1, at))
        names = [
            a.value for a in node.args if isinstance(a, ast.Constant) and isinstance(a.value, str)
        ]
        if len(names) == len(node.args) == 2:
            return self.one(Term("in_flight", 1, at, channel=(names[0], names[1])))
        if len(node.args) != 1 or names:
            self.refuse(
                node,
                "in_flight(...) takes no arguments, a field, or a sender and a receiver",
                'in_flight("n1", "n2")',
            )
        return self.one(Term("in_flight", 1, at, self.bare(node.args[0])))

    def bare(self, node: ast.expr) -> str:
        """Reads the name of a field without a process."""
        if not isinstance(node, ast.Name | ast.Attribute):
            self.refuse(node, "this must be a field without a process", "sum(shop.stock)")
        name = self.name(node)
        if name == UP:
            self.refuse(node, "up is not a number", "count(up)")
        return name

    def one(self, term: Term) -> Total:
        """A total of one term."""
        return Total((term,), 0, term.at)
