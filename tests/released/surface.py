"""The public surface of the installed tracekit: record it, or check that a recorded one is still
there.

    python -m tests.released.surface record > tests/released/surface-COMMIT.json
    python -m tests.released.surface check tests/released/surface-COMMIT.json

Run it with the Python in which tracekit is installed. `check` prints one line for each thing that
is gone or narrowed, and exits with 1 if there is any. What was added is no break.

The surface is: the names in ``tracekit.__all__``; the import paths in
docs/reference/compatibility.md; the signatures and public members of these; commands, options and
their choices; the names of checks, models, formats, protocols, mutants, faults and samples; the
keys and values that the JSON result may have.
"""

from __future__ import annotations

import enum
import importlib
import inspect
import json
import re
import sys
import typing
from contextlib import redirect_stderr, redirect_stdout
from importlib import resources
from io import StringIO
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

MANUAL = Path(__file__).parents[2] / "docs/reference/compatibility.md"
LISTS = ("checks", "models", "formats", "protocols", "samples")
ORDER_MEMBERS = (
    "concurrent", "edges", "frontiers", "future", "is_unknown", "lamport", "linearized", "past",
    "path", "precedes", "to_networkx", "unordered", "words",
)  # fmt: skip
"""What the manual shows of ``Execution.happens_before``, whose class has no public import path."""
OWN_SYSTEM = """
from tracekit.record.cluster import Cluster

class Servers(Cluster):
    def command(self, node): ...

class Store:
    def __init__(self, endpoint): ...
    def read(self, key): ...
    def write(self, key, value): ...
"""
"""A file for ``tracekit record FILE.py``, a command that no list shows."""
Surface = dict[str, Any]  # a name for each thing that is offered; for a callable, its parameters


def main() -> int:
    """Record or check."""
    match sys.argv[1:]:
        case ["record"]:
            lines = [
                f" {json.dumps(name)}: {json.dumps(value)}"
                for name, value in sorted(surface().items())
            ]
            print("{\n" + ",\n".join(lines) + "\n}")
            return 0
        case ["check", path]:
            with Path(path).open(encoding="utf-8") as file:
                before = json.load(file)
            breaks = list(compare(before, surface(before)))
            print(*breaks, f"{len(breaks)} of {len(before)} things gone or narrowed", sep="\n")
            return 1 if breaks else 0
    print(__doc__, file=sys.stderr)
    return 2


def documented() -> dict[str, set[str]]:
    """The public names by module, from the table in the manual."""
    rows = re.findall(r"(?m)^\| `(tracekit[\w.]*)` \| (.+) \|$", MANUAL.read_text("utf-8"))
    return {module: set(re.findall(r"`(\w+)`", names)) for module, names in rows}


def surface(before: Surface | None = None) -> Surface:
    """Everything that is offered. Import paths of an earlier record are tried as well."""
    paths = documented()
    paths["tracekit"] = set(importlib.import_module("tracekit").__all__)
    for entry in before or ():
        kind, _, path = entry.partition(" ")
        if kind == "python":
            module, _, name = path.partition(":")
            paths.setdefault(module, set()).add(name.partition(".")[0])
    return python(paths) | order_members() | commands() | listed() | result_keys()


# ---- Python


def python(paths: dict[str, set[str]]) -> Surface:
    """Names, their public members, and the parameters of those that can be called."""
    found: Surface = {}
    for module, names in paths.items():
        for name in names:
            try:
                thing = getattr(importlib.import_module(module), name)
            except ImportError, AttributeError:
                continue
            found[f"python {module}:{name}"] = parameters(thing)
            if inspect.isclass(thing):
                for member, value in members(thing).items():
                    found[f"python {module}:{name}.{member}"] = parameters(value)
    return found


def order_members() -> Surface:
    """The documented members of a run's happens-before order."""
    import tracekit

    order = tracekit.Execution(tracekit.read_trace("lamport-went-back")).happens_before
    offered = [name for name in ORDER_MEMBERS if hasattr(order, name)]
    return {f"order {name}": parameters(getattr(order, name)) for name in offered}


