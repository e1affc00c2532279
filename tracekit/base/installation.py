"""Identifies a tracekit installation by its sources, since many commits share a version number.

These functions are sent to Dask workers as code, and a worker may have any tracekit or none. They
must therefore use only the standard library.
"""

import hashlib
import importlib
from collections.abc import Collection
from pathlib import Path

SOURCE_SUFFIXES = (".py", ".toml")
ONLY_IN_WHEELS = ("docs", "sample_traces")
"""The folders that a wheel has inside the package, and a checkout beside it."""


def digest_sources(folder: Path, excluded: Collection[str] = ()) -> str:
    """Returns a digest of the sources in a folder.

    It does not depend on the folder's location or on line endings.

    excluded: the names of direct subfolders that do not count.
    """
    names = []
    for path in folder.rglob("*"):
        relative = path.relative_to(folder)
        is_hidden = any(part.startswith(".") for part in relative.parts)
        if path.suffix in SOURCE_SUFFIXES and not is_hidden and relative.parts[0] not in excluded:
            names.append(relative.as_posix())

    digest = hashlib.sha256()
    for name in sorted(names):
        text = (folder / name).read_bytes().replace(b"\r\n", b"\n")
        digest.update(name.encode() + b"\0" + text + b"\0")
    return digest.hexdigest()[:16]


def describe_installation() -> str:
    """Describes the tracekit that this process imports.

    An example is ``tracekit 0.2.0 (sources 5d41402abc4b2a76)``.
    """
    try:
        package = importlib.import_module("tracekit")
    except ImportError:
        return "no tracekit"
    try:
        tool = importlib.import_module("tracekit.version").TOOL
    except ImportError, AttributeError:
        tool = "an unknown version"

    # The digest is kept, because a process goes on running the modules that it has loaded if the
    # files are replaced.
    attributes = vars(package)
    if "_sources_digest" not in attributes:
        attributes["_sources_digest"] = digest_sources(Path(package.__path__[0]), ONLY_IN_WHEELS)
    return f"{tool} (sources {attributes['_sources_digest']})"
