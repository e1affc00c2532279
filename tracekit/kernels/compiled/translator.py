"""Translates a kernel and those that it calls into LLVM's language.

`tracekit.kernels` lists what is allowed.
"""

import ast
import builtins
import inspect
import linecache
from collections import ChainMap
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cache
from itertools import count
from types import FunctionType
from typing import Any

import numpy as np

from tracekit.kernels.compiled import arrays, library, numbers
from tracekit.kernels.compiled.assembly import (
    DECLARATIONS,
    Assembly,
    always_inlined,
    parameter_list,
    structure,
)
from tracekit.kernels.compiled.values import (
    INTEGER,
    ONE,
    POINTER,
    ZERO,
    Array,
    Scalar,
    Unsupported,
    Value,
    as_array,
    as_integer,
    as_number,
    integer,
    map_scalars,
    scalars,
    type_of,
)

MAX_INLINED = 250
"""A function is copied into its callers if it has at most this many lines, with all that it calls,
or if only one place calls it."""

_MEMBERSHIP = (ast.In, ast.NotIn)


def translate(
    function: FunctionType,
    arguments: tuple[Value, ...],
    results: int,
    entry: str,
    checks_indices: bool,
) -> str:
    """A module with the function ``i64 entry(ptr inputs, ptr outputs)``.

    That function returns its `Failure` or 0.

    Inputs and outputs are arrays of 64-bit words, one for each scalar of the arguments and of the
    result.
    """
    module = _Module(checks_indices)
    code = Assembly(checks_indices)
    inputs = code.register(POINTER)
    outputs = code.register(POINTER)

    def word(words: Scalar, position: int) -> Scalar:
        return code.compute(POINTER, f"getelementptr i64, {words}, i64 {position}")

    positions = iter(range(len(list(scalars(arguments)))))
    loaded = map_scalars(
        lambda s: code.compute(s.type, f"load {s.type}, {word(inputs, next(positions))}"), arguments
    )
    assert isinstance(loaded, tuple)
    result = list(scalars(module.call(code, function, loaded)))
    if [scalar.type for scalar in result] != [INTEGER] * results:
        raise Unsupported(
            f"{function.__name__} must return the integers and truth values that its annotation "
            "names"
        )

    for position, scalar in enumerate(result):
        code.do(f"store {scalar}, {word(outputs, position)}")
    wrapper = f"""
define i64 @{entry}(ptr %inputs, ptr %outputs) nounwind {{
%returned = call {{i64}} @unpack(ptr %inputs, ptr %outputs)
%failure = extractvalue {{i64}} %returned, 0
ret i64 %failure
}}"""
    unpack = code.finish("unpack", (inputs, outputs), ())
    return "\n".join([DECLARATIONS, *module.tables, *module.definitions(), unpack, wrapper])


@dataclass
class _Callee:
    """A translated function.

    Attributes
    ----------
    lines: its size, with that of the functions it calls.
    calls: the number of places that call it.
    """

    name: str
    result: Value
    may_fail: bool
    definition: str
    lines: int
    calls: int = 0


class _Module:
    """The translated functions and their constant tables.

    There is one function for each kernel and combination of argument types.
    """

    def __init__(self, checks_indices: bool) -> None:
        self.checks_indices = checks_indices
        self.tables: list[str] = []
        self._callees: dict[tuple[FunctionType, Value], _Callee | None] = {}

    def definitions(self) -> Iterator[str]:
        """The text of each function. Call it last, when all calls are known."""
        for callee in filter(None, self._callees.values()):
            is_inlined = callee.calls == 1 or callee.lines <= MAX_INLINED
            yield always_inlined(callee.definition) if is_inlined else callee.definition

    def call(self, code: Assembly, function: FunctionType, arguments: tuple[Value, ...]) -> Value:
        """Adds a call, and returns its result."""
        key = function, type_of(arguments)
        if key not in self._callees:
            name = f"{function.__name__}.{len(self._callees)}"
            self._callees[key] = None
            self._callees[key] = _Function(self, function).translate(name, arguments)

        callee = self._callees[key]
        if callee is None:
            raise Unsupported("a kernel cannot be recursive")
        callee.calls += 1
        code.lines_in_callees += callee.lines
        returns = structure(callee.result)
        returned = code.compute(
            returns, f"call {returns} @{callee.name}({parameter_list(arguments)})"
        )
        if callee.may_fail:
            code.pass_on(code.compute(INTEGER, f"extractvalue {returned}, 0"))
        positions = count(1)
        return map_scalars(
            lambda s: code.compute(s.type, f"extractvalue {returned}, {next(positions)}"),
            callee.result,
        )

    def constant(self, value: object) -> Value:
        """A literal, or a constant of the kernel's file."""
        if value is None:
            return ()
        if isinstance(value, int | np.integer | np.bool_):
            return integer(int(value))
        if isinstance(value, float):
            return numbers.float_literal(value)
        if isinstance(value, tuple):
            return tuple(map(self.constant, value))
        if not isinstance(value, bytes | np.ndarray):
            raise Unsupported(f"there are no values of type {type(value).__name__}")
        table = np.array(memoryview(value) if isinstance(value, bytes) else value, order="C")
        name = f"@table.{len(self.tables)}"
        data = "".join(f"\\{byte:02x}" for byte in table.tobytes())
        self.tables.append(f'{name} = private constant [{table.nbytes} x i8] c"{data}"')
        shape = tuple(map(integer, table.shape))
        strides = tuple(map(integer, table.strides))
        return Array(table.dtype, True, Scalar(POINTER, name), shape, strides)


