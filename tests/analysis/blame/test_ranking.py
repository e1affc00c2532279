"""Which violation comes first, what follows from it, and that findings say only what the recording
shows.
"""

from dataclasses import replace
from pathlib import Path

import pytest

import tracekit
from tests.analysis.blame.support import TERM_FALLS, TWO_LEADERS, order, sample
from tests.analysis.parts.compare import in_parts
from tests.support.examples import recording
from tracekit.analysis.blame.ranking import causes_first, in_causal_order
from tracekit.analysis.whole import analyze
from tracekit.api.result import Result
from tracekit.execution import Options
from tracekit.results import Violation


def first(result: Result) -> Violation:
    return causes_first(result.required)[0].violations[0]


def history(*calls: str) -> str:
    """Calls as ``client f argument result``, one after another."""
    lines = []
    for number, call in enumerate(calls):
        client, f, given, answer = call.split()
        lines.append(f"{client} invoke f={f} value={given} time_ns={20 * number}")
        lines.append(f"{client} ok f={f} value={answer} time_ns={20 * number + 10}")
    return "\n".join(lines)


class TestOrder:
    def test_a_violation_is_a_consequence_only_if_it_happens_after(self) -> None:
        checks = ["raft.term-monotonic", "raft.election-safety"]
        forgets_term_5 = TERM_FALLS.format("n1", 10, 20).replace("term=3", "term=5")
        message = "{} send message=1 time_ns=30\nn3 receive message=1 time_ns=40\n"
        for sender, cause in (("n4", None), ("n1", checks[0])):
            result = analyze(
                recording(forgets_term_5 + message.format(sender) + TWO_LEADERS), check=checks
            )
            assert order(result) == [(checks[0], None), (checks[1], cause)]

    def test_messages_outweigh_clocks(self) -> None:
        text = (
            TERM_FALLS.format("n1", 910, 920)
            + "n1 send message=1 time_ns=930\nn3 receive message=1 time_ns=40\n"
        )
        result = analyze(
            recording(text + TWO_LEADERS), check=["raft.term-monotonic", "raft.election-safety"]
        )
        assert order(result)[0] == ("raft.term-monotonic", None)

    def test_the_earliest_violation_of_a_check_is_first_however_many_there_are(self) -> None:
        text = "".join(TERM_FALLS.format(f"n{k}", 1000 - 10 * k, 1001 - 10 * k) for k in range(30))
        result = analyze(recording(text), check="raft.term-monotonic")["raft.term-monotonic"]
        assert (result.violations[0].culprit, result.violations_total, len(result.violations)) == (
            "n29:1",
            30,
            20,
        )

    @pytest.mark.slow
    def test_a_followed_run_prints_the_cause_first(self) -> None:
        violations = sorted(
            analyze(sample("raft-two-leaders")).violations, key=lambda violation: violation.check
        )
        assert (violations[0].check, in_causal_order(violations)[0].check) == (
            "raft.election-safety",
            "raft.one-vote-per-term",
        )

    @pytest.mark.slow
    def test_stronger_levels_follow_from_the_weakest(self) -> None:
        (weakest, cause), *others = order(analyze(sample("txn-store-read-uncommitted")))
        assert (weakest, cause) == ("isolation.read-committed", None)
        assert {cause for _, cause in others} == {weakest}

    @pytest.mark.slow
    @pytest.mark.parametrize(
        "name", ["paxos-ignore-accepted", "raft-two-leaders", "raft-vote-without-log-check"]
    )
    def test_a_run_in_parts_opens_with_the_same_rule(self, name: str) -> None:
        whole = order(analyze(sample(name)))
        parts = order(in_parts(sample(name), 300))
        assert parts[0] == whole[0]
        assert {check for check, cause in parts if cause} <= {
            check for check, cause in whole if cause
        }


@pytest.mark.sweep(quick=3)
@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("paxos-ignore-accepted", "proposal of ballot 6 with 4"),
        ("paxos-invent-value", "sends accept request"),
        ("paxos-shared-numbers", "starts ballot 1"),
        ("sessions-eventual-replicas-differ", "reads 1 from x"),
        ("lock-granted-out-of-order", "enters l1, timestamp 3"),
        ("snapshot-marker-before-recording", "sends a marker"),
        ("snapshot-message-before-marker", "sends bank.transfer"),
        ("snapshot-channel-closed-early", "records the channel"),
        ("snapshot-red-before-recording", "sends bank.transfer"),
    ],
)
def test_the_culprit_is_the_event_that_was_wrong(name: str, text: str) -> None:
    assert first(analyze(sample(name))).events[-1].text.startswith(text)


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("name", "sentence"),
    [
        ("pbft-too-many-byzantine", "2 of 4 replicas are Byzantine, but PBFT tolerates 1."),
        (
            "generals-two-of-six",
            "2 of 6 generals are traitors, but the oral-message algorithm tolerates 1.",
        ),
        (
            "three-phase-commit-split",
            "The network was partitioned, which three-phase-commit does not tolerate.",
        ),
        ("pbft-execute-early", ""),
    ],
)
def test_a_broken_assumption_is_part_of_the_finding(name: str, sentence: str) -> None:
    assert first(analyze(sample(name))).broken_assumption == sentence


