"""Data never runs as code, and settings that were merely found do no harm
(docs/reference/limits.md).
"""

import json
import os
import pickle
import subprocess
import sys
from dataclasses import replace
from pathlib import Path

import pytest

import tracekit
from tests.inputs.forms import tar, zipped
from tests.inputs.support import events, run, save
from tracekit.base.usercode import load_file, python_environment
from tracekit.history.models.choice import models

CODE = "open('ran', 'w').close()"
STALE = "".join(f"{json.dumps(row)}\n" for row in events(stale=True))
MAPPING = '[event]\nprocess = "process"\nkind = "kind"\nf = "f"\nkey = "key"\nvalue = "value"\n'


@pytest.fixture(autouse=True)
def downloaded_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "download").mkdir()
    monkeypatch.chdir(tmp_path / "download")
    save({"own.py": CODE, "run.jsonl": STALE})


def declaring(declarations: dict[str, object], rows: str = STALE) -> str:
    return json.dumps({"tracekit.version": 1, "tracekit.run": declarations}) + "\n" + rows


@pytest.mark.slow
def test_no_model_that_a_trace_names_is_run() -> None:
    for model in ("own.py", "own.py:M", *(f"{name}:/../own.py" for name in models())):
        save({"run.jsonl": declaring({"model": model})})
        assert run("analyze run.jsonl")[0] in (1, 3) and not Path("ran").exists(), model


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize("model", ["kv:/../own.py", "long-fork:/../own.py"])
@pytest.mark.parametrize(
    "line", ["show {}", "convert {} -o out.jsonl", "shrink {} --anonymize -o out.jsonl"]
)
def test_no_other_command_runs_it(model: str, line: str) -> None:
    trace = tracekit.read_trace("raft-figure8")
    tracekit.write_parquet(replace(trace, run=replace(trace.run, model=model)), "run.parquet")
    run(
        line.format(
            "run.parquet --check raft.commit-current-term" if "shrink" in line else "run.parquet"
        )
    )
    assert not Path("ran").exists()


def test_no_mapping_or_excerpt_runs_a_model() -> None:
    mark = {
        "check": "monitor.own",
        "anomaly": "own",
        "needs": ["--monitor own.py"],
        "never": [CODE],
    }
    save(
        {
            "m.toml": f'{MAPPING}[run]\nmodel = "long-fork:/../own.py"\n',
            "e.jsonl": declaring({"tracekit.excerpt": mark}),
        }
    )
    assert run("analyze run.jsonl --from m.toml")[0] == 3 and run("analyze e.jsonl")[0] == 2
    assert not Path("ran").exists()


def test_python_files_and_pickles_in_a_folder_are_not_run() -> None:
    class Payload:
        def __reduce__(self) -> tuple[object, ...]:
            return exec, (CODE,)

    save({"sitecustomize.py": CODE, "conftest.py": CODE, "table.pickle": pickle.dumps(Payload())})
    assert run("analyze .")[0] == 1 and run("analyze table.pickle")[0] == 2
    assert run("analyze run.jsonl --baseline table.pickle")[0] == 2
    assert not Path("ran").exists()


@pytest.mark.slow
def test_dask_runs_the_users_file_and_nothing_else_of_its_folder() -> None:
    pytest.importorskip("distributed")
    model = "class Any:\n    init = None\n    def step(self, state, f, argument, answer): pass\n"
    save({"model.py": "from helper import Any", "helper.py": model})
    save({"json.py": CODE, "signal.py": CODE, "sitecustomize.py": CODE})
    command = ["analyze", "run.jsonl", "--model", "model.py:Any", "--engine", "dask:1"]
    done = subprocess.run([sys.executable, "-P", "-m", "tracekit", *command], capture_output=True)
    assert done.returncode == 0 and not Path("ran").exists()


def test_a_python_child_finds_nothing_in_the_folder_of_a_users_file(monkeypatch) -> None:
    monkeypatch.setattr(sys, "path", ["", *sys.path])
    save({"empty.py": ""})
    load_file("empty.py")
    folders = python_environment()["PYTHONPATH"].split(os.pathsep)
    assert Path.cwd() not in {Path(folder).resolve() for folder in folders}


def test_a_predicate_is_not_python() -> None:
    save({"tracekit.toml": f"never = {json.dumps(CODE)}"})
    assert run("analyze run.jsonl")[0] == 2 and not Path("ran").exists()


def test_a_column_of_a_mapping_is_not_sql() -> None:
    column = "x']) FROM log); COPY (SELECT 1) TO 'ran'; --"
    save({"m.toml": f"{MAPPING}name = {json.dumps(column)}\n"})
    assert "TK900" not in run("analyze run.jsonl --from m.toml")[1] and not Path("ran").exists()


@pytest.mark.parametrize("pack", [tar, zipped])
def test_an_archive_is_never_unpacked(pack) -> None:
    save({"runs.pack": pack({"../ran": STALE.encode()})})
    assert run("analyze runs.pack")[0] == 1
    assert sorted(path.name for path in Path("..").rglob("*")) == [
        "download",
        "own.py",
        "run.jsonl",
        "runs.pack",
    ]


def test_a_source_in_a_trace_is_not_opened() -> None:
    rows = (
        {**row, "source": str(Path("../secret").resolve()), "line": 1} for row in events(stale=True)
    )
    save(
        {"../secret": "my password\n", "run.jsonl": "".join(f"{json.dumps(row)}\n" for row in rows)}
    )
    code, output = run("analyze run.jsonl -v")
    assert code == 1 and "my password" not in output


class TestFoundSettings:
    @pytest.mark.parametrize("name", ["../.profile", "link.json"])
    def test_settings_cannot_create_a_script_elsewhere(self, name: str) -> None:
        save({"tracekit.toml": f'baseline = "{name}"'})
        Path("link.json").symlink_to("../.profile")
        code, output = run("analyze run.jsonl --update-baseline")
        assert code == 2 and "TK342" in output and not Path("../.profile").exists()

    def test_settings_can_overwrite_only_a_baseline(self) -> None:
        save({"tracekit.toml": 'baseline = "../notes.json"', "../notes.json": "{}"})
        assert (
            run("analyze run.jsonl --update-baseline")[0] == 2
            and Path("../notes.json").read_text() == "{}"
        )

    @pytest.mark.parametrize("name", ["../baseline.json", "known"])
    def test_settings_write_a_baseline_only_when_asked(self, name: str) -> None:
        save({"tracekit.toml": f'baseline = "{name}"'})
        assert run("analyze run.jsonl")[0] == 2 and not Path(name).exists()
        assert run("analyze run.jsonl --update-baseline")[0] == 0 and Path(name).exists()

    @pytest.mark.parametrize("key", ["baseline", "from"])
    def test_settings_cannot_read_a_device(self, key: str) -> None:
        save({"tracekit.toml": f'{key} = "device.toml"'})
        Path("device.toml").symlink_to(os.devnull)
        code, output = run("analyze run.jsonl")
        assert code == 2 and "TK342" in output
