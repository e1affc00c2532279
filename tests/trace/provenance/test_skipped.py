"""Stored traces keep the reasons for skipped rows as sentences.

Those must always be classified the same way.
"""

import pytest

from tracekit.trace.trace import SetAside, SetAsides, SkipKind, skip_kind


@pytest.mark.parametrize(("stored", "kind"), [
    ("not a history line", SkipKind.OTHER_OUTPUT),
    ("the expression finds no event here", SkipKind.OTHER_OUTPUT),
    ("the line has no traceparent", SkipKind.OTHER_OUTPUT),
    ("ignored, as the mapping says", SkipKind.IGNORED),
    ("a torn line: its writer was stopped while writing it", SkipKind.TORN),
    ("a plugin's own reason", SkipKind.UNREADABLE),
])  # fmt: skip
def test_only_unreadable_rows_may_change_a_verdict(stored: str, kind: SkipKind) -> None:
    skipped = SetAsides.of([SetAside("f:1", stored)])
    assert skip_kind(stored) is kind and skipped.count_of(kind) == 1
    assert bool(skipped.describe_relevant(lambda field: True)) == (kind is SkipKind.UNREADABLE)
