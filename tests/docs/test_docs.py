"""The manual as a whole: it follows the code, hangs together, and stays short."""

import re
import shlex

import click
import pytest

from docs.generate import PAGES, REFERENCE, api, generate
from docs.generate.checks import SITE, site_configuration
from docs.generate.cli import subcommands
from tests.support.manual import BLOCK, ROOT
from tracekit.base.pages.manual import linked_pages, manual, read_page
from tracekit.cli.main import tracekit_command

TOP = [ROOT / name for name in ("README.md", "CHANGELOG.md", "CONTRIBUTING.md")]
MANUAL = sorted(ROOT.glob("docs/**/*.md"))


@pytest.mark.parametrize("name", PAGES)
def test_generated_pages_are_current(name):
    assert (REFERENCE / name).read_text("utf-8") == generate(name), "run: python -m docs.generate"


@pytest.mark.parametrize("owner", api.MEMBERS)
def test_the_api_page_shows_each_member_that_is_chosen_for_it(owner):
    sections = re.split(r"(?m)^###? ", (REFERENCE / "api.md").read_text("utf-8"))
    (section,) = [text for text in sections if text.startswith(f"{owner}\n")]
    assert set(api.MEMBERS[owner].split()) <= set(re.findall(r"\w+", section))


def test_the_menu_lists_every_family_of_checks():
    assert SITE.read_text("utf-8") == site_configuration(), "run: python -m docs.generate"


def test_links_lead_somewhere():
    pages = [*TOP, *MANUAL]
    links = [
        (page, link)
        for page in pages
        for link in re.findall(r"\]\(([\w./-]+)[#)]", page.read_text("utf-8"))
    ]
    assert (
        links
        and [(page.name, link) for page, link in links if not (page.parent / link).exists()] == []
    )


@pytest.mark.slow
def test_the_code_names_only_pages_that_exist():
    sources = [
        path
        for folder in ("tracekit", "reference_impls", "benchmarks")
        for path in ROOT.glob(f"{folder}/**/*.py")
    ]
    named = {
        name
        for path in sources
        for name in re.findall(r"\bdocs/[a-z/-]+/[a-z-]+\.md", path.read_text("utf-8"))
    }
    assert named and [name for name in named if not (ROOT / name).exists()] == []


def test_every_page_is_within_two_clicks_of_the_index():
    def links(name):
        return linked_pages(read_page(name), manual()[name])

    reached = {
        "manual",
        *links("manual"),
        *(name for first in links("manual") for name in links(first)),
    }
    assert set(manual()) - reached == set()


def test_the_readme_links_to_the_most_common_tasks():
    linked = re.findall(r"\]\(docs/(.+?)\.md", TOP[0].read_text("utf-8"))
    assert {
        "reference/formats/jepsen",
        "reference/mapping",
        "guides/raft-lab",
        "guides/cluster-down",
        "guides/tables",
        "guides/pandas",
        "getting-started/report",
        "guides/pytest",
    } <= set(linked)
    assert {name for name in manual() if name.startswith("guides/")} <= set(linked)


@pytest.mark.sweep(quick=30)
@pytest.mark.parametrize("name", manual())
def test_a_page_uses_american_spelling_and_tells_no_history(name):
    prose = re.sub(
        r'`[^`]*`|"[^"]*"|model-labelled|no-behaviour', "", BLOCK.sub("", read_page(name))
    )
    british = r"\w*(?:olour|aviour|eighbour|onour|avour|icence|abelled|ancelled|ulfil\b)"
    british += r"|\w+(?:[gnmlr]is|lys)(?:ed?|ing|ation)\b"
    words = set(re.findall(british, re.sub(r"\]\(.*?\)|promis|surpris|\baris", " ", prose.lower())))
    assert words == set()
    assert not re.findall(r"\b(?:6eb85e2|8ebfef3|decisions/)", prose)


def contexts(context):
    yield context
    for child in subcommands(context):
        yield from contexts(child)


def test_the_examples_in_the_help_use_real_options():
    by_path = {
        each.command_path: each
        for each in contexts(click.Context(tracekit_command, info_name="tracekit"))
    }
    examples = [
        line
        for each in by_path.values()
        for line in re.findall(r"(?m)^  (tracekit .*)", each.command.epilog or "")
    ]
    assert len(examples) > 50
    for example in examples:
        words = shlex.split(re.split(r" {2,}", example)[0])
        context = next(
            by_path[path] for size in (3, 2) if (path := " ".join(words[:size])) in by_path
        )
        if not subcommands(context):  # a group here is the user's own client
            known = {
                name
                for option in context.command.params
                for name in (*option.opts, *option.secondary_opts)
            }
            assert {word for word in words if re.fullmatch(r"--?[a-z-]+", word)} <= known, example
