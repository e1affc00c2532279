"""What is said of partitions, and where the recording does not decide."""

from dataclasses import replace

from tests.checks.partition.runs import Row, check, row, trace
from tracekit.results import Verdict
from tracekit.trace.run import Run

BEGUN = [
    row("w", "append", offset=2, record="b"),
    row("c1", "assign"),
    row("c1", "deliver", offset=1, record="a"),
]


def verdict(rows: list[Row], name: str, indexed: bool = True) -> Verdict:
    return check(trace(rows, indexed), name).verdict


def test_a_record_that_another_consumer_got_is_not_lost() -> None:
    rows = [*BEGUN, row("c1", "deliver", offset=3)]
    (found,) = check(trace(rows), "durability").violations
    assert found.summary == (
        "The record at offset 2 of t/0 is lost. It was acknowledged at w, "
        "but c1 jumped from offset 1 to 3, and no consumer got it. "
        "Acknowledged records must be delivered."
    )
    assert verdict([*rows, row("c3", "deliver", offset=2)], "durability") is Verdict.HOLDS


def test_a_record_skipped_during_a_reassignment_gives_unknown() -> None:
    """The new consumer may have been told to begin there; that nobody got the record is said."""
    over = [*BEGUN, row("c1", "revoke"), row("c2", "assign"), row("c2", "deliver", offset=3)]
    found = check(trace(over), "durability")
    assert found.verdict is Verdict.UNKNOWN and "took over the partition" in found.reasons[0]
    assert verdict([*over, row("c3", "deliver", offset=2)], "durability") is Verdict.HOLDS


def test_only_an_assignment_excuses_a_step_and_may_be_missing() -> None:
    """A consumer that begins anew may leave out what others got, and repeat what it had."""
    anew = row("c1", "assign")
    ahead = row("c1", "deliver", offset=3)
    back = row("c1", "deliver", offset=0)
    for name, step in (("durability", ahead), ("order", back)):
        assert verdict([*BEGUN, step], name) is Verdict.VIOLATED
        assert verdict([*BEGUN, anew, step], name) is not Verdict.VIOLATED
        unassigned = check(trace([BEGUN[0], *BEGUN[2:], step]), name)
        assert unassigned.verdict is Verdict.UNKNOWN and "partition.assign" in unassigned.reasons[0]


def test_an_overtaken_record_in_a_complete_recording_needs_no_assignment() -> None:
    def got(*offsets: int) -> list[Row]:
        return [row("c1", "deliver", offset=offset) for offset in offsets]

    def if_complete(rows: list[Row]) -> Verdict:
        run = Run(coverage={fields["process"]: {"start": True, "end": True} for fields in rows})
        return check(replace(trace(rows), run=run), "order").verdict

    assert "--complete" in check(trace(got(2, 4, 3)), "order").reasons[0]
    assert if_complete(got(2, 4, 3)) is Verdict.VIOLATED
    for rebalanced in (
        got(2, 3, 4, 3),
        got(4, 3),
        [*got(2), row("c2", "deliver", offset=3), *got(4, 3)],
    ):
        assert if_complete(rebalanced) is Verdict.UNKNOWN


def test_a_process_may_be_a_consumer_in_several_groups() -> None:
    """Each of them reads the partition for itself."""
    other = [{**fields, "partition.group": "other"} for fields in BEGUN[1:]]
    assert verdict([*BEGUN, row("c1", "deliver", offset=2), *other], "order") is Verdict.HOLDS
    assert verdict([*BEGUN, *other, row("c1", "deliver", offset=0)], "order") is Verdict.VIOLATED


def test_a_partition_without_a_name_may_be_any() -> None:
    nameless = {"process": "c1", "kind": "internal", "name": "partition.assign"}
    assert verdict([*BEGUN, nameless, row("c1", "deliver", offset=0)], "order") is Verdict.UNKNOWN


def test_work_after_a_revocation_is_wrong_once_another_consumer_owns_the_partition() -> None:
    """It is wrong once another consumer of the same group is known to have the partition."""
    gone = [*BEGUN, row("c1", "revoke")]
    late = row("c1", "deliver", offset=2)
    assert verdict([*gone, row("c2", "assign"), late], "ownership") is Verdict.VIOLATED
    assert (
        verdict([*gone, row("c2", "assign"), late], "ownership", indexed=False) is Verdict.UNKNOWN
    )
    assert verdict([*gone, late, row("c2", "assign")], "ownership") is Verdict.UNKNOWN
    assert verdict([*gone, row("c3", "assign"), late], "ownership") is Verdict.UNKNOWN
    assert (
        verdict([*gone, row("c2", "assign"), row("c1", "assign"), late], "ownership")
        is Verdict.HOLDS
    )


def test_two_records_at_one_offset_need_no_order() -> None:
    rows = [*BEGUN, row("c3", "deliver", offset=2, record="x")]
    (found,) = check(trace(rows, indexed=False), "one-record").violations
    assert found.summary.startswith(
        "Two different records are at offset 2 of t/0: w recorded b, and c3 recorded x."
    )
