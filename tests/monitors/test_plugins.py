"""The example package, and broken ones, found through the metadata that an installer leaves."""

import sys
import tomllib
from pathlib import Path

import pytest

from tests.monitors.runs import DOCS, command, run_page
from tracekit.base.plugins import installed
from tracekit.history.models.choice import models
from tracekit.inputs.recognize.catalog import formats, plugged_formats
from tracekit.protocols import protocols
from tracekit.registry import Check, Format, _checks_outside, _plugged_checks

EXAMPLE = DOCS / "examples/plugin"
FAILING_CHECK = Check("", lambda execution, options: 1 / 0, lambda execution: True)
FAILING_FORMAT = Format("", "", lambda path, head: 1 / 0, lambda path: [])


@pytest.fixture
def install(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    def forget() -> None:
        for found in (
            _checks_outside,
            _plugged_checks,
            plugged_formats,
            formats,
            models,
            protocols,
        ):
            found.cache_clear()

    def write(groups: dict[str, dict[str, str]]) -> None:
        folder = tmp_path / "guest-1.0.dist-info"
        folder.mkdir()
        (folder / "METADATA").write_text("Metadata-Version: 2.1\nName: guest\nVersion: 1.0\n")
        lines = (
            f"[{group}]\n{name} = {value}\n"
            for group in groups
            for name, value in groups[group].items()
        )
        (folder / "entry_points.txt").write_text("".join(lines))
        monkeypatch.setattr(sys, "path", [*sys.path, str(tmp_path), str(EXAMPLE)])
        forget()

    monkeypatch.chdir(tmp_path)
    yield write
    forget()


@pytest.mark.slow
def test_the_example_package(install, capsys) -> None:
    declared = (EXAMPLE / "pyproject.toml").read_text()
    groups = tomllib.loads(declared)["project"]["entry-points"]
    install(groups)
    assert declared.rpartition("\n\n")[2] in run_page("docs/reference/plugins.md")
    printed = " ".join(capsys.readouterr().out.split())
    assert "ann and bob both got ticket 2" in printed and "the next ticket was 3" in printed
    for group, (name,) in groups.items():
        assert command(f"list {group.partition('.')[2]}") == 0
        assert name in capsys.readouterr().out
        assert command(f"explain {name}") == 0
    assert command("analyze bad.parquet --report bad.html") == 1
    assert command("analyze two-phase-commit") == 0


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize(
    ("group", "name", "value", "line", "words"),
    [
        ("checks", "a.b", "absent:x", "analyze lock", "No module named 'absent'"),
        ("checks", "a.b", "math:pi", "analyze lock", "it is a float"),
        ("checks", "plain", "tracekit_tickets:unique", "analyze lock", "FAMILY.RULE"),
        ("checks", "clock.vector", "tracekit_tickets:unique", "analyze lock", "already taken"),
        (
            "checks",
            "a.b",
            f"{__name__}:FAILING_CHECK",
            "analyze lock --check a",
            "test_plugins.py, line",
        ),
        (
            "formats",
            "f",
            f"{__name__}:FAILING_FORMAT",
            "analyze docs/reference/plugins.md",
            "ZeroDivisionError",
        ),
        ("models", "m", "math:absent", "analyze lock --model m", "AttributeError"),
        ("protocols", "raft", "tracekit_tickets:TICKET_OFFICE", "list protocols", "already taken"),
    ],
)
def test_a_broken_plugin_is_named(
    install, capsys, group: str, name: str, value: str, line: str, words: str
) -> None:
    install({f"tracekit.{group}": {name: value}})
    assert command(line) == 2
    error = capsys.readouterr().err
    assert "TK330" in error and "pip uninstall guest" in error and words in error


def test_without_plugins_the_slow_import_is_spared(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "path", [entry for entry in sys.path if Path(entry).is_dir()])
    monkeypatch.setitem(sys.modules, "importlib.metadata", None)
    assert installed("tracekit.nothing", lambda name, offer: {}) == {}
