"""Assertions about runs, for any test framework."""

from typing import Unpack

from tracekit.api import Names, Settings, analyze, names, origin_of, patterns_of
from tracekit.api.result import CheckFailed, Result
from tracekit.base import shell
from tracekit.base.statements import Why, code_of
from tracekit.errors import TracekitError
from tracekit.inputs.whole.python_values import Source
from tracekit.registry import select_checks
from tracekit.results import Verdict

__tracebackhide__ = True

LINEARIZABLE = "consistency.linearizable"


def assert_holds(source: Source, *patterns: Names, **settings: Unpack[Settings]) -> Result:
    """Asserts that a run passes the checks that match `patterns`, such as ``"raft.*"``.

    The source and the keywords are those of `tracekit.analyze`. If the source stands for many
    simulated runs, all of them must pass.

    Raises
    ------
    CheckFailed: an AssertionError with the terminal's explanation, if a required check is violated
        or unknown, or if a pattern or `expect` found nothing to examine.
    """
    globs = (*(glob for given in patterns for glob in names(given)), *patterns_of(settings))
    if globs:
        settings["checks"] = globs
    result = _assert_one_holds(source, globs, settings)
    origin = origin_of(source)
    if origin.repeat and origin.keywords | settings != origin.keywords:
        settings = origin.keywords | settings
        return _assert_one_holds(origin.repeat(settings), globs, settings)
    return result


def _assert_one_holds(source: Source, globs: tuple[str, ...], settings: Settings) -> Result:
    try:
        result = analyze(source, **settings)
    except TracekitError as error:  # it names its place; our frames would only bury it
        raise error.with_traceback(None) from error.__cause__

    asked = {glob: frozenset(select_checks(glob, monitors=result)) for glob in globs}
    examined = {
        check.check for check in result.required if check.verdict is not Verdict.NOT_APPLICABLE
    }
    for name, checks in asked.items():
        if not checks & examined and result.verdict is not Verdict.VIOLATED:
            step = f"`{shell.command('explain', min(checks))}` says what it needs."
            raise CheckFailed(
                f"{name} is unknown, because the run has no events for it to examine.\n{step}",
                result,
            )
    result.raise_for_violation()
    return result


def examined_nothing(failure: CheckFailed) -> bool:
    """Whether a run failed only because nothing in it could have been wrong.

    An example is a run with only writes.
    """
    if failure.result is None or failure.result.verdict is not Verdict.UNKNOWN:
        return False
    return all(
        code_of(why) is Why.NOTHING_EXAMINED
        for check in failure.result.required
        for why in check.reasons
    )


def assert_linearizable(history: Source, **settings: Unpack[Settings]) -> Result:
    """Asserts that a history is linearizable: ``assert_linearizable(history, model="kv")``.

    See `assert_holds`.
    """
    return assert_holds(history, LINEARIZABLE, **settings)
