"""What a recording shows of its processes: with whom they talk, and whose silence means
something.
"""

import numpy as np
import pytest

from tests.support.examples import recording
from tracekit.checks.rules.past import Past
from tracekit.checks.rules.timeline import Timeline
from tracekit.execution import Execution


def timeline(events: str) -> Timeline:
    return Timeline(Execution(recording(events)))


def test_the_other_end_of_a_message_names_its_peer() -> None:
    read = timeline("""
        a send hello     message=1
        b receive hello  message=1
        a send all       message=2
        b receive all    message=2
        c receive all    message=2
    """)
    peers = {
        read.event(at): read.names[code] if code >= 0 else None for at, code in enumerate(read.peer)
    }
    assert peers == {"a:0": "b", "b:0": "a", "a:1": None, "b:1": "a", "c:0": "a"}


@pytest.mark.parametrize(
    ("sends", "covered"),
    [
        ("a send hello message=1 peer=b", [False, True]),
        ("a send another message=1 peer=b", [True, True]),
        ("a", [True] * 2),
    ],
)
def test_a_process_whose_send_is_missing_is_not_assumed_complete(
    sends: str, covered: list[bool]
) -> None:
    read = timeline(f"{sends}\n b receive hello message=2 peer=a")
    assert read.assumed_whole.processes.tolist() == covered


@pytest.mark.parametrize(
    ("events", "records"),
    [
        ("a send ask message=1 peer=b\n b receive ask message=1 peer=a\n c", [True, True, True]),
        ("a send ask message=1 peer=b\n b\n c", [True, False, True]),  # it may have arrived
        ("a send ask message=1\n b\n c", [False, False, False]),  # nobody knows to whom
        # who else was sent one, a does not record
        ("a\n b receive ask message=1 peer=a\n c", [False, True, False]),
        ("a\n b\n c", [True, True, True]),
    ],
)
def test_a_missing_receipt_counts_only_if_the_process_records_receipts(
    events: str, records: list[bool]
) -> None:
    assert timeline(events).assumed_whole.records_receipts("ask").tolist() == records


def test_the_total_order_decides_where_a_process_records_no_responses() -> None:
    """b records that it received an answer, a does not; so only for a, what came before it by index
    was known to it.
    """
    read = timeline("""
        a send ask        index=0 message=1 peer=b
        b receive ask     index=1 message=1 peer=a
        b send answer     index=2 message=2 peer=a
        c send answer     index=3 message=3 peer=b
        b receive answer  index=4 message=3 peer=c
        a decide          index=5
        b decide          index=6
    """)
    last = {read.name(at): at for at in range(len(read.rows))}
    past = Past(read, read.process, {"ask": "answer"})
    assert past.by_messages
    assert past.until(np.array([last["a"], last["b"]])).tolist() == [[2, 5, 7], [1, 6, 7]]
