"""One log may call a candidate both by its name and by its number."""

import pytest

from tests.support.examples import recording
from tracekit.analysis.whole import analyze

RUN = """
    S0 raft.become_candidate raft.term=1
    S2 raft.become_candidate raft.term=1
    S1 raft.state raft.term=1 raft.vote=S0
    S1 raft.state raft.term=1 raft.vote="{number}"
"""


@pytest.mark.parametrize(("number", "exit_code"), [(0, 0), (-1, 0), (2, 1)])
def test_only_the_number_of_another_server_is_a_second_vote(number, exit_code):
    result = analyze(recording(RUN.format(number=number)), check=["raft.one-vote-per-term"])
    assert result.exit_code == exit_code
