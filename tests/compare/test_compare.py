"""The comparison of two versions finds what has changed, and nothing else."""

import shutil

import pytest

from tests.compare import worker
from tests.compare.__main__ import compare, of_folder
from tests.compare.inputs import ROOT, of_page

pytestmark = pytest.mark.slow

MANIFEST = """
[[case]]
folder = "."
name = "stale"
run = ["run.log", "--line", "{process} put {value} {outcome} => write took=0",
       "--line", "{process} got {value} => read took=0"]

[[file]]
path = "raft-healthy.parquet"
"""


@pytest.fixture
def analyses(tmp_path):
    folder = tmp_path / "logs"
    folder.mkdir()
    (folder / "MANIFEST.toml").write_text(MANIFEST)
    (folder / "run.log").write_text("a put 1 ok\na put 2 NO_ERROR\nb got 1\n")
    shutil.copy(ROOT / "sample_traces/raft-healthy.parquet", folder)
    return of_folder(tmp_path)


def edited_copy(root, file, addition):
    shutil.copytree(ROOT / "tracekit", root / "tracekit")
    (root / "docs").symlink_to(ROOT / "docs")
    with (root / "tracekit" / file).open("a") as source:
        source.write(addition)
    return root


def test_a_version_does_not_differ_from_itself(analyses, tmp_path, capsys):
    assert compare(ROOT, ROOT, analyses, tmp_path) == 0
    assert "0 of 2 results changed" in capsys.readouterr().out


def test_a_lost_violation_is_listed(analyses, tmp_path, capsys):
    bug = "is_negated_error = lambda text: False"
    broken = edited_copy(tmp_path / "new", "english/outcomes.py", bug)
    assert compare(ROOT, broken, analyses, tmp_path) == 1
    output = capsys.readouterr().out
    assert "logs: stale\n    exit code: 1 -> 0\n" in output
    assert "consistency.linearizable: violated (1 x stale-read) -> holds" in output
    assert "1 of 2 results changed" in output


def test_a_version_that_dies_is_not_called_equal(analyses, tmp_path):
    broken = edited_copy(tmp_path / "new", "version.py", "raise ImportError")
    with pytest.raises(SystemExit, match="new version's process died"):
        compare(ROOT, broken, analyses, tmp_path)


def test_a_folder_without_a_manifest_is_refused(tmp_path):
    with pytest.raises(SystemExit, match="no MANIFEST"):
        of_folder(tmp_path)


@pytest.mark.usefixtures("in_own_folder")
def test_each_analysis_of_a_guide_gets_the_files_of_its_step(tmp_path):
    _, faulty, repaired, *_ = of_page(ROOT / "docs/guides/tables.md", tmp_path)
    assert worker.analyze(faulty.folder, faulty.arguments)["exit code"] == "1"
    assert worker.analyze(repaired.folder, repaired.arguments)["exit code"] == "0"
