"""The samples' results, which several tests sweep.

Each sample is analyzed only once in a process.
"""

import tomllib
from functools import cache
from pathlib import Path

import tracekit

FOLDER = Path(__file__).parents[2] / "sample_traces"
NAMES = sorted(path.stem for path in FOLDER.glob("*.parquet"))
MANIFEST = {
    Path(entry["path"]).stem: entry
    for entry in tomllib.loads((FOLDER / "MANIFEST.toml").read_text("utf-8"))["sample"]
}


@cache
def result_of(name: str) -> tracekit.Result:
    """The result with the default settings. Do not call this while anything is patched."""
    return tracekit.analyze(FOLDER / f"{name}.parquet")


def count_holding(name: str, family: str) -> int:
    """How many of a family's checks hold on a sample, according to the manifest."""
    verdicts = MANIFEST[name]["required"]
    return sum(verdicts[check] == "holds" for check in verdicts if check.startswith(f"{family}."))
