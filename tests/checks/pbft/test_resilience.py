"""What is said about the number of replicas if nothing shows it."""

from tests.support.examples import recording
from tracekit.analysis.whole import analyze
from tracekit.report.terminal import render
from tracekit.results import Verdict

WITHOUT_VOTES = """
    a pbft.init
    a pbft.execute pbft.view=0 pbft.sequence=1 pbft.digest=x
    b pbft.init
    b pbft.execute pbft.view=0 pbft.sequence=1 pbft.digest=y
    b crash
"""


def test_no_tolerance_is_stated_for_an_unknown_number_of_replicas() -> None:
    result = analyze(recording(WITHOUT_VOTES))
    assert result["pbft.agreement"].verdict is Verdict.VIOLATED
    text = " ".join(render(result, verbose=True).split())
    assert "tolerates" not in text
    assert "of 0 replicas" not in text


def test_a_log_without_votes_does_not_show_a_quorum() -> None:
    result = analyze(recording(WITHOUT_VOTES))
    assert result["pbft.committed-certificate"].verdict is Verdict.UNKNOWN
