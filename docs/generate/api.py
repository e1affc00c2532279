"""The reference of the Python API, from the docstrings of the names that the page on compatibility
makes public.
"""

import inspect
import re
from annotationlib import Format
from collections.abc import Iterator
from enum import Enum
from functools import cached_property
from importlib import import_module
from typing import Any

from docs.generate.markdown import inline
from tracekit.base.pages.manual import read_page
from tracekit.order.happens_before import HappensBefore

INTRODUCTION = """# Python API

This page describes what a program, a test or a plugin usually needs of the [public names](compatibility.md). For an
introduction, see [Python](python.md), [pytest](../guides/pytest.md) and [Your own rules](../guides/monitors.md). A
wrong argument or an unreadable file raises `TracekitError`, with one of the [error codes](errors.md)."""

LEFT_OUT = (
    "cuts", "predicates", "merge_traced", "Rule", "Simulation", "TraceBuilder", "join", "SetAside", "SetAsides",
    "Node", "Request", "Bank", "Raft", "ChandyLamport",
)  # fmt: skip
"""The public names that another page, an example or another entry covers."""

MEMBERS = {
    "analyze": (
        "source model checks everything monitors format accept lines skew budget listed progress "
        "max_memory settings"
    ),
    "simulate": "protocol faults runs output settings",
    "Check": "name run applies columns measured",
    "CheckResult": (
        "examined violations reasons tried suspected method certificate facts remark rests_on "
        "broken_assumptions consequence_of verdict"
    ),
    "Cluster": (
        "size nodes traces kill_signal refuses_root command is_ready is_leader prepare set_up "
        "endpoint fail_over rejoin port address proxy folder others run start"
    ),
    "Cut": (
        "order counts of past consistent is_consistent doubtful offending in_flight undelivered "
        "largest_below smallest_above"
    ),
    "Execution": "trace happens_before witness",
    "Format": "name summary can_read read example can_read_folder",
    "HappensBefore": "precedes concurrent is_unknown past future path frontiers lamport edges to_networkx",
    "Protocol": "name summary reference claims mutants faults simulate",
    "Recorder": (
        "path process run time_ns restarts cause event crash restart send receive inject extract invoke "
        "ok fail info raft_state close"
    ),
    "Recording": "settings inherited require wrap operation process trace check",
    "Result": (
        "verdict exit_code violations proposal to_json raise_for_violation to_pandas events witness state "
        "snapshot linearization critical_path plot to_networkx charts write_html"
    ),
    "Run": "",
    "Trace": "processes run get named event source row select to_pandas to_parquet",
    "TracekitError": "code",
    "Violation": "anomaly summary events edges facts damage check rivals unless cause guess steps culprit",
    "Workload": "settings start tick",
}
"""The parameters, attributes and methods that the page shows of a name. Of one that is not
listed, it shows all."""

WITHOUT_SIGNATURE = ("CheckResult", "Event", "Result", "Run", "Specification", "Trace", "Violation")
"""Users get these from tracekit, or their attributes already say what the constructor takes."""

SUMMARY_ONLY = (
    "Cut", "definitely", "extremes", "HappensBefore.concurrent", "HappensBefore.is_unknown",
    "HappensBefore.past", "HappensBefore.precedes", "HappensBefore.path", "Trace.to_pandas",
)  # fmt: skip
"""Few users need more than the first paragraph of these, or another page says the same."""

WITHOUT_PROSE = ("Recorder", "Recording", "possibly", "rollback_line", "simulate")
"""Another page introduces these, so only their summary and their lists are shown."""

WITH_TYPES = ("Check", "Format", "Protocol")
"""A plugin's author gives these classes functions, whose parameters only the types explain."""

ERROR_CODES = re.compile(r"Raises\n-+\nTracekitError: .*(\n .*)*|Raises\s+TracekitError\s[^.]*\.")
"""A section or a sentence that only lists error codes, which have a page of their own."""

