"""Fails a case that ends without having reached an assertion.

A law that loops over nothing, or skips every input after an error, would otherwise pass for good.
An assertion is an `assert`, a `pytest.raises` or `pytest.warns`, Playwright's `expect` or `wait_for`,
or a call of `validate` or `assert_...`. It may be in a helper in this folder, but not in a fixture.

pytest's own hook for passed assertions formats all their values, which is slow and unpacks columns.
So this extends pytest's rewriting of test modules, which is not public. test_suite.py notices if that
stops working.
"""

import ast
import pkgutil
import re
import sys
import zlib
from pathlib import Path

import pytest
from _pytest.assertion import rewrite

ASSERTING_CALL = re.compile(r"raises|warns|expect|wait_for|validate|assert_\w+")
MARK = f"__import__('sys').modules[{__name__!r}].was_reached = True"
ADVICE = (
    "this case asserted nothing; assert its result, or choose parameters that the test applies to"
)

was_reached = False
is_installed = False


def is_asserting_call(node):
    """Whether a chain of calls, such as ``expect(button).to_be_visible()``, has an assertion."""
    match node:
        case ast.Call(func=inner):
            return is_asserting_call(inner)
        case ast.Attribute(value=inner, attr=name):
            return bool(ASSERTING_CALL.fullmatch(name)) or is_asserting_call(inner)
        case ast.Name(id=name):
            return bool(ASSERTING_CALL.fullmatch(name))
    return False


def is_assertion(statement):
    match statement:
        case ast.With(items=items):
            return any(is_asserting_call(item.context_expr) for item in items)
        case ast.Expr(value=value):
            return is_asserting_call(value)
    return isinstance(statement, ast.Assert)


class MarkAssertions(ast.NodeTransformer):
    def visit(self, node):
        if isinstance(node, ast.expr):
            return node
        self.generic_visit(node)
        if not is_assertion(node):
            return node
        (mark,) = ast.parse(MARK).body
        for part in ast.walk(mark):
            ast.copy_location(part, node)
        return [mark, node]


def install():
    """Marks the assertions of all test modules and helpers that are imported from now on."""
    global is_installed
    if is_installed or not {"rewrite_asserts", "PYC_TAIL"} <= vars(rewrite).keys():
        return
    rewrite_asserts = rewrite.rewrite_asserts

    def mark_and_rewrite(module, *arguments, **keywords):
        rewrite_asserts(MarkAssertions().visit(module), *arguments, **keywords)

    rewrite.rewrite_asserts = mark_and_rewrite
    # Code that was cached without marks, or with other ones, must not be used.
    version = zlib.crc32(Path(__file__).read_bytes() + MARK.encode())
    rewrite.PYC_TAIL = f".{version:x}{rewrite.PYC_TAIL}"
    support = Path(__file__).parent
    helpers = [
        *pkgutil.iter_modules([str(support.parent)], f"{support.parent.name}."),
        *pkgutil.iter_modules([str(support)], f"{__package__}."),
    ]
    pytest.register_assert_rewrite(*(one.name for one in helpers if one.name not in sys.modules))
    is_installed = True


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call():
    global was_reached
    was_reached = False
    result = yield
    if is_installed and not was_reached:
        pytest.fail(ADVICE, pytrace=False)
    return result
