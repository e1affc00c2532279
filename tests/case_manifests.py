"""The cases that the manifests list, each with its folder."""

from __future__ import annotations

import tomllib
from pathlib import Path

FOLDERS = [Path(__file__).parent / "cases", Path(__file__).parent / "released/stored"]
CASES = [
    case | {"folder": folder / case["folder"]}
    for folder in FOLDERS
    for case in tomllib.loads((folder / "MANIFEST.toml").read_text("utf-8"))["case"]
]
