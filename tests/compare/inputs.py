"""Collects the analyses on which two commits are compared. Both get this checkout's files."""

import re
import shlex
import shutil
import tomllib
from collections.abc import Iterator
from pathlib import Path
from tempfile import mkdtemp
from typing import NamedTuple

import tracekit
from tests.support import boundaries, case_manifests, manual, samples
from tests.support.examples import recording
from tracekit.registry import checks

ROOT = manual.ROOT
MAKES_FILES = re.compile(
    r"(?:sed|grep|cp|echo|tar|for|python \w+\.py|tracekit (?:convert|simulate|shrink))(?: |$)|.*--update-baseline"
)
"""Matches the manual's commands that prepare an analysis, and start no server."""
IS_LEFT_OUT = re.compile(r" \| |--follow|--engine|--transport|--help|--format|--output| -o ")
"""Matches the analyses that need other processes, or whose result goes elsewhere."""


class Analysis(NamedTuple):
    """The arguments of one ``tracekit analyze``, and the folder that it runs in."""

    name: str
    folder: Path
    arguments: list[str]


def of_project(scratch: Path) -> Iterator[Analysis]:
    """Yields the samples, the cases, the releases' files and the examples."""
    for folder in (samples.FOLDER, *case_manifests.FOLDERS):
        yield from of_manifest(folder / "MANIFEST.toml")
    for case in boundaries.cases():
        name = f"{case.file.relative_to(ROOT)}:{case.line}"
        yield Analysis(name, case.file.parent, _store_events(case.text, case.check, scratch))
    for name, check in checks().items():
        events = check.page["Example"].partition("\n\n")[0]
        yield Analysis(f"the example of {name}", ROOT, _store_events(events, name, scratch))
    for page in (ROOT / "README.md", *sorted(ROOT.glob("docs/**/*.md"))):
        yield from of_page(page, scratch)


def of_manifest(manifest: Path) -> Iterator[Analysis]:
    """Yields the entries that have a `folder` and the arguments to `run`, or a `path`."""
    folder = manifest.parent.resolve()
    shown = folder.relative_to(ROOT) if folder.is_relative_to(ROOT) else manifest.parent
    content = tomllib.loads(manifest.read_text("utf-8"))
    for case in content.get("case", ()):
        if "run" in case:
            name = case.get("name", case["folder"])
            yield Analysis(f"{shown}: {name}", folder / case["folder"], case["run"])
    for entry in (*content.get("sample", ()), *content.get("file", ())):
        yield Analysis(f"{shown}: {entry['path']}", folder, [entry["path"]])


def _store_events(text: str, check: str, scratch: Path) -> list[str]:
    """Writes a recording in the notation of `tests.support.examples`, and returns the arguments for it."""
    options = shlex.split(" ".join(re.findall(r"(?m)^ *(--.*)", text)))
    path = Path(mkdtemp(dir=scratch), "run.parquet")
    tracekit.write_parquet(recording(text, complete="--cut" not in options), path)
    return [str(path), "--check", check, *(word for word in options if word != "--cut")]


def of_page(page: Path, scratch: Path) -> Iterator[Analysis]:
    """Yields the analyses on a page of the manual, each with a copy of the files at that point."""
    text = page.read_text("utf-8")
    if "tracekit analyze" not in text:
        return
    folder = Path(mkdtemp(dir=scratch))
    for name in ("docs", "sample_traces"):
        (folder / name).symlink_to(ROOT / name)

    for block in manual.BLOCK.finditer(text):
        _, title, body = block.groups()
        if title:
            (folder / title).parent.mkdir(parents=True, exist_ok=True)
            (folder / title).write_text(body, "utf-8")
        for line, _ in manual.commands(block[0]):
            if MAKES_FILES.match(line) and "--transport" not in line:
                manual.shell(line, folder)
            elif line.startswith("tracekit analyze ") and not IS_LEFT_OUT.search(line):
                copy = shutil.copytree(folder, Path(mkdtemp(dir=scratch), "page"), symlinks=True)
                # The shell expands quotes and wildcards, as it does for a reader.
                words = manual.shell(line.replace("tracekit analyze", r"printf '%s\0'", 1), folder)
                arguments = words.stdout.split("\0")[:-1]
                yield Analysis(
                    f"{page.relative_to(ROOT)}: {shlex.join(arguments)}", copy, arguments
                )
