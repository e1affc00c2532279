"""Every command and every piece of Python in the manual runs, and prints what the page shows."""

import re

import pytest

from tests.manual import BLOCK, ROOT, follow, shows

PAGES = {path.relative_to(ROOT).as_posix(): path.read_text("utf-8") for path in sorted(ROOT.glob("docs/**/*.md"))}

# These pages need a server, an installation or smaller numbers, so each has a test of its own.
OWN_TEST = {
    "docs/development/adding-a-check.md": "tests/docs/test_adding_a_check.py",
    "docs/development/testing.md": "tests/docs/test_testing_page.py",
    "docs/guides/spans.md": "tests/record/test_otlp.py",
    "docs/learn/case-studies/README.md": "tests/record/test_demos.py",
}


def has_code(page):
    return any(kind in ("sh", "console", "python", "pycon") for kind, _, _ in BLOCK.findall(page))


@pytest.mark.parametrize("name", [name for name, page in PAGES.items() if has_code(page) and name not in OWN_TEST])
def test_a_page_shows_what_its_commands_print(name, tmp_path):
    steps = list(follow(PAGES[name], tmp_path))
    assert steps, "nothing runs the page's files"
    for command, output in steps:
        assert shows(command.shown, output), f"{command.line}\n{output}\nTo update: python -m tests.manual {name}"


@pytest.mark.parametrize("name", OWN_TEST)
def test_the_other_pages_have_their_own_test(name):
    assert name in PAGES and name in (ROOT / OWN_TEST[name]).read_text("utf-8")


@pytest.mark.parametrize("name", PAGES)
def test_no_command_escapes_the_tests(name):
    command = r"(?:\$ )?(?:tracekit|python3?|pytest|pip) "
    assert not re.findall(rf"(?m)^    {command}.*", BLOCK.sub("", PAGES[name])), "use a sh or console block"
    plain = "".join(body for kind, _, body in BLOCK.findall(PAGES[name]) if kind in ("", "text", "bash", "shell"))
    assert not re.findall(rf"(?m)^{command}.*", plain), "use a sh or console block"


@pytest.mark.parametrize(
    ("shown", "matches"),
    [("a b\n", True), ("b\n  c\n", True), ("a\n...\nd\n", True), ("a c\n", False), ("d\n...\na\n", False)],
)
def test_shown_output_must_appear_in_order(shown, matches):
    assert shows(shown, "a b c\nd\n") == matches
