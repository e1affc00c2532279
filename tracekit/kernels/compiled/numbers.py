"""Arithmetic as NumPy does it on int64 and float64: integers wrap, and division rounds down."""

import ast
import struct

from tracekit.kernels.compiled.assembly import Assembly
from tracekit.kernels.compiled.values import FLOAT, INTEGER, ONE, ZERO, Scalar, Unsupported, integer

_INTEGER_OPERATIONS: dict[type[ast.operator], str] = {
    ast.Add: "add",
    ast.Sub: "sub",
    ast.Mult: "mul",
    ast.BitAnd: "and",
    ast.BitOr: "or",
    ast.BitXor: "xor",
}
_FLOAT_OPERATIONS: dict[type[ast.operator], str] = {
    ast.Add: "fadd",
    ast.Sub: "fsub",
    ast.Mult: "fmul",
    ast.Div: "fdiv",
}
_COMPARISONS: dict[type[ast.cmpop], tuple[str, str]] = {
    ast.Eq: ("eq", "oeq"),
    ast.NotEq: ("ne", "une"),
    ast.Lt: ("slt", "olt"),
    ast.LtE: ("sle", "ole"),
    ast.Gt: ("sgt", "ogt"),
    ast.GtE: ("sge", "oge"),
}
"""For integers, and for floats."""


def float_literal(number: float) -> Scalar:
    """A float, exact to the bit."""
    return Scalar(FLOAT, "0x" + struct.pack(">d", number).hex())


def to_float(code: Assembly, number: Scalar) -> Scalar:
    """Python's `float`."""
    return number if number.type == FLOAT else code.compute(FLOAT, f"sitofp {number} to double")


def to_integer(code: Assembly, number: Scalar) -> Scalar:
    """Python's `int`, for a number or a condition."""
    if number.type == INTEGER:
        return number
    return code.compute(INTEGER, f"{'fptosi' if number.type == FLOAT else 'zext'} {number} to i64")


def is_true(code: Assembly, number: Scalar) -> Scalar:
    """The condition that the number is not zero."""
    return compare(code, ast.NotEq, number, ZERO)


def compare(code: Assembly, operator: type[ast.cmpop], left: Scalar, right: Scalar) -> Scalar:
    """The condition that two numbers compare like this."""
    if operator not in _COMPARISONS:
        raise Unsupported("numbers are compared by value")
    for_integers, for_floats = _COMPARISONS[operator]
    if FLOAT in (left.type, right.type):
        return code.apply(f"fcmp {for_floats}", to_float(code, left), to_float(code, right))
    return code.apply(f"icmp {for_integers}", left, right)


def extreme(code: Assembly, beats: type[ast.cmpop], first: Scalar, *others: Scalar) -> Scalar:
    """The minimum or the maximum."""
    best = first
    for other in others:
        if other.type != best.type:
            raise Unsupported("min and max need numbers of one type")
        best = code.select(compare(code, beats, other, best), other, best)
    return best


def negate(code: Assembly, number: Scalar) -> Scalar:
    """The negative."""
    if number.type == FLOAT:
        return code.compute(FLOAT, f"fneg {number}")
    return code.apply("sub", ZERO, number)


def calculate(code: Assembly, operator: type[ast.operator], left: Scalar, right: Scalar) -> Scalar:
    """The result of a binary operator."""
    if operator is ast.Div or FLOAT in (left.type, right.type):
        if operator not in _FLOAT_OPERATIONS:
            raise Unsupported("floats have only +, -, * and /")
        return code.apply(_FLOAT_OPERATIONS[operator], to_float(code, left), to_float(code, right))
    if operator in _INTEGER_OPERATIONS:
        return code.apply(_INTEGER_OPERATIONS[operator], left, right)
    if operator in (ast.FloorDiv, ast.Mod):
        quotient, remainder = _divide(code, left, right)
        return remainder if operator is ast.Mod else quotient
    if operator in (ast.LShift, ast.RShift):
        # LLVM leaves a shift by 64 or more undefined.
        in_range = code.apply("icmp ult", right, integer(64))
        if operator is ast.LShift:
            return code.select(in_range, code.apply("shl", left, right), ZERO)
        return code.apply("ashr", left, code.select(in_range, right, integer(63)))
    if (
        operator is ast.Pow
        and left.literal is not None
        and right.literal is not None
        and right.literal >= 0
    ):
        return integer(left.literal**right.literal)
    raise Unsupported("this operator is not available; a power needs literals")


def _divide(code: Assembly, left: Scalar, right: Scalar) -> tuple[Scalar, Scalar]:
    """The quotient, rounded down, and the remainder. Both are 0 if the divisor is."""
    # The processor traps on the divisors 0 and -1. For both, the quotient is the product.
    traps = code.apply("icmp ule", code.apply("add", right, ONE), ONE)
    divisor = code.select(traps, ONE, right)
    quotient = code.apply("sdiv", left, divisor)
    remainder = code.apply("srem", left, divisor)
    signs_differ = code.apply("icmp slt", code.apply("xor", remainder, right), ZERO)
    rounded_up = code.apply("and", is_true(code, remainder), signs_differ)
    quotient = code.apply("sub", quotient, to_integer(code, rounded_up))
    remainder = code.select(rounded_up, code.apply("add", remainder, right), remainder)
    return code.select(traps, code.apply("mul", left, right), quotient), remainder