def members(cls: type) -> dict[str, Any]:
    """What the class, or a base of it within tracekit, offers."""
    if issubclass(cls, enum.Enum):
        return dict.fromkeys(cls.__members__)
    own = [base for base in cls.__mro__ if base.__module__.startswith("tracekit")]
    names = {name for base in own for name in (*vars(base), *vars(base).get("__annotations__", ()))}
    found = {name: getattr(cls, name, None) for name in names if not name.startswith("_")}
    return {name: value if inspect.isroutine(value) else None for name, value in found.items()}


def parameters(thing: Any) -> list[str] | None:
    """``name``: required; ``name=``: optional; ``*name``: by keyword only; ``*`` and ``**``: any
    more.
    """
    if not (inspect.isroutine(thing) or inspect.isclass(thing)) or isinstance(thing, enum.EnumMeta):
        return None
    try:
        signature = inspect.signature(thing)
    except TypeError, ValueError:
        return None
    found = []
    for parameter in signature.parameters.values():
        if parameter.name == "self":
            continue
        if parameter.kind is parameter.VAR_POSITIONAL:
            found.append("*")
        elif parameter.kind is parameter.VAR_KEYWORD:
            found += keywords(thing, parameter)
        else:
            by_keyword = "*" if parameter.kind is parameter.KEYWORD_ONLY else ""
            found.append(
                f"{by_keyword}{parameter.name}{'' if parameter.default is parameter.empty else '='}"
            )
    return found


def keywords(function: Any, parameter: inspect.Parameter) -> list[str]:
    """The keywords behind ``**settings: Unpack[Settings]``; ``**`` if they are not declared."""
    text = str(parameter.annotation)
    if not text.startswith("Unpack["):
        return ["**"]
    name = text.removeprefix("Unpack[").removesuffix("]")
    for module in (function.__module__, "tracekit.api"):
        declared = getattr(importlib.import_module(module), name, None)
        if typing.is_typeddict(declared):
            return [f"*{key}=" for key in declared.__annotations__]
    return ["**"]


# ---- the command


def commands() -> Surface:
    """Every command, option and choice; a required option is marked."""
    import click

    from tracekit.cli.main import tracekit_command

    found: Surface = {}

    def walk(command: Any, path: str) -> None:
        found[f"command {path}"] = None
        for parameter in command.params:
            for spelling in (*parameter.opts, *parameter.secondary_opts):
                name = f"{path} {spelling if spelling.startswith('-') else 'ARGUMENT'}"
                choices = getattr(parameter.type, "choices", None)
                found[f"option {name}"] = {
                    "required": parameter.required,
                    "several": parameter.multiple or parameter.nargs == -1,
                    "choices": None if choices is None else sorted(map(str, choices)),
                }
        if isinstance(command, click.Group):
            context = click.Context(command)
            for name in command.list_commands(context):
                below = command.get_command(context, name)
                if below is not None:
                    walk(below, f"{path} {name}")

    walk(tracekit_command, "tracekit")
    record = tracekit_command.get_command(click.Context(tracekit_command), "record")
    with TemporaryDirectory() as folder:
        file = Path(folder, "own_system.py")
        file.write_text(OWN_SYSTEM, "utf-8")
        _, command, _ = record.resolve_command(click.Context(record), [str(file)])
        walk(command, "tracekit record FILE.py")
    return found


def listed() -> Surface:
    """The names that `tracekit list` shows."""
    from tracekit.cli.main import main as tracekit

    found: Surface = {}
    for what in LISTS:
        output = StringIO()
        try:
            with redirect_stdout(output), redirect_stderr(StringIO()):
                tracekit(["list", what, "--format", "json"])
        except SystemExit as end:
            if end.code:
                continue
        kind = what.removesuffix("s")
        for entry in json.loads(output.getvalue()):
            name = entry["name"]
            found[f"{kind} {name}"] = None
            found |= {f"list-key {what} {key}": None for key in entry}
            found |= {
                f"mutant {name} {mutant['name']}": None for mutant in entry.get("mutants", ())
            }
            found |= {f"fault {name} {fault}": None for fault in entry.get("faults", ())}
            found |= {f"model-call {name} {call}": None for call in entry.get("functions", ())}
            found |= {f"model-option {name} {option}": None for option in entry.get("options", ())}
    return found


