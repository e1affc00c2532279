"""Described channel states are compared with the cut, even without markers or a total."""

import pytest

import tracekit

pytestmark = pytest.mark.slow

MISSING = "message-missing-in-channel"
PHANTOM = "phantom-message-in-channel"
NOTES = ("peer={p} message={m}", "peer={p} value={v}", "message={m}", "value={v}")
BEFORE = ["b pays a 3 as m1", "b pays a 4 as m2", "a saves 10", "b saves 3"]
WHOLE = [*BEFORE, "a keeps 3 from b as m1", "a keeps 4 from b as m2"]
LACKING = [*BEFORE, "a keeps 3 from b as m1", "a gets 4 from b as m2"]
SURPLUS = [*WHOLE, "b pays a 1 as m3", "a keeps 1 from b as m3"]


@pytest.fixture
def judge(tmp_path):
    def judge(lines, note=NOTES[0], record="record", **options):
        path = tmp_path / "run.log"
        path.write_text("\n".join(lines) + "\n")
        receive = "receive? peer={p} value={v} message={m}"
        templates = [
            f"{{process}} saves {{value}} => {record}",
            "{process} pays {peer} {value} as {message} => send",
            "{process} pings {peer} as {message} => send?",
            "{process} is pinged by {peer} as {message} => receive?",
            "{process} pays somebody {value} in {message} => send?",
            "{process} sees the marker of {peer} => receive-marker?",
            "{process} marks {peer} => send-marker?",
            f"{{process}} gets {{v}} from {{p}} as {{m}} => {receive}",
            f"{{process}} keeps {{v}} from {{p}} as {{m}} => {receive}; in-flight? {note}",
            f"{{process}} notes {{v}} from {{p}} as {{m}} => in-flight? {note}",
        ]
        if not any("marks" in line for line in lines):
            templates = [template for template in templates if "marker" not in template]
        result = tracekit.analyze(path, lines=templates, **options)
        return next(check for check in result.checks if check.check == "snapshot.consistent")

    return judge


def anomalies(result):
    return [violation.anomaly for violation in result.violations]


@pytest.mark.parametrize("note", NOTES)
@pytest.mark.parametrize("complete", [False, True])
def test_a_whole_channel_holds_and_only_used_channels_are_counted(judge, note, complete):
    result = judge(WHOLE, note, complete=complete)
    assert result.verdict.name == "HOLDS"
    assert result.examined == {"snapshots": 1, "cuts": 1, "totals": 0, "channel states": 1}


@pytest.mark.parametrize("note", NOTES)
@pytest.mark.parametrize(("lines", "anomaly"), [(LACKING, MISSING), (SURPLUS, PHANTOM)])
def test_a_wrong_channel_in_a_complete_log_is_a_violation(judge, note, lines, anomaly):
    assert anomalies(judge(lines, note, complete=True)) == [anomaly]


@pytest.mark.parametrize("note", NOTES)
def test_a_missing_message_is_only_suspected_while_the_channel_may_be_open(judge, note):
    result = judge(LACKING, note)
    assert result.verdict.name == "UNKNOWN"
    assert "--complete" in result.reasons[0]
    assert result.suspected[0].anomaly == MISSING


@pytest.mark.parametrize("note", NOTES[2:])
def test_a_marker_closes_a_channel(judge, note):
    lines = [*LACKING, "a marks b", "b marks a", "a sees the marker of b", "b sees the marker of a"]
    assert anomalies(judge(lines, note)) == [MISSING]


@pytest.mark.parametrize("note", NOTES)
def test_a_message_that_was_never_received_is_unknown(judge, note):
    result = judge(WHOLE[:-1], note, complete=True)
    assert result.verdict.name == "UNKNOWN"
    assert "never received" in result.reasons[0]


@pytest.mark.parametrize("note", NOTES)
def test_a_lost_message_does_not_excuse_a_missing_one(judge, note):
    assert anomalies(judge(["b pays a 1 as m0", *LACKING], note, complete=True)) == [MISSING]


@pytest.mark.parametrize("note", NOTES[::2])
def test_an_id_that_was_sent_after_the_cut_proves_a_phantom(judge, note):
    assert anomalies(judge(SURPLUS, note)) == [PHANTOM]


@pytest.mark.parametrize("note", NOTES)
def test_a_message_without_an_amount_need_not_be_recorded(judge, note):
    lines = ["b pings a as p1", *WHOLE, "a is pinged by b as p1"]
    assert judge(lines, note, complete=True).verdict.name == "HOLDS"


@pytest.mark.parametrize("note", NOTES[1::2])
def test_a_wrong_total_is_not_reported_twice(judge, note):
    result = judge(LACKING, note, "record total=20", complete=True)
    assert anomalies(result) == ["total-not-conserved"]


@pytest.mark.parametrize("note", NOTES[1::2])
def test_a_sum_that_lacks_a_message_still_under_way_is_unknown(judge, note):
    assert judge(WHOLE[:-1], note, "record total=20").verdict.name == "UNKNOWN"


AT_EXIT = ["b pays a 3 as m1", "a gets 3 from b as m1", "a saves 10", "b saves 7"]
NO_PEER = ["b pays a 3 as m1", "b pays somebody 4 in m2", *WHOLE[2:-1]]


@pytest.mark.parametrize(
    ("lines", "cuts"),
    [([*AT_EXIT, "a notes 3 from b as m1"], 0), ([*NO_PEER, "a notes 4 from b as m2"], 1)],
)
def test_only_a_total_decides_if_the_log_does_not_show_what_was_in_flight(judge, lines, cuts):
    assert judge(lines, NOTES[1], complete=True).verdict.name == "UNKNOWN"
    result = judge(lines, NOTES[1], "record total=20", complete=True)
    assert result.verdict.name == "HOLDS"
    assert result.examined == {"snapshots": 1, "cuts": cuts, "totals": 1, "channel states": 0}
