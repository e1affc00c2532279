"""Lists the formats: the built-in ones, the shipped mappings, and those of plugins."""

import importlib
from collections.abc import Iterable, Mapping
from functools import cache, partial
from pathlib import Path

from tracekit.base.plugins import installed, named
from tracekit.errors import TracekitError, nearest
from tracekit.inputs.read.format import Format
from tracekit.inputs.recognize.choice import INFER, NATIVE
from tracekit.inputs.recognize.signatures import SIGNATURES
lazy from tracekit.inputs.read.mappings.shipped import FORMATS


@cache
def formats() -> Mapping[str, Format]:
    """Every foreign format by name, in order of name.

    This imports all readers: see `find_format` and `formats_for`.
    """
    return {format.name: format for format in _with_other_formats(SIGNATURES)}


def find_format(name: str) -> Format | None:
    """The format with this name, or None. No other reader is imported."""
    candidates = _with_other_formats(SIGNATURES.keys() & {name})
    return next((format for format in candidates if format.name == name), None)


def formats_for(head: bytes) -> list[Format]:
    """The formats that may recognize a file with this start, in order of name.

    No other reader is imported.
    """
    return _with_other_formats(
        name for name, signature in SIGNATURES.items() if signature.fits(head)
    )


def format_of_folder(folder: Path) -> Format | None:
    """The first format that reads this folder as a whole, or None."""
    names = [
        name
        for name, known in SIGNATURES.items()
        if any(any(folder.glob(glob)) for glob in known.in_folder)
    ]
    return next(
        (format for format in _with_other_formats(names) if format.can_read_folder(folder)), None
    )


def is_built_in(format: Format) -> bool:
    """Whether a format does not come from a plugin."""
    return format.name not in plugged_formats()


def _with_other_formats(names: Iterable[str]) -> list[Format]:
    """Some formats of `SIGNATURES`, and all that are not in it, in order of name."""
    chosen = [*map(_import_format, names), *FORMATS, *plugged_formats().values()]
    return sorted(chosen, key=lambda format: format.name)


@cache
def _import_format(name: str) -> Format:
    module = importlib.import_module(f"tracekit.inputs.read.formats.{SIGNATURES[name].module}")
    defined: Iterable[Format] = getattr(module, "FORMATS", None) or [module.FORMAT]
    return next(format for format in defined if format.name == name)


@cache
def plugged_formats() -> dict[str, Format]:
    """The formats that installed packages offer, by name."""
    taken = {NATIVE.name, *SIGNATURES, *(format.name for format in FORMATS)}
    return installed("tracekit.formats", partial(named, kind=Format), taken)


def format_named(name: str) -> Format:
    """Returns a format. Raises TracekitError TK202 if there is none with this name."""
    format = find_format(name)
    if format is None:
        known = formats()
        near = nearest(name, [*known, NATIVE.name, INFER.name])
        raise TracekitError(
            "TK202",
            f"unknown format {name}",
            at="--from",
            want=", ".join([*known, NATIVE.name]),
            near=near,
            help="tracekit list formats shows all formats",
        )
    return format
