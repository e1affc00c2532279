"""Two runs compared."""

from pathlib import Path

from click.testing import CliRunner

from tests.report.browser import Tab
from tests.report.runs import Script
from tracekit.cli.main import tracekit_command
from tracekit.execution import Execution
from tracekit.report.divergence import Divergence


def run(term: int, more: str = "") -> Execution:
    """b tells a its term; a's clock is far behind, so that the effect seems to come first."""
    script = Script(("a", "b"))
    script.message("a", "b", "ask", "1")
    script.event("b", "send", "tell", message="2", raft__term=term)
    script.event("a", "receive", "tell", -5, message="2")
    if more:
        script.event(more, "crash")
    return Execution(script.builder.build())


def test_the_first_difference_is_the_cause_and_not_its_effect() -> None:
    found = Divergence((run(1), run(2)), ("x", "y"))
    assert found.common == {"a": 1, "b": 1}
    assert found.explanation.startswith("The first difference is at b.")
    assert found.explanation.endswith("They differ in raft.term (1 vs. 2).")


def test_runs_are_the_same_only_if_all_processes_are() -> None:
    assert "have the same 4 events" in Divergence((run(1), run(1)), ("x", "y")).headline
    assert (
        "is at c. In x: no more events."
        in Divergence((run(1), run(1, "c")), ("x", "y")).explanation
    )


def test_the_page_opens_at_the_commit_that_only_the_broken_raft_makes(
    tab: Tab, tmp_path: Path
) -> None:
    page = tmp_path / "diff.html"
    done = CliRunner().invoke(
        tracekit_command, ["diff", "raft-lost-entry", "raft-kept-entry", "--report", str(page)]
    )
    assert "The first difference is at n1. In raft-lost-entry: commits up to 2." in done.output
    tab.open(page)
    tab.drawn("1/diff")
    assert "commits up to 2" in tab.text(".forks .first")
    tab.page.get_by_role("link", name="show raft-kept-entry").click()
    tab.drawn("2/diff")
    tab.says(".note:visible", "may have been in this state")
