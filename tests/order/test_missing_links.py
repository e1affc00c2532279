"""Events are called concurrent only if no message without a known send can link them."""

from itertools import product

import numpy as np
import pytest

from tests.laws.proofs.habits import without_fields
from tests.laws.proofs.own_schema import play_clocks, trace_of
from tracekit.errors import TracekitError
from tracekit.execution import Execution
from tracekit.order.cuts import Cut


def order_of(rows, *left_out):
    rows = without_fields("vclock", *left_out)(rows)
    return Execution(trace_of(rows)).happens_before


@pytest.mark.sweep(quick=1, slow=3)
@pytest.mark.parametrize("left_out", [(), ("lamport",), ("peer",)])
@pytest.mark.parametrize("seed", range(10))
def test_an_ordered_pair_is_unknown_or_keeps_its_order(seed, left_out):
    rows = play_clocks(seed, is_faulty=False)
    full = order_of(rows)
    first, second = np.array(list(product(range(len(rows)), repeat=2))).T
    assert not full.is_unknown(first, second).any()

    # Some receives lose their id, or all of them.
    step = 1 + seed % 3
    for row in [row for row in rows if row["kind"] == "receive"][::step]:
        del row["message"]
    order = order_of(rows, *left_out)
    is_kept = order.precedes(first, second, unknown=True)
    assert (is_kept <= order.surely_precedes(first, second) | order.is_unknown(first, second)).all()
    assert is_kept[full.precedes(first, second)].all()

    with pytest.raises(TracekitError, match="is unknown"):
        order.concurrent(first, second)
    truth = full.concurrent(first, second)
    assert order.concurrent(first, second, unknown=True)[truth].all()
    assert truth[order.concurrent(first, second, unknown=False)].all()
    is_decided = ~order.is_unknown(first, second)
    assert (order.concurrent(first[is_decided], second[is_decided]) == truth[is_decided]).all()


def test_a_cut_with_a_receive_of_an_unknown_send_is_undecided():
    order = order_of([{"process": "a", "kind": "send"}, {"process": "b", "kind": "receive"}])
    with pytest.raises(TracekitError, match="a:0 and b:0"):
        order.precedes("a:0", "b:0")
    assert not order.precedes("b:0", "a:0")
    cut = Cut.of(order, {"b": 1})
    with pytest.raises(TracekitError, match="b:0"):
        assert cut.consistent
    assert cut.is_consistent(unknown=True) and not cut.is_consistent(unknown=False)
    assert Cut.of(order, {"a": 1}).consistent


def test_a_cut_lists_the_receives_that_have_no_known_send():
    kinds = [("a", "send"), ("b", "internal"), ("b", "receive")]
    order = order_of([{"process": process, "kind": kind} for process, kind in kinds])
    assert Cut.of(order, {"b": 2}).doubtful.tolist() == [2]
    assert Cut.of(order, {"b": 1}).doubtful.tolist() == []
    assert order.reason("a:0", "b:1") == "order unknown"
    assert order.reason("a:0", "b:0") == "concurrent"


def test_a_request_from_outside_the_run_leaves_no_doubt():
    rows = [
        {"process": "a", "kind": "send", "message": 1, "peer": "client"},
        {"process": "b", "kind": "receive", "message": 2, "peer": "client"},
    ]
    assert not order_of(rows).is_unknown("a:0", "b:0")
