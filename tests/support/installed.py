"""Checks that an installed tracekit needs nothing from a checkout.

``python tests/support/installed.py`` installs the wheel and the last commit's git URL, each in a fresh
environment, and checks both. It takes a few minutes. The test suite also installs in both ways,
but borrows the dependencies.
"""

import ast
import io
import os
import re
import shlex
import subprocess
import sys
import tempfile
import venv
from collections.abc import Iterator
from contextlib import redirect_stderr, redirect_stdout
from pathlib import Path

ROOT = Path(__file__).parents[2]


def build_wheel(folder: Path, *options: str) -> Path:
    subprocess.run(
        [sys.executable, "-m", "pip", "wheel", "-q", "--no-deps", *options, "-w", folder, ROOT],
        check=True,
    )
    return next(folder.glob("tracekit-*.whl"))


def variables_for(environment: Path) -> dict[str, str]:
    variables = {name: value for name, value in os.environ.items() if name != "PYTHONPATH"}
    variables["PATH"] = f"{environment / 'bin'}{os.pathsep}{os.environ['PATH']}"
    return variables


def check_main_job(environment: Path, folder: Path) -> None:
    """Runs the README's main job, which must pass and write its report."""
    job = re.findall(r"pip install -q \. && (.*)", (ROOT / "README.md").read_text("utf-8"))[0]
    subprocess.run(["bash", "-c", job], cwd=folder, env=variables_for(environment), check=True)
    assert "<html" in (folder / "report.html").read_text("utf-8")


def check(environment: Path, folder: Path) -> None:
    """Runs the README's main job, and then `check_commands`, in a folder outside the checkout."""
    check_main_job(environment, folder)
    subprocess.run(
        [environment / "bin/python", "-P", __file__, "inside"],
        cwd=folder,
        env=variables_for(environment),
        check=True,
    )


def run(*arguments: str) -> tuple[object, str]:
    from tracekit.cli.main import main

    with redirect_stdout(output := io.StringIO()), redirect_stderr(output):
        try:
            main(arguments)
        except SystemExit as stop:
            return stop.code, output.getvalue()
    raise AssertionError("main always exits")


def texts_for_users(package: Path) -> Iterator[tuple[Path, str]]:
    """The pages, the shipped mappings, and the strings in the code that are not docstrings."""
    for path in package.rglob("*"):
        if path.is_relative_to(package / "docs") or path.is_relative_to(package / "sample_traces"):
            continue
        if path.suffix in (".md", ".toml", ".html"):
            yield path, path.read_text("utf-8")
        elif path.suffix == ".py":
            nodes = list(ast.walk(ast.parse(path.read_text("utf-8"))))
            docstrings = {node.value for node in nodes if isinstance(node, ast.Expr)}
            constants = (
                node.value
                for node in nodes
                if isinstance(node, ast.Constant) and node not in docstrings
            )
            yield path, "\0".join(value for value in constants if isinstance(value, str))


def check_commands() -> None:
    """Records every simulated sample again, and opens every page that a message or a page points
    to.
    """
    import reference_impls
    import tracekit
    from tracekit.inputs.find.samples import samples
    from tracekit.trace.parquet import to_table

    packages = [Path(module.__file__).parent for module in (tracekit, reference_impls)]
    assert all(package.is_relative_to(sys.prefix) for package in packages), packages
    recorded = 0
    for sample in samples():
        code, output = run("analyze", sample["name"], "-v")
        assert code == sample["exit_code"], output
        for line in re.findall(r"^RECORDED BY +tracekit (.*?)   \(quoted", output, re.MULTILINE):
            code, output = run(*shlex.split(line))
            assert code == 0, f"{line}\n{output}"
            again, stored = (
                to_table(tracekit.read_trace(name)) for name in ("run.parquet", sample["name"])
            )
            assert again.equals(stored), line
            recorded += 1
    assert recorded == sum(sample["command"].startswith("tracekit") for sample in samples())

    topics = {"errors", "manual"}
    for path, text in (pair for package in packages for pair in texts_for_users(package)):
        assert not re.search(r"(?<![\w/])docs/[\w/-]+\.md", text), (
            f"{path} names a file that only a checkout has"
        )
        topics |= {
            *re.findall(r"tracekit\s+explain +([a-z][\w./-]*\w)", text),
            *re.findall(r"\bTK\d{3}\b", text),
        }
    assert {"mapping", "models", "trace-format", "TK101"} <= topics
    for topic in sorted(topics):
        code, output = run("explain", topic)
        assert code == 0 and output.strip(), f"explain {topic}\n{output}"
        assert not output.startswith("No topic is named"), output
    code, output = run("explain", "PgBouncer")
    assert code == 0 and "tracekit explain real-systems" in output, output
    print(f"{recorded} samples recorded again, {len(topics)} pages opened")


def main() -> None:
    with tempfile.TemporaryDirectory() as scratch:
        for name, source in (
            ("wheel", build_wheel(Path(scratch))),
            ("git", f"git+{ROOT.resolve().as_uri()}"),
        ):
            environment = Path(scratch, name)
            folder = Path(scratch, f"{name}-work")
            folder.mkdir()
            venv.create(environment, with_pip=True)
            subprocess.run(
                [environment / "bin/pip", "install", "-q", source], cwd=folder, check=True
            )
            check(environment, folder)
            print(f"{name}: works")


if __name__ == "__main__":
    check_commands() if sys.argv[1:] == ["inside"] else main()
