"""A log gives the same verdict however it was saved.

`python -m tests.inputs.forms` tries every combination.
"""

from pathlib import Path

import pytest

from tests.inputs.forms import FORMS, differences
from tests.inputs.read.logs import LOGS


@pytest.mark.sweep(slow=1)
@pytest.mark.parametrize("name", ["jepsen-log", "mapped-text"])
def test_every_form_of_a_file_gives_the_same_verdict(name: str, tmp_path: Path) -> None:
    assert not list(differences(name, FORMS, tmp_path))


@pytest.mark.sweep(quick=1, slow=4)
@pytest.mark.parametrize(("number", "name"), list(enumerate(LOGS)))
def test_every_format_gives_the_same_verdict_in_other_forms(
    number: int, name: str, tmp_path: Path
) -> None:
    forms = [list(FORMS)[(number + step) % len(FORMS)] for step in (0, len(FORMS) // 2)]
    assert not list(differences(name, forms, tmp_path))
