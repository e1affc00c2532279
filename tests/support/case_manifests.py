"""The cases that the manifests list, each with its folder."""

import tomllib
from pathlib import Path

FOLDERS = [Path(__file__).parents[1] / "cases", Path(__file__).parents[1] / "released/stored"]
CASES = [
    {"accept": folder == FOLDERS[0]} | case | {"folder": folder / case["folder"]}
    for folder in FOLDERS
    for case in tomllib.loads((folder / "MANIFEST.toml").read_text("utf-8"))["case"]
]


def truth_of(case):
    """Returns 0 for a correct run, 1 for a broken one, and None if the manifest does not say."""
    codes = case["exit"] if isinstance(case["exit"], list) else [case["exit"]]
    return case.get("truth", next((code for code in codes if code in (0, 1)), None))
