"""A part of the search in `reverse`: damage does not hide a planted bug from a draft, and does not
invent one.
"""

from pathlib import Path
from random import Random

import pytest

from tests.inputs.read.drafts.planted import logs
from tests.inputs.read.drafts.reverse import DAMAGES, judge, share_violated, trials

pytestmark = pytest.mark.slow


def test_damaged_logs(tmp_path: Path) -> None:
    random = Random(0)
    damages = list(DAMAGES)
    some = list(logs(0))[::3]
    every = (
        trial
        for k, log in enumerate(some)
        for trial in trials(log, damages[k % len(damages)], random)
    )
    codes, wrong = judge(every, tmp_path)
    assert not wrong and share_violated(codes) >= 0.9
