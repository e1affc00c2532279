"""Loads a user's Python file, named as ``file.py`` or ``file.py:NAME``.

The file holds a model, monitors, or a client. No other code of the user's runs, here or in a child.
"""

import os
import sys
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from functools import cache
from itertools import count
from pathlib import Path
from types import ModuleType
from typing import Any

lazy from tracekit.base.shipped import PACKAGE

_numbers = count(1)
_folders: list[Path] = []
"""The folders that were added to ``sys.path``, in its order."""


class LoadError(Exception):
    """Running the file raised `error`."""

    def __init__(self, error: BaseException) -> None:
        super().__init__(error)
        self.error = error


def names_file(text: str) -> bool:
    """Whether the text names a Python file rather than something built in."""
    return split_name(text)[0].endswith(".py")


def split_name(text: str) -> tuple[str, str]:
    """The file and the name in ``file.py:NAME``. The name is empty if there is none."""
    file, _, name = text.rpartition(":")
    return (file, name) if file.endswith(".py") else (text, "")


def load_file(file: str) -> Mapping[str, Any]:
    """Runs a file as a module, and returns what it defines. It may import the files next to it.

    It runs once however many runs are checked, and again if its contents change.

    Raises
    ------
    OSError: the file cannot be read.
    LoadError: its code fails.
    """
    path = Path(file).resolve()
    return _run(path, path.read_bytes())


def python_environment() -> dict[str, str]:
    """Returns an environment in which ``python -P`` finds the same packages as this process.

    It lacks the current folder and those of users' files, whose ``sitecustomize.py`` would run.
    """
    folders = [entry for entry in sys.path if entry and Path(entry) not in _folders]
    search_path = map(os.path.abspath, [*folders, str(PACKAGE.parent)])
    return {**os.environ, "PYTHONPATH": os.pathsep.join(search_path)}


@contextmanager
def safe_child_imports() -> Iterator[None]:
    """Keeps the current folder off the path of the children of `multiprocessing`.

    They start with ``python -c``, and take no options.
    """
    before = os.environ.get("PYTHONSAFEPATH")
    os.environ["PYTHONSAFEPATH"] = "1"
    try:
        yield
    finally:
        del os.environ["PYTHONSAFEPATH"]
        if before is not None:
            os.environ["PYTHONSAFEPATH"] = before


@cache
def _run(path: Path, source: bytes) -> Mapping[str, Any]:
    _expose_siblings(path.parent)
    module = ModuleType(f"tracekit_user_{next(_numbers)}")
    module.__file__ = str(path)
    sys.modules[module.__name__] = module  # dataclasses and pickle look up a class's module by name
    try:
        exec(compile(source, path, "exec", dont_inherit=True), vars(module))
    except (Exception, SystemExit) as error:
        del sys.modules[module.__name__]
        raise LoadError(error) from error
    return vars(module)


def _expose_siblings(folder: Path) -> None:
    """Lets imports find the files in a folder.

    They come after installed packages, but before the files next to earlier ones.
    """
    if str(folder) in sys.path and folder not in _folders:
        return
    others = [other for other in _folders if other != folder]
    # Two folders may each have a helpers.py. The second file must not get the first one's.
    for sibling in folder.glob("*.py"):
        imported_from = getattr(sys.modules.get(sibling.stem), "__file__", None)
        if imported_from and Path(imported_from).parent in others:
            del sys.modules[sibling.stem]
    added = set(map(str, _folders))
    _folders[:] = [folder, *others]
    sys.path[:] = [*(entry for entry in sys.path if entry not in added), *map(str, _folders)]