COMPLEXITY = re.compile(r"(?<=\.)\s+O\([^.]*\.")
"""A sentence such as "O(k p).", whose letters only the source explains."""

LINKED_MEMBERS = ("Result",)
"""Other pages link to the members of these classes, so each member has a heading."""

SEE_ALSO = {
    "analyze": (
        "These keywords work like the [options](cli.md#tracekit-analyze) of the same name: `expect`, "
        "`never`, `inevitable`, `per`, `rule`, `causality`, `complete`, `join`, `order`, `repeats`, "
        "`settle`, `engine`, `scratch` and `horizon`."
    ),
    "Recorder": "[Instrumenting a program](recording.md) has an example, and covers crashes and concurrency.",
    "Run": "Its keywords are the keys of [what a run declares](trace-format.md#what-a-run-declares).",
    "possibly": "[Predicates](predicates.md) describes the expressions and their cost.",
    "simulate": "It also takes the [options of the command](cli.md#tracekit-simulate) as keywords.",
}


def public_names() -> dict[str, list[str]]:
    """The public names by module."""
    rows = re.findall(r"(?m)^\| `([\w.]+)` \| (.+) \|$", read_page("reference/compatibility"))
    return {module: re.findall(r"`(\w+)`", names) for module, names in rows}


def page() -> str:
    """A section for each module. An object that several modules offer is described once."""
    parts = [INTRODUCTION]
    first_module: dict[int, str] = {}
    for module, names in public_names().items():
        sections = []
        for name in names:
            value = getattr(import_module(module), name)
            if name not in LEFT_OUT and first_module.setdefault(id(value), module) == module:
                sections += [f"### {name}", *_describe(name, value)]
        if sections:
            parts += [f"## {module}", *sections]
    parts += [
        "## HappensBefore",
        (
            "`Execution.happens_before` is an object with these members. They take events by name or "
            "by row number, and return row numbers."
        ),
    ]
    return "\n\n".join([*parts, *_members(HappensBefore)])


def _is_shown(owner: str, name: str) -> bool:
    if name.startswith("_"):
        return False
    return owner not in MEMBERS or name in MEMBERS[owner].split()


def _describe(name: str, value: Any) -> Iterator[str]:
    is_class = inspect.isclass(value)
    has_constructor = is_class and not issubclass(value, Enum | BaseException)
    if inspect.isfunction(value) or (has_constructor and name not in WITHOUT_SIGNATURE):
        yield f"```text\n{'class ' if is_class else ''}{name}{_signature(value, name)}\n```"
    summary, *paragraphs = _docstring(value, name)
    yield summary
    if name in WITHOUT_PROSE:
        paragraphs = [text for text in paragraphs if text.startswith(("**", "- "))]
    if name not in SUMMARY_ONLY:
        yield from paragraphs
    if name in SEE_ALSO:
        yield SEE_ALSO[name]
    if is_class and issubclass(value, Enum):
        yield "Members: " + ", ".join(f"`{member.name}`" for member in value) + "."
    if is_class:
        yield from _members(value)


def _members(cls: type) -> Iterator[str]:
    """A list of the members that one paragraph explains, and a section for each of the others."""
    items = []
    sections = []
    for name, member in _documented_members(cls):
        usage = name + _signature(member) if inspect.isfunction(member) else name
        paragraphs = list(_docstring(member))
        if f"{cls.__name__}.{name}" in SUMMARY_ONLY:
            del paragraphs[1:]
        is_short = not any("\n" in text or text.startswith("- ") for text in (usage, *paragraphs))
        if is_short and cls.__name__ not in LINKED_MEMBERS:
            items.append(f"- `{usage}`: {' '.join(paragraphs)}")
            continue
        sections.append(f"#### {cls.__name__}.{name}")
        if usage != name:
            sections.append(f"```text\n{usage}\n```")
        sections += paragraphs
    if items:
        yield "**Members**"
        yield "\n".join(items)
    yield from sections


