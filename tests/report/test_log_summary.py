"""What the logs say, in a browser."""

from pathlib import Path

import pytest

from tests.analysis.summary.support import WORK, stamp, write
from tests.inputs.read.descriptions.support import command

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("in_own_folder")]

ERROR = "ERROR the </code><u>scale</u> is broken"


@pytest.mark.parametrize("options", [[], ["--assets", "run"]])
def test_a_quoted_line_leads_to_its_place_among_all_lines(tab, options):
    write(stamp([*WORK * 400, ERROR, *WORK * 400]))
    command("analyze", "n1.log", "--report", "run.html", "--report-lines", "all", *options)
    tab.open(Path("run.html"))
    tab.page.click("a:text('n1.log:801')")
    assert ERROR in tab.text(":target")
    assert 0 < tab.page.locator(":target").bounding_box()["y"] < 800
    assert tab.page.locator("u").count() == 0


def test_the_report_of_an_undecided_run_has_the_summary(tab):
    write(stamp(["c1 writes 1", *WORK * 5, ERROR]))
    line = "{process} writes {value} => write"
    assert command("analyze", "n1.log", "--line", line, "--report", "run.html")[0] == 3
    tab.open(Path("run.html"), "logs")
    tab.says("#logs", ERROR)
