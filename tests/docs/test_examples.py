"""Every command and every piece of Python in the manual runs, and prints what the page shows."""

import re

import pytest

from tests.support.manual import BLOCK, ROOT, blocks, follow, shows

PAGES = {
    path.relative_to(ROOT).as_posix(): path.read_text("utf-8")
    for path in sorted(ROOT.glob("docs/**/*.md"))
}

# These pages need a server, an installation or smaller numbers, so each has a test of its own.
OWN_TEST = {
    "docs/development/contributing.md": "tests/docs/test_setup_pages.py",
    "docs/development/testing.md": "tests/docs/test_testing_page.py",
    "docs/getting-started/installation.md": "tests/docs/test_setup_pages.py",
    "docs/guides/orders.md": "tests/docs/test_orders_page.py",
    "docs/reference/plugins.md": "tests/monitors/test_plugins.py",
    "docs/guides/pytest.md": "tests/testing/test_plugin.py",
    "docs/guides/real-systems.md": "tests/record/test_command.py",
    "docs/guides/spans.md": "tests/record/test_otlp.py",
    "docs/reference/real-anomalies.md": "tests/record/test_anomalies.py",
}


def has_code(page):
    return any(kind in ("sh", "console", "python", "pycon") for kind, _, _ in BLOCK.findall(page))


@pytest.mark.slow
@pytest.mark.parametrize(
    "name", [name for name, page in PAGES.items() if has_code(page) and name not in OWN_TEST]
)
def test_a_page_shows_what_its_commands_print(name, tmp_path):
    steps = list(follow(PAGES[name], tmp_path))
    assert steps, "nothing runs the page's files"
    for command, output in steps:
        assert shows(command.shown, output), (
            f"{command.line}\n{output}\nTo update: python -m tests.support.manual {name}"
        )


@pytest.mark.parametrize("name", OWN_TEST)
def test_the_other_pages_have_their_own_test(name):
    assert name in PAGES and name in (ROOT / OWN_TEST[name]).read_text("utf-8")


@pytest.mark.sweep(quick=20)
@pytest.mark.parametrize("name", PAGES)
def test_no_command_escapes_the_tests(name):
    command = r"(?:\$ )?(?:tracekit|python3?|pytest|pip) "
    assert not re.findall(rf"(?m)^    {command}.*", BLOCK.sub("", PAGES[name])), (
        "use a sh or console block"
    )
    plain = "".join(
        body
        for kind, _, body in BLOCK.findall(PAGES[name])
        if kind in ("", "text", "bash", "shell")
    )
    assert not re.findall(rf"(?m)^{command}.*", plain), "use a sh or console block"


def test_excerpts_come_from_the_examples():
    files = [path.read_text("utf-8") for path in ROOT.glob("docs/examples/**/*.py")]
    excerpts = [excerpt for page in PAGES.values() for excerpt in blocks(page, "py")]
    assert (
        excerpts
        and [text for text in excerpts if not any(shows(text, file) for file in files)] == []
    )


def test_the_readme_and_the_tutorial_use_the_same_logs():
    logs = [path.read_text() for path in sorted(ROOT.glob("docs/examples/cart/*.log"))]
    assert blocks(PAGES["docs/getting-started/tutorial.md"], "text") == logs


@pytest.mark.parametrize(
    ("shown", "matches"),
    [
        ("a b\n", True),
        ("b\n  c\n", True),
        ("a\n...\nd\n", True),
        ("a c\n", False),
        ("d\n...\na\n", False),
    ],
)
def test_shown_output_must_appear_in_order(shown, matches):
    assert shows(shown, "a b c\nd\n") == matches