def _documented_members(cls: type) -> Iterator[tuple[str, Any]]:
    """The methods and properties that the page shows, in the order of the source."""
    own_classes = [
        base for base in reversed(cls.__mro__) if base.__module__.startswith("tracekit.")
    ]
    for name in dict.fromkeys(name for base in own_classes for name in vars(base)):
        member = inspect.getattr_static(cls, name)
        is_property = isinstance(member, property | cached_property)
        function = member if is_property else getattr(member, "__func__", member)
        is_method = inspect.isfunction(function) and function.__name__ == name
        if (is_property or is_method) and function.__doc__ and _is_shown(cls.__name__, name):
            yield name, function


def _signature(value: Any, owner: str = "") -> str:
    """The parameters and the result as the source spells them.

    A default that has no literal is shown as three dots. After a parameter that `MEMBERS` leaves
    out, the others are shown as keywords, since their positions are not apparent.
    """
    signature = inspect.signature(value, annotation_format=Format.STRING)
    words: list[str] = []
    has_gap = False
    for parameter in signature.parameters.values():
        if parameter.name in ("self", "cls"):
            continue
        if not _is_shown(owner, parameter.name):
            has_gap = True
            continue
        is_keyword = has_gap or parameter.kind is parameter.KEYWORD_ONLY
        if is_keyword and not any(word.startswith("*") for word in words):
            words.append("*")
        word = {parameter.VAR_POSITIONAL: "*", parameter.VAR_KEYWORD: "**"}.get(
            parameter.kind, ""
        ) + parameter.name
        if owner in WITH_TYPES and isinstance(parameter.annotation, str):
            word += f": {parameter.annotation}"
        default = parameter.default
        if default is not parameter.empty:
            word += (" = " if ":" in word else "=") + (
                repr(default) if _is_literal(default) else "..."
            )
        words.append(word)
    returned = signature.return_annotation
    has_result = isinstance(returned, str) and returned != "None" and not inspect.isclass(value)
    result = f" -> {returned}" if has_result else ""
    if len(", ".join(words)) > 70:
        return "(\n" + "".join(f"    {word},\n" for word in words) + f"){result}"
    return f"({', '.join(words)}){result}"


def _is_literal(value: object) -> bool:
    return type(value) in (bool, int, float, str, type(None)) or (
        type(value) is tuple and not value
    )


def _docstring(value: Any, owner: str = "") -> Iterator[str]:
    for paragraph in (inspect.getdoc(value) or "").split("\n\n"):
        paragraph = ERROR_CODES.sub("", paragraph).strip()
        if paragraph.startswith(">>>"):
            yield f"```pycon\n{paragraph}\n```"
        elif paragraph.startswith("|"):
            yield paragraph.replace("``", "`")
        elif section := re.match(r"(\w+)\n-+\n", paragraph):
            has_members = section[1] in ("Attributes", "Parameters")
            if items := _items(paragraph[section.end() :], owner if has_members else ""):
                yield f"**{section[1]}**"
                yield items
        elif re.match(r"- |[a-z_]+(, \w+)*: ", paragraph):
            yield _items(paragraph)
        elif paragraph:
            yield _prose(paragraph)


def _items(text: str, owner: str = "") -> str:
    """A list with an item for each line that is not indented.

    The names before its colon are set as code. If they are members of `owner`, `MEMBERS` selects them.
    """
    items = (_prose(item.removeprefix("- ")) for item in re.split(r"\n(?=\S)", text))
    shown = (item for item in items if _is_shown(owner, re.split(r"[,:]", item)[0]))
    return "\n".join("- " + re.sub(r"^(\w+(?:, \w+)*):", r"`\1`:", item) for item in shown)


def _prose(text: str) -> str:
    def link(path: re.Match[str]) -> str:
        title = read_page(path[1]).partition("\n")[0].lstrip("# ")
        return f"[{title}](../{path[1]}.md)"

    text = COMPLEXITY.sub("", text)
    return re.sub(r"(?<!`)docs/([\w/-]+)\.md", link, inline(text))
