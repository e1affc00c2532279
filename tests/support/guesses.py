"""Lets the tests of what a guess reads see its verdicts, as ``--accept`` does, but saves no file.

That is the default in the folders that test readers and checks. Elsewhere a guess is only a
proposal. The marker ``accepting`` or ``accepting(False)`` overrides the folder. Neither reaches a
process that a test starts, so such a command needs ``--accept`` itself.
"""

from contextlib import nullcontext
from pathlib import Path
from unittest.mock import patch

import pytest

from tracekit.trace.provenance.marks import PROPOSED, Marks

TESTS = Path(__file__).parents[1]
ACCEPTING_FOLDERS = ("analysis", "checks", "history", "inputs", "laws", "order", "trace")


def accepting(is_accepted=True):
    """Within the block, no guess waits to be accepted, or every guess does."""
    is_proposed = property(lambda marks: not is_accepted and PROPOSED in marks.stored)
    return patch.object(Marks, "is_proposed", is_proposed)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol(item):
    is_accepted = item.path.is_relative_to(TESTS) and (
        item.path.relative_to(TESTS).parts[0] in ACCEPTING_FOLDERS
    )
    if marker := item.get_closest_marker("accepting"):
        is_accepted = all(marker.args)
    with accepting() if is_accepted else nullcontext():
        return (yield)
