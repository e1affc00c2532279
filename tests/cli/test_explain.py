"""tracekit explain on the manual's pages, and the grouped list of samples."""

import os
import re
import subprocess
import sys

import click
import pytest
from click.testing import CliRunner

from tests.support.manual import ROOT
from tracekit.base.pages import USUAL_COST
from tracekit.base.pages.manual import contents, manual, read_page
from tracekit.cli import completion
from tracekit.cli.explain import OTHER_TOPICS, command
from tracekit.cli.list_ import command as list_command
from tracekit.cli.text import width
from tracekit.errors import TracekitError
from tracekit.inputs.find.samples import GROUPS, samples
from tracekit.report.markdown import render

SEARCHED = "No topic is named"


def run(*arguments):
    result = CliRunner().invoke(command, arguments, catch_exceptions=False)
    assert result.exit_code == 0
    return result.output


def explain(*arguments):
    """Opens a topic. The search must not cover up for one that is missing."""
    output = run(*arguments)
    assert not output.startswith(SEARCHED), arguments
    return output


def results(phrase):
    """Returns the name and the quoted line of each page that a search lists."""
    output = run(phrase)
    assert output.startswith(SEARCHED)
    return dict(re.findall(r"(?m)^tracekit explain (\S+)\n    (.*)", output))


@pytest.mark.slow
def test_each_listed_topic_opens_its_own_page():
    names = re.findall(r"(?m)^  (\S+)  ", explain())
    pages = [page for section in contents().values() for page in section]
    assert len(pages) > 40 and names[len(pages) :] == list(OTHER_TOPICS)
    assert [explain(name).strip() for name in names[: len(pages)]] == [
        read_page(page) for page in pages
    ]
    assert all(explain(name).startswith(f"{name}: ") for name in OTHER_TOPICS)


@pytest.mark.parametrize(
    ("name", "title"),
    [
        ("verdicts", "Verdicts and assumptions"),
        ("pytest", "The pytest plugin"),
        ("recording", "Instrumenting a program"),
        ("report", "The HTML report"),
        ("docs/reference/sql.md", "SQL"),
    ],
)
def test_a_page_opens_by_its_name(name, title):
    assert explain(name).startswith(f"# {title}\n")


def test_an_anomaly_is_explained_from_the_page_of_its_check():
    assert explain("applied-again") == (
        "applied-again: A replica applied a command that its state already included. "
        "Check: `smr.prefix`.\n\nnext: tracekit explain smr.prefix\n"
    )


def test_an_anomaly_without_a_text_of_its_own_is_explained_by_its_rule():
    rule = "A process has one vote on a transaction and never changes it."
    assert explain("vote-changed").startswith(f"vote-changed: This rule is broken: {rule}")


def test_a_check_shows_what_its_family_shares_and_the_usual_cost():
    page = explain("lock.fencing")
    needs = page.partition("\nNeeds\n")[2].partition("\nCannot see\n")[0]
    assert "`lock.accept`" in needs
    assert "`lock.name`, if there are several locks." in needs
    assert f"\nCost\n    {USUAL_COST}\n" in page


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("phrase", "best"),
    [("pgbouncer", "real-systems"), ("Kernel Cache", "installation"), ("GitLab", "ci")],
)
def test_a_search_lists_the_best_page_first_and_quotes_each(phrase, best):
    quotations = results(phrase)
    assert next(iter(quotations)) == best
    for name, line in quotations.items():
        assert phrase.lower() in line.lower()
        assert phrase.lower() in explain(name).lower()


def test_a_search_for_a_common_word_stays_short():
    output = run("the")
    assert output.count("\ntracekit explain ") == 8
    assert "the best 8 of" in output
    assert max(map(len, output.splitlines())) <= width()


@pytest.mark.slow
def test_a_word_that_is_nearly_a_name_suggests_the_name_too():
    assert "did you mean: verdicts" in run("verdict")
    assert "did you mean: consistency.linearizable" in run("linearizability")


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("typo", "name"),
    [("stale-rea", "stale-read"), ("verdcts", "verdicts"), ("inspcting", "inspecting")],
)
def test_a_misspelled_name_is_an_error_with_a_suggestion(typo, name):
    with pytest.raises(TracekitError, match=f"did you mean.*{name}"):
        run(typo)


@pytest.mark.sweep(quick=3)
@pytest.mark.parametrize("phrase", ["xyzzy", "TK999", "", " ", "-", ".*", "a(["])
def test_a_word_that_no_page_has_is_an_error(phrase):
    with pytest.raises(TracekitError, match="unknown topic") as raised:
        run(phrase)
    assert raised.value.code == "TK303"


@pytest.mark.slow
def test_every_topic_that_the_code_names_exists():
    names = {
        name
        for path in ROOT.glob("tracekit/**/*.py")
        for name in re.findall(r"tracekit\s+explain +([a-z][\w./-]*\w)", path.read_text("utf-8"))
    }
    assert len(names) > 10 and all(map(explain, names))


def test_every_topic_that_the_manual_names_exists():
    names = {
        name
        for page in manual()
        for name in re.findall(r"`tracekit\s+explain\s+([a-z].*?)`", read_page(page))
    }
    assert len(names) > 5 and all(map(explain, names))


@pytest.mark.slow
def test_every_name_that_completes_opens():
    assert all(map(explain, completion.pages()))


def test_a_name_that_is_also_a_page_points_to_it():
    assert "see also: tracekit explain reference/formats/shiviz\n" in explain("shiviz")


@pytest.mark.sweep(quick=6, slow=33)
@pytest.mark.parametrize("name", manual())
def test_rendering_leaves_no_markup_and_cuts_off_no_text(name):
    page = read_page(name)
    text = click.unstyle(render(page, 80))
    assert not re.findall(r"(?m)^(?:#+ |```|\| ---)|\]\([\w./#-]+\)", text)
    assert text.count("…") == page.count("…")
    for line in re.findall(r"(?m)^(?:\$ )?tracekit (?:analyze|simulate|record|convert) .*", page):
        assert f"    {line}" in text, "a command stays on one line"


@pytest.mark.slow
def test_a_terminal_gets_the_rendered_page():
    reader, writer = pytest.importorskip("pty").openpty()
    arguments = [sys.executable, "-m", "tracekit", "explain", "plugins"]
    with subprocess.Popen(arguments, stdout=writer, env={**os.environ, "NO_COLOR": "1"}):
        os.close(writer)
        with os.fdopen(reader, "rb") as terminal:
            lines = []
            while b"monitors," not in (line := terminal.readline()):
                lines.append(line.decode().rstrip())
    assert (
        lines[0] == "Plugins"
        and lines[-1].startswith("Pages linked above")
        and "\x1b" not in "".join(lines)
    )


def test_samples_are_listed_in_groups():
    output = CliRunner().invoke(list_command, ["samples"]).output
    groups = {
        text.splitlines()[0]: re.findall(r"(?m)^  (\S+)", text)
        for text in output.split("\n\n")[:-1]
    }
    assert list(groups) == list(GROUPS) and all(groups.values())
    assert sorted(name for names in groups.values() for name in names) == sorted(
        entry["name"] for entry in samples()
    )
    assert "lamport-mutex" in groups["Locks and leases"] and "lamport-went-back" in groups["Clocks"]
