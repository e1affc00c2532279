"""A long wait does not pass just because its retries back off."""

import pytest

import tracekit

LINES = [
    "{process} stands in term {term} => candidate",
    "{process} leads term {term} => leader",
    "{process} takes entry {index} => propose",
    "{process} commits {index} => commit",
    "test stops {process} => crash?",
]
START = ["n1 stands in term 1", "n1 leads term 1", "n1 takes entry 1"]
START += ["n1 commits 1", "n2 commits 1"]
NO_COMMIT = [*START, "n1 takes entry 2"]
NO_LEADER = [*START, "test stops n1", "n2 stands in term 2"]


def doubling(attempts):
    return [0.2 * 2**k for k in range(attempts)]


@pytest.fixture
def analyze(tmp_path):
    def run(start, seconds, ending=()):
        owner = start[-1].split()[0]
        lines = [(k / 1000, line) for k, line in enumerate(start)]
        lines += [(at, f"{owner} times out in attempt {k}") for k, at in enumerate(seconds)]
        lines += [(seconds[-1], line) for line in ending]
        stamped = [f"09:{at // 60:02.0f}:{at % 60:06.3f} {line}\n" for at, line in lines]
        (tmp_path / "run.log").write_text("".join(stamped))
        return tracekit.analyze(tmp_path / "run.log", lines=LINES, checks="progress")

    return run


@pytest.mark.slow
@pytest.mark.parametrize(
    ("start", "seconds"),
    [
        (NO_LEADER, doubling(8)),
        (NO_LEADER, doubling(9)),
        (NO_COMMIT, doubling(5)),
        (NO_COMMIT, doubling(14)),
        (NO_COMMIT, [1, 60]),
    ],
)
def test_a_long_wait_with_few_attempts_is_suspected(analyze, start, seconds):
    result = analyze(start, seconds)
    assert result.exit_code == 3
    assert "too few attempts" in result.stall.advice


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("start", "seconds", "ending"),
    [
        pytest.param(NO_LEADER, doubling(7), [], id="fresh election"),
        pytest.param(NO_LEADER, doubling(9), ["n2 leads term 2"], id="elected at last"),
        pytest.param(
            NO_COMMIT, doubling(9), ["n1 commits 2", "n2 commits 2"], id="committed at last"
        ),
        pytest.param(NO_COMMIT, range(1, 8), [], id="few steady rounds"),
        pytest.param(START, doubling(9), [], id="nothing owed"),
    ],
)
def test_a_wait_that_is_short_or_over_passes(analyze, start, seconds, ending):
    assert analyze(start, seconds, ending).exit_code == 0