@pytest.mark.parametrize("name", ["incr", "INCR"])
def test_a_finding_uses_the_recorded_name_of_a_call(name: str) -> None:
    violation = first(analyze(recording(history(f"c1 {name} null 1", f"c2 {name} null 1"))))
    words = " ".join(
        [violation.summary, *(event.text for event in violation.events), str(violation.moment)]
    )
    assert f"{name}()" in violation.summary
    assert "increment" not in words


class TestNoFalseStatements:
    @pytest.mark.parametrize(
        ("fault", "end"),
        [
            ("b crash", "b restart"),
            (
                "nemesis fault fault.kill fault.process=b",
                "nemesis fault fault.kill-end fault.process=b",
            ),
            ('nemesis fault fault.partition fault.groups=["a","b"]', "nemesis fault fault.heal"),
            ("nemesis fault fault.drop message=2", "b idle"),
        ],
    )
    def test_a_message_that_a_recorded_fault_explains_was_not_missed(
        self, fault: str, end: str
    ) -> None:
        text = f"""
        a send message=1 peer=b time_ns=0
        b receive message=1 time_ns=5
        {fault} time_ns=100
        a send message=2 peer=b time_ns=110
        {end} time_ns=200
        a send message=3 peer=b time_ns=300
        b idle time_ns=400
        """
        hints = analyze(recording(text))["timing.synchrony"].facts["hints"]
        assert hints == ["b may have missed 1 message sent to it while it was up"]

    def test_a_message_in_flight_at_the_end_suggests_no_crash(self) -> None:
        text = (
            "a send message=1 peer=b time_ns=0\nb receive message=1 time_ns=5\n"
            "a send message=2 peer=b time_ns=9"
        )
        assert not analyze(recording(text))["timing.synchrony"].facts["hints"]
        assert analyze(recording(f"{text}\na idle time_ns=50"))["timing.synchrony"].facts["hints"]

    def test_the_crash_of_a_coordinator_explains_what_it_missed(self) -> None:
        assert not analyze(sample("two-phase-commit-blocks"))["timing.synchrony"].facts["hints"]

    @pytest.mark.slow
    def test_no_stale_reads_is_said_only_where_none_is_possible(self) -> None:
        def remark(text: str, skew_ns: int | None = None) -> str:
            return analyze(recording(text), options=Options(skew_ns=skew_ns))[
                "consistency.bounded-staleness"
            ].remark

        assert remark(history("c1 write 1 1", "c1 write 2 2", "c2 read null 2")) == "no stale reads"
        stale = history("c1 write 1 1", "c1 write 2 2", "c2 read null 1")
        written_twice = history(
            "c1 write 1 1", "c1 write 1 1", "c1 write 2 2", "c2 read null 2", "c2 read null 1"
        )
        only_responses = "\n".join(line for line in stale.splitlines() if " ok " in line)
        assert analyze(recording(written_twice))["consistency.linearizable"].violations
        assert "no stale" not in remark(written_twice) + remark(only_responses) + remark(
            stale, skew_ns=1000
        )

    def test_equal_times_do_not_excuse_a_read_after_its_own_clients_write(self) -> None:
        for value, is_stale in ((1, True), (2, False)):
            text = history("c1 write 1 1", "c1 write 2 2", f"c1 read null {value}")
            for start, last_end in ((20, 10), (40, 30)):
                tied = text.replace(f"time_ns={start}", f"time_ns={last_end}")
                # Out of order, the lines cannot break the tie.
                other = "c2 invoke f=read time_ns=1\nc2 ok f=read value=1 time_ns=2"
                result = analyze(recording(f"{tied}\n{other}"))
                assert bool(result["consistency.linearizable"].violations) == is_stale
                remark = result["consistency.bounded-staleness"].remark
                assert (remark == "no stale reads") != is_stale

    def test_a_model_that_a_reader_chose_is_not_declared(self, tmp_path: Path) -> None:
        path = tmp_path / "history.txt"
        path.write_text("w(1,1,1,1)\nr(1,1,2,2)\n")
        trace = recording(history("c1 write 1 1", "c2 read null 1"))
        inferred = analyze(replace(trace, run=trace.run.inferring("kv"))).rests_on
        assert "model: kv (inferred from the recording)" in inferred
        assert (
            "model: kv (declared)"
            in analyze(replace(trace, run=replace(trace.run, model="kv"))).rests_on
        )
        assert not [phrase for phrase in tracekit.analyze(path).rests_on if "(declared)" in phrase]

    @pytest.mark.parametrize("calls", [["c2 read 9 9"], ["c2 read 9 9", "c3 read 9 9"]])
    def test_a_read_does_not_count_as_a_write(self, calls: list[str]) -> None:
        violation = first(analyze(recording(history("c1 write 1 1", *calls))))
        assert (
            violation.summary == "c2 read 9 from the register, but no recorded operation wrote it."
        )

    def test_a_value_that_a_later_cas_stores_was_written(self) -> None:
        calls = history('c1 write "1" "1"', 'c2 read null "9"', 'c1 cas "[1,9]" "[1,9]"')
        violation = first(analyze(recording(calls)))
        assert "no recorded operation" not in violation.summary
