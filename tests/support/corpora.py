"""Where recorded executions that nobody here wrote may lie: beside the checkout, never inside
it.
"""

import tomllib
from pathlib import Path

import pytest

CORPORA = Path(__file__).parents[2] / "../shared/corpora"
WANTED = CORPORA.parent / "wanted/corpora"

NOTHING_TO_CHECK = {
    "jepsen-edn/cas-register/good/mongodb-v0-ack-rollback-9.edn",
    "jepsen-edn/cas-register/good/mongodb-v0-ack-rollback-10.edn",
    "jepsen-edn/workloads/counter.edn",
}
"""Their sources pass them, but they could not have failed: no operation succeeds, or nobody reads
the counter."""


def verdict_of(entry: dict[str, str]) -> str:
    """The verdict that a recording must get."""
    return "unknown" if entry["path"] in NOTHING_TO_CHECK else entry["expected"].partition(":")[0]


def corpus(relative: str, folder: Path = CORPORA) -> Path:
    """The path of one recording; skips the test, with the reason, where the folder is absent."""
    path = folder / relative
    if not folder.is_dir():
        pytest.skip(f"the recorded executions are not here: {folder} is absent")
    assert path.exists(), f"the corpora have no {relative}"
    return path


def manifest(folder: Path = CORPORA) -> list[dict[str, str]]:
    """The entries of the corpora's manifest; empty where the folder is absent."""
    path = folder / "MANIFEST.toml"
    if not path.is_file():
        return []
    entries: list[dict[str, str]] = tomllib.loads(path.read_text())["file"]
    return entries
