"""Short ways to compare one check in parts with its whole analysis."""

from tests.analysis.parts.compare import compare, outcomes
from tests.support.examples import recording


def written(lines, **declared):
    """The recording of some lines. `complete=True` declares that it has every event."""
    trace = recording("\n".join(lines))
    return trace.declaring(True, None) if declared.get("complete") else trace


def both(trace, check, rows, horizon=0, cut=""):
    """Returns the results of a check, which must have been split and must not be wrong."""
    pairs = compare(trace, rows, horizon, check=(check,))
    outcomes(pairs)
    (pair,) = (pair for pair in pairs if pair.check == check)
    assert any(name.startswith(cut or "by ") for name in pair.cuts), pair.cuts
    return pair


def verdicts(trace, check, rows, horizon=0, cut=""):
    """The whole verdict and the merged one, as in ``violated, unknown``."""
    pair = both(trace, check, rows, horizon, cut)
    return f"{pair.whole.verdict}, {pair.merged.verdict}"


def really_split(pairs):
    """The pairs of the checks that did not run whole."""
    return [pair for pair in pairs if any(not name.startswith("whole") for name in pair.cuts)]
