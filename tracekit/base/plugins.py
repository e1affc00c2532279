"""Loads what installed packages offer through entry points, and reports their failures."""

import os
import sys
from collections.abc import Callable, Container, Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from tracekit.errors import TracekitError

if TYPE_CHECKING:
    from importlib.metadata import EntryPoint

OWN = "tracekit"


def installed[T](
    group: str, adopt: Callable[[str, Any], Mapping[str, T]], taken: Container[str] = ()
) -> dict[str, T]:
    """What the entry points of a group offer, by name.

    Parameters
    ----------
    adopt: from an entry point's name and object, dataclasses by name. It raises if the object is of
        no use.
    taken: the built-in names. Nothing may replace them.

    Raises
    ------
    TracekitError: TK330 if a plugin cannot be loaded. The functions of what is returned raise it
        too, if they fail.
    """
    if not any(_may_offer(Path(folder), group) for folder in sys.path):
        return {}
    from importlib.metadata import entry_points

    plugins: dict[str, T] = {}
    for entry in sorted(
        entry_points(group=group), key=lambda entry: (_package(entry) != OWN, _package(entry))
    ):
        if _package(entry) == OWN:  # its failures are our bugs
            plugins |= adopt(entry.name, entry.load())
            continue
        with _blame(entry, "cannot be loaded"):
            for name, offer in adopt(entry.name, entry.load()).items():
                if name in taken or name in plugins:
                    raise ValueError(f"the name {name} is already taken")
                plugins[name] = _guard(offer, entry)
    return plugins


def named[T](name: str, offer: Any, kind: type[T]) -> dict[str, T]:
    """Names an offer after its entry point. Raises TypeError if it has the wrong type."""
    if not isinstance(offer, kind):
        raise TypeError(f"it is a {type(offer).__name__}, not a {kind.__module__}.{kind.__name__}")
    return {name: replace(offer, name=name)}  # type: ignore[type-var]


def describe_failure(error: BaseException) -> str:
    """Describes an exception, with the innermost line outside tracekit and the standard library."""
    import traceback

    lines = [f"{type(error).__name__}: {error}".removesuffix(": ")]
    for frame, line in reversed(list(traceback.walk_tb(error.__traceback__))):
        if frame.f_globals.get("__name__", "").partition(".")[0] not in {
            OWN,
            *sys.stdlib_module_names,
        }:
            place = traceback.FrameSummary(frame.f_code.co_filename, line, "")
            lines.append(f"{place.filename}, line {line}:  {place.line}")
            break
    return "\n".join([*lines, *getattr(error, "__notes__", ())])


def _may_offer(folder: Path, group: str) -> bool:
    """False if no package in the folder mentions the group.

    This saves importing importlib.metadata (40 ms).
    """
    try:
        entries = list(os.scandir(folder))
    except OSError:
        return os.path.isfile(folder)  # noqa: PTH113  (an archive; unlike Path.is_file, this never raises)
    for entry in entries:
        if entry.name.lower().endswith(("dist-info", "egg-info")):
            with suppress(OSError), open(f"{entry.path}/entry_points.txt", "rb", 0) as file:  # noqa: PTH123  (faster)
                if group.encode() in file.read():
                    return True
    return False


def _package(entry: EntryPoint) -> str:
    return entry.dist.name if entry.dist else entry.module


def _guard(offer: Any, entry: EntryPoint) -> Any:
    guard = _blame(entry, "failed")
    return replace(
        offer, **{name: guard(value) for name, value in vars(offer).items() if callable(value)}
    )


@contextmanager
def _blame(entry: EntryPoint, what: str) -> Iterator[None]:
    try:
        yield
    except TracekitError, MemoryError:
        raise
    except (Exception, SystemExit) as error:
        raise TracekitError(
            "TK330",
            f"the plugin {_package(entry)} {what}",
            at=f"entry point [{entry.group}] {entry.name} = {entry.value}",
            found=describe_failure(error),
            help=(
                f"repair or upgrade that package, or remove it with pip uninstall {_package(entry)}"
            ),
        ) from error