@cache
def _definitions(path: str) -> dict[str, ast.FunctionDef]:
    tree = ast.parse("".join(linecache.getlines(path)))
    return {node.name: node for node in tree.body if isinstance(node, ast.FunctionDef)}


class _Function:
    """Translates one kernel.

    A variable has the type of the first value that the source assigns to it.
    """

    def __init__(self, module: _Module, function: FunctionType) -> None:
        self._module = module
        self._function = function
        self._code = Assembly(module.checks_indices)
        self._variables: dict[str, Value] = {}

    def translate(self, name: str, arguments: tuple[Value, ...]) -> _Callee:
        """Translates the function for arguments of these types."""
        code = self._code
        source = self._function.__code__
        definition = _definitions(source.co_filename)[source.co_name]
        if len(arguments) != len(inspect.signature(self._function).parameters):
            raise Unsupported(f"{source.co_name} is called with the wrong number of arguments")
        parameters = tuple(
            map_scalars(lambda scalar: code.register(scalar.type), argument)
            for argument in arguments
        )
        for parameter, value in zip(definition.args.args, parameters, strict=True):
            self._set(parameter.arg, value)
        self._block(definition.body)
        result = self._variables.get("return", ())
        text = code.finish(name, parameters, result)
        lines = text.count("\n") + code.lines_in_callees
        return _Callee(name, result, code.may_fail, text, lines)

    def _set(self, name: str, value: Value) -> None:
        if name not in self._variables:
            self._variables[name] = self._code.variable(value)
        self._code.store(self._variables[name], value)

    # Statements

    def _block(self, statements: list[ast.stmt]) -> None:
        for statement in statements:
            try:
                self._statement(statement)
            except Unsupported as error:
                if not hasattr(error, "__notes__"):
                    error.add_note(
                        f"in {self._function.__code__.co_filename}, line {statement.lineno}"
                    )
                raise

    def _statement(self, statement: ast.stmt) -> None:
        code = self._code
        match statement:
            case ast.Pass() | ast.Expr(ast.Constant()) | ast.AnnAssign(value=None):
                pass
            case ast.Expr(call):
                self._value(call)
            case ast.Assign(targets, source):
                value = self._value(source)
                for target in targets:
                    self._assign(target, value)
            case ast.AnnAssign(target, _, ast.expr() as source):
                self._assign(target, self._value(source))
            case ast.AugAssign(ast.Name() as target, operator, source):
                self._assign(target, self._value(ast.BinOp(target, operator, source)))
            case ast.AugAssign(ast.Subscript() as target, operator, source):
                item = self._view(as_array(self._value(target.value)), target.slice)
                old = as_number(arrays.read(code, item))
                arrays.fill(
                    code, item, numbers.calculate(code, type(operator), old, self._number(source))
                )
            case ast.If(test, body, otherwise):
                other = code.label()
                done = code.label()
                self._branch(test, False, other)
                self._block(body)
                code.jump(done)
                code.enter(other)
                self._block(otherwise)
                code.enter(done)
            case ast.While(test, body, orelse=[]):
                again = code.label()
                done = code.label()
                code.enter(again)
                with code.loop(again, done):
                    self._branch(test, False, done)
                    self._block(body)
                code.jump(again)
                code.enter(done)
            case ast.For(target, ast.Call(ast.Name("range"), bounds, keywords=[]), body, orelse=[]):
                limits = [as_integer(self._value(bound)) for bound in bounds]
                with code.count(*([ZERO, *limits] if len(limits) == 1 else limits)) as counter:
                    self._assign(target, counter)
                    self._block(body)
            case ast.For(target, source, body, orelse=[]):
                sequence = self._value(source)
                with code.count(ZERO, library.length(code, sequence)) as position:
                    self._assign(target, self._member(sequence, position))
                    self._block(body)
            case ast.Continue():
                code.jump(code.loops[-1][0])
            case ast.Break():
                code.jump(code.loops[-1][1])
            case ast.Return(source):
                result = self._value(source) if source else ()
                if any(scalar.type == POINTER for scalar in scalars(result)):
                    raise Unsupported("a kernel cannot return an array")
                self._set("return", result)
                code.leave()
            case _:
                raise Unsupported("this statement is not available")

    def _assign(self, target: ast.expr, value: Value) -> None:
        match target:
            case ast.Name("_"):
                pass
            case ast.Name(name):
                self._set(name, value)
            case ast.Tuple(targets) if isinstance(value, tuple) and len(value) == len(targets):
                for one, member in zip(targets, value, strict=True):
                    self._assign(one, member)
            case ast.Subscript(array, subscript):
                arrays.fill(
                    self._code,
                    self._view(as_array(self._value(array)), subscript),
                    as_number(value),
                )
            case _:
                raise Unsupported("this assignment is not available")

    # Expressions

    def _value(self, expression: ast.expr) -> Value:
        code = self._code
        match expression:
            case ast.Constant(literal):
                return self._module.constant(literal)
            case ast.Name(name) if name in self._variables:
                return code.load(self._variables[name])
            case ast.Name():
                return self._module.constant(self._global(expression))
            case ast.NamedExpr(target, source):
                self._assign(target, self._value(source))
                return self._value(target)
            case ast.Tuple(members):
                return tuple(map(self._value, members))
            case ast.Attribute(array, "shape"):
                return as_array(self._value(array)).shape
            case ast.Subscript(source, subscript):
                sequence = self._value(source)
                if isinstance(sequence, Array):
                    return arrays.read(code, self._view(sequence, subscript))
                return self._member(sequence, as_integer(self._value(subscript)))
            case ast.BinOp(left, operator, right):
                return numbers.calculate(
                    code, type(operator), self._number(left), self._number(right)
                )
            case ast.UnaryOp(ast.USub(), ast.Constant(int(literal))):
                return integer(-literal)
            case ast.UnaryOp(ast.USub(), operand):
                return numbers.negate(code, self._number(operand))
            case ast.UnaryOp(ast.Invert(), operand):
                return code.apply("xor", as_integer(self._value(operand)), integer(-1))
            case ast.UnaryOp(ast.Not(), operand):
                return code.select(self._condition(operand), ZERO, ONE)
            case ast.BoolOp(operator, operands):
                return self._short_circuit(isinstance(operator, ast.And), operands)
            case ast.Compare(left, operators, operands):
                return self._comparison(self._number(left), operators, operands)
            case ast.IfExp(test, yes, no):
                return self._conditional(test, yes, no)
            case ast.Call(ast.Attribute(array, "copy"), args=[], keywords=[]):
                return library.copy(code, self._value(array))
            case ast.Call(function, arguments, keywords=[]):
                return self._call(self._global(function), arguments)
        raise Unsupported(f"`{ast.unparse(expression)}` is not available")

    def _number(self, expression: ast.expr) -> Scalar:
        return as_number(self._value(expression))

    def _condition(self, expression: ast.expr) -> Scalar:
        match expression:
            case ast.Compare(left, [operator], [right]) if type(operator) not in _MEMBERSHIP:
                operands = self._number(left), self._number(right)
                return numbers.compare(self._code, type(operator), *operands)
        return numbers.is_true(self._code, self._number(expression))

    def _branch(self, test: ast.expr, outcome: bool, label: str) -> None:
        """Continues at the label if the test has this outcome.

        Jumping at once, without a variable for each truth value, leaves LLVM much less to simplify.
        """
        code = self._code
        match test:
            case ast.UnaryOp(ast.Not(), operand):
                self._branch(operand, not outcome, label)
            case ast.BoolOp(operator, [*firsts, last]):
                deciding = isinstance(operator, ast.Or)
                done = code.label()
                for operand in firsts:
                    self._branch(operand, deciding, label if deciding is outcome else done)
                self._branch(last, outcome, label)
                code.enter(done)
            case _ if outcome:
                code.jump_if(self._condition(test), label)
            case _:
                code.jump_unless(self._condition(test), label)

    def _global(self, expression: ast.expr) -> Any:
        """What a name outside the function refers to, such as `min`, `np.zeros` or a constant."""
        match expression:
            case ast.Name(name) if name in self._function.__code__.co_varnames:
                raise Unsupported(f"{name} is used above its first assignment")
            case ast.Name(name):
                return ChainMap(self._function.__globals__, vars(builtins))[name]
            case ast.Attribute(ast.Name("np"), name):
                return getattr(np, name)
        raise Unsupported(f"`{ast.unparse(expression)}` is not available")

    def _call(self, function: Any, arguments: list[ast.expr]) -> Value:
        if function in library.BUILT_IN:
            return library.BUILT_IN[function](self._code, *map(self._argument, arguments))
        if not isinstance(function, FunctionType) or function.__module__.startswith("numpy"):
            raise Unsupported(f"{function.__name__} is not available")
        return self._module.call(self._code, function, tuple(map(self._value, arguments)))

    def _argument(self, expression: ast.expr) -> Value | np.dtype[Any]:
        """An argument of a built-in function, which may be the type of an array's items."""
        match expression:
            case ast.Attribute(array, "dtype"):
                return as_array(self._value(array)).dtype
            case ast.Attribute(ast.Name("np")):
                return np.dtype(self._global(expression))  # type: ignore[no-any-return]
        return self._value(expression)

    def _view(self, array: Array, subscript: ast.expr) -> Array:
        parts = subscript.elts if isinstance(subscript, ast.Tuple) else [subscript]
        return arrays.view(self._code, array, [self._index(part) for part in parts])

    def _index(self, part: ast.expr) -> arrays.Index:
        if isinstance(part, ast.Slice) and part.step is None:
            start, stop = (
                as_integer(self._value(bound)) if bound else None
                for bound in (part.lower, part.upper)
            )
            return start, stop
        return as_integer(self._value(part))

    def _member(self, sequence: Value, position: Scalar) -> Value:
        """A member of a tuple, or an item or row of an array."""
        code = self._code
        if not isinstance(sequence, tuple):
            return arrays.read(code, arrays.view(code, as_array(sequence), [position]))
        if position.literal is not None:
            return sequence[position.literal]
        position = arrays.locate(code, position, integer(len(sequence)))
        chosen = as_integer(sequence[0])
        for number, member in enumerate(sequence[1:], 1):
            chosen = code.select(
                code.apply("icmp eq", position, integer(number)), as_integer(member), chosen
            )
        return chosen

    def _conditional(self, test: ast.expr, yes: ast.expr, no: ast.expr) -> Value:
        code = self._code
        other = code.label()
        done = code.label()
        self._branch(test, False, other)
        first = self._value(yes)
        result = code.variable(first)
        code.store(result, first)
        code.jump(done)
        code.enter(other)
        code.store(result, self._value(no))
        code.enter(done)
        return code.load(result)

    def _short_circuit(self, conjunction: bool, operands: list[ast.expr]) -> Value:
        """`and` or `or`: the first operand that decides, or else the last."""
        code = self._code
        result = code.variable(ZERO)
        done = code.label()
        for operand in operands:
            value = self._number(operand)
            code.store(result, value)
            code.jump_unless(
                numbers.compare(code, ast.NotEq if conjunction else ast.Eq, value, ZERO), done
            )
        code.enter(done)
        return code.load(result)

    def _comparison(
        self, left: Scalar, operators: list[ast.cmpop], operands: list[ast.expr]
    ) -> Value:
        """A chain of comparisons, or a test of membership in a tuple."""
        code = self._code
        if isinstance(operators[0], _MEMBERSHIP):
            members = self._value(operands[0])
            absent = integer(isinstance(operators[0], ast.NotIn))
            if len(operands) > 1 or not isinstance(members, tuple):
                raise Unsupported("`in` needs a tuple")
            present = code.apply("xor", absent, ONE)
            outcome = absent
            for member in members:
                outcome = code.select(
                    numbers.compare(code, ast.Eq, left, as_number(member)), present, outcome
                )
            return outcome

        result = code.variable(ZERO)
        done = code.label()
        for operator, operand in zip(operators, operands, strict=True):
            right = self._number(operand)
            holds = numbers.compare(code, type(operator), left, right)
            code.store(result, numbers.to_integer(code, holds))
            code.jump_unless(holds, done)
            left = right
        code.enter(done)
        return code.load(result)