# ---- the JSON result


def result_keys() -> Surface:
    """The keys and the fixed values of result.schema.json, as paths; a key that is always there is
    marked.
    """
    schema = json.loads(
        resources.files("tracekit").joinpath("result.schema.json").read_text("utf-8")
    )
    found: Surface = {}

    def walk(node: Any, path: str, seen: tuple[str, ...]) -> None:
        if not isinstance(node, dict):
            return
        if "$ref" in node and node["$ref"] not in seen:
            walk(schema["$defs"][node["$ref"].rpartition("/")[2]], path, (*seen, node["$ref"]))
        for other in (*node.get("oneOf", ()), *node.get("anyOf", ())):
            walk(other, path, seen)
        for value in [node["const"]] if "const" in node else node.get("enum", ()):
            found[f"json {path} = {value}"] = None
        for key, below in node.get("properties", {}).items():
            found[f"json {path}.{key}"] = {"always": key in node.get("required", ())}
            walk(below, f"{path}.{key}", seen)
        walk(node.get("items"), f"{path}[]", seen)

    walk(schema, "$", ())
    return found


# ---- comparing


def compare(before: Surface, now: Surface) -> typing.Iterator[str]:
    """One line for each break. Of something that is gone, the parts are not listed."""
    gone = {name for name in before if name not in now}
    for name, old in sorted(before.items()):
        if name in gone:
            if not (name.startswith("python") and name.rpartition(".")[0] in gone):
                yield f"gone: {name}"
        elif isinstance(old, list):
            yield from (f"narrowed: {name}: {why}" for why in narrowed_call(old, now[name]))
        elif isinstance(old, dict):
            yield from (f"narrowed: {name}: {why}" for why in narrowed_option(old, now[name]))


def narrowed_call(old: list[str], new: list[str] | None) -> typing.Iterator[str]:
    """Why a call that was right may now be wrong."""
    if new is None:
        yield "it can no longer be called"
        return
    before, after = ({p.strip("*="): p for p in given if p.strip("*=")} for given in (old, new))
    places, now = ([p.rstrip("=") for p in given if not p.startswith("*")] for given in (old, new))
    for name, parameter in before.items():
        if name not in after and "**" not in new:
            yield f"the parameter {name} is gone"
        elif parameter.endswith("=") and not after.get(name, "=").endswith("="):
            yield f"{name} is now required"
    moved = [
        name
        for place, name in enumerate(places)
        if name in after and now[place : place + 1] != [name]
    ]
    if moved:
        yield f"no longer in their places: {', '.join(moved)}"
    for name, parameter in after.items():
        renamed = (
            name in now and now.index(name) < len(places) and places[now.index(name)] not in after
        )
        if name not in before and not parameter.endswith("=") and not renamed:
            yield f"the new parameter {name} is required"
    yield from (f"{rest} is gone" for rest in ("*", "**") if rest in old and rest not in new)


def narrowed_option(old: dict[str, Any], new: dict[str, Any]) -> typing.Iterator[str]:
    """Why a use of an option, or of a key of the result, may now be wrong."""
    if new.get("required") and not old.get("required"):
        yield "it is now required"
    if old.get("several") and not new.get("several"):
        yield "it can be given only once"
    if old.get("always") and not new.get("always"):
        yield "it may now be missing"
    if new.get("choices") is not None:
        if old["choices"] is None:
            yield f"it now takes only {', '.join(new['choices'])}"
        elif lost := sorted(set(old["choices"]) - set(new["choices"])):
            yield f"it no longer takes {', '.join(lost)}"


if __name__ == "__main__":
    sys.exit(main())
