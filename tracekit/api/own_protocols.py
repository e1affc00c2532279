"""Finds the protocol that a user has written: a class, or a file that defines one.

Only an argument of `simulate` leads here. Nothing in a trace does, because a file's code is run.
"""

import sys
from typing import Any

from tracekit.base.plugins import describe_failure
from tracekit.base.usercode import LoadError, load_file, names_file, split_name
from tracekit.errors import TracekitError
from tracekit.history.level_names import own_name
from tracekit.inputs.find.paths import relative
from tracekit.protocols import Protocol, find_protocol
from tracekit.registry import check_names, select_checks

SUBCLASS = "a subclass of Node, Bank, Raft or ChandyLamport from reference_impls.own"
HELP = "tracekit explain own-protocol shows an example"


def choose_protocol(given: str | type) -> Protocol:
    """Returns the protocol for an installed one's name, ``FILE.py[:CLASS]`` or a class.

    Raises TracekitError TK401 for an unknown name, and TK412 for an unusable file or class.
    """
    if isinstance(given, str):
        return _adopt(_load_class(given), given) if names_file(given) else find_protocol(given)
    if not _is_node(given):
        raise TracekitError(
            "TK412", f"{given.__name__} is not a protocol", want=SUBCLASS, help=HELP
        )
    file = getattr(sys.modules.get(given.__module__), "__file__", None)
    is_in_file = file and given.__qualname__ == given.__name__
    return _adopt(
        given, f"{relative(str(file))}:{given.__name__}" if is_in_file else given.__name__
    )


def _is_node(value: object) -> bool:
    return isinstance(value, type) and hasattr(value, "_as_tracekit_protocol")


def _load_class(text: str) -> type:
    file, name = split_name(text)
    try:
        defined = load_file(file)
    except OSError as error:
        raise TracekitError(
            "TK412", "cannot read the file", at=file, found=error.strerror
        ) from None
    except LoadError as failure:
        found = describe_failure(failure.error)
        raise TracekitError("TK412", "cannot run the file", at=file, found=found) from failure.error

    classes = {
        key: value
        for key, value in defined.items()
        if _is_node(value) and value.__module__ == defined["__name__"]
    }
    if not classes:
        raise TracekitError("TK412", "the file has no protocol", at=file, want=SUBCLASS, help=HELP)
    if not name and len(classes) == 1:
        (name,) = classes
    if name not in classes:
        choices = " or ".join(f"{file}:{key}" for key in classes)
        raise TracekitError("TK412", "name one of the file's protocols", at=text, want=choices)
    chosen: type = classes[name]
    return chosen


def _adopt(node: Any, name: str) -> Protocol:
    at = f"{node.__name__}.claims"
    claims = node.claims.replace(",", " ").split() if isinstance(node.claims, str) else node.claims
    protocol: Protocol = node._as_tracekit_protocol(name, tuple(_resolve(c, at) for c in claims))
    if not protocol.claims:
        want = 'the checks that it must pass, as in claims = "lock.mutual-exclusion"'
        raise TracekitError("TK412", "the protocol claims nothing", at=at, want=want, help=HELP)
    return protocol


def _resolve(claim: str, at: str) -> str:
    """Returns the check for a consistency model such as ``strong``, or else the claim itself."""
    for family in ("consistency", "session"):
        if (check := f"{family}.{own_name(claim)}") in check_names():
            return check
    try:
        select_checks(claim)
    except TracekitError as error:
        error.at = at
        raise
    return claim
