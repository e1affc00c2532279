"""tracekit explain"""

import re
import sys
import textwrap
from pathlib import Path

import click

from tracekit.base import shell
from tracekit.base.pages import page_file, pages
from tracekit.base.pages.manual import contents, find_pages, linked_pages, manual, read_page
from tracekit.base.pages.search import search
from tracekit.cli import completion
from tracekit.cli.list_ import NATIVE
from tracekit.cli.output import emit
from tracekit.cli.text import style, width
from tracekit.errors import TracekitError, nearest
lazy from tracekit.history.models.choice import models
lazy from tracekit.protocols import protocols
lazy from tracekit.report.headline import PROGRESS_RULE
lazy from tracekit.report.markdown import render
lazy from tracekit.trace.run import PROGRESS

INDENT = "    "
MAX_RESULTS = 8
OTHER_TOPICS = {
    "raft.log-matching": "A check, from tracekit list checks. The family's name is optional.",
    "stale-read": "An anomaly",
    "TK201": "An error code",
    "jepsen-edn": "A format, from tracekit list formats",
    "kv": "A model, from tracekit list models",
    "raft": "A protocol, from tracekit list protocols",
}


@click.command(
    short_help="Show a page of the manual, or explain a check, anomaly or error.",
    epilog="""\b
Examples:
  tracekit explain
  tracekit explain verdicts
  tracekit explain raft.commit-current-term
  tracekit explain stale-read
  tracekit explain TK201
  tracekit explain snapshots
  tracekit explain 'clock skew'""",
)
@click.argument("name", required=False, shell_complete=completion.offer(completion.pages))
def command(name: str | None) -> None:
    """Show a page of the manual, or explain a check, anomaly, error code, format, model or
    protocol.

    Without NAME, list the topics. If no topic has that name, search the manual's text for it.
    Pages are formatted on a terminal, and printed as Markdown to a pipe or a file.
    """
    if name is None:
        emit(_topics())
        return
    # a user's own check, such as monitor.one_leader, has no page of its own
    group = name.partition(".")[0]
    if group in ("rule", "per"):
        name = "ids"
    namesakes = find_pages(group if group in ("mapping", "monitor", "errors") else name)
    if entry := _entry(name):
        text, _, next_step = entry.rpartition("\n")
        hints = (f"see also: {shell.command('explain', page)}" for page in namesakes)
        emit("\n".join([text, *hints, next_step]) if namesakes else entry)
    elif namesakes:
        emit(_with_links(read_page(namesakes[0]), manual()[namesakes[0]]))
    elif quotations := search(name, width() - len(INDENT)):
        emit(_search_results(name, quotations))
    else:
        raise TracekitError(
            "TK303",
            f"unknown topic {name}",
            near=nearest(name, completion.pages(), 5),
            help="omit the name to list all topics",
        )


def _search_results(phrase: str, quotations: dict[str, str]) -> str:
    """Lists the best pages, each as the command that opens it and a line with the phrase."""
    lines = [f'No topic is named "{phrase}", but the manual mentions it.']
    # A misspelled name may also be a word of the text, as "verdict" is for "verdicts".
    if near := nearest(phrase, completion.pages()):
        lines.append(f"did you mean: {', '.join(near)}")
    for page in list(quotations)[:MAX_RESULTS]:
        opening = shell.command("explain", _shortest_name(page))
        lines += ["", style(opening, "name"), INDENT + quotations[page]]
    if len(quotations) > MAX_RESULTS:
        lines += ["", f"These are the best {MAX_RESULTS} of {len(quotations)} pages."]
    return "\n".join(lines)


def _topics() -> str:
    sections = {
        title: {_shortest_name(page): label for page, label in listed.items()}
        for title, listed in contents().items()
    }
    lines = ["Open a topic with tracekit explain NAME."]
    for title, topics in (sections | {"Also by name, for example": OTHER_TOPICS}).items():
        lines += [
            "",
            style(title, "name"),
            *(f"  {name:<20}{label}" for name, label in topics.items()),
        ]
    return "\n".join(lines)


def _shortest_name(page: str) -> str:
    """The shortest end of a page's full name that opens this page."""
    parts = page.split("/")
    endings = ("/".join(parts[start:]) for start in reversed(range(len(parts))))
    return next(
        (name for name in endings if find_pages(name)[0] == page and not _entry(name)), page
    )


def _with_links(text: str, page: Path) -> str:
    """Some text of a page.

    A terminal cannot follow links, so there it ends with the names of the linked pages.
    """
    linked = linked_pages(text, page)
    if not linked or not sys.stdout.isatty():
        return _formatted(text)
    related = textwrap.fill(
        ", ".join(map(_shortest_name, linked)), width() - len(INDENT), break_on_hyphens=False
    )
    return f"{_formatted(text)}\n{_section('Pages linked above (tracekit explain NAME)', related)}".rstrip()


def _formatted(markdown: str, indent: str = "") -> str:
    if not sys.stdout.isatty():
        return markdown
    return render(markdown, width() - len(indent))


def _entry(name: str) -> str | None:
    """Explains a name that tracekit defines. None if it defines no such name."""
    from tracekit.inputs.recognize.catalog import formats
    from tracekit.registry import checks

    short = [check for check in checks() if check.partition(".")[2] == name]
    if name in checks():
        return _check_page(name)
    if name == PROGRESS:
        guide = _formatted(read_page(find_pages(name)[0])).rstrip()
        return f"{name}: {PROGRESS_RULE}\n\n{guide}\n{_next('analyze', 'TRACE', '--check', name)}"
    if name.upper() in pages("errors"):
        return _with_links(
            f"{name.upper()}: {pages('errors')[name.upper()].summary}", page_file("errors")
        )

    # a workload may be named after the anomaly that it looks for, or after a check
    if name in models():
        anomaly = pages("anomalies").get(name)
        namesakes = _section("The anomaly", _formatted(anomaly.summary, INDENT) if anomaly else "")
        namesakes += _section(
            "The check", "\n".join(shell.command("explain", check) for check in short)
        )
        return _model_page(name, namesakes)
    if name in pages("anomalies"):
        text = pages("anomalies")[name].summary
        return (
            _formatted(f"{name}: {text}") + "\n" + _next("explain", re.findall("`(.*?)`", text)[-1])
        )
    if name in protocols():
        return _protocol_page(name)
    if name in formats():
        entry = formats()[name]
        example = _section("Example", entry.example)
        return f"{name}: {entry.summary}\n{example}{_next('analyze', 'FILE', '--from', name)}"
    if name == NATIVE["name"]:
        return f"{name}: {NATIVE['summary']}\n{_next('analyze', 'FILE')}"
    if len(short) == 1:
        return _check_page(short[0])
    return _family_page(name) if any(check.family == name for check in checks().values()) else None


def _family_page(family: str) -> str:
    from tracekit.registry import checks

    path = page_file(family)
    if path.is_file():
        introduction = path.read_text("utf-8").partition("\n## ")[0].lstrip("# ")
    else:
        introduction = family
    members = [check for check in checks().values() if check.family == family]
    listing = "".join(_section(check.name, _formatted(check.summary, INDENT)) for check in members)
    return _formatted(introduction.rstrip()) + "\n" + listing + _next("explain", members[0].name)


def _check_page(name: str) -> str:
    from tracekit.registry import checks

    entry = checks()[name]
    parts = {
        title: text if title == "Example" else _formatted(text, INDENT)
        for title, text in entry.page.items()
    }
    sections = "".join(_section(title, text) for title, text in parts.items())
    return (
        _formatted(f"{name}: {entry.summary}")
        + "\n"
        + sections
        + _next("analyze", "TRACE", "--check", name)
    )


def _next(*words: str) -> str:
    return f"\nnext: {shell.command(*words)}"


def _section(heading: str, text: str) -> str:
    return f"\n{style(heading, 'name')}\n{textwrap.indent(text.rstrip(), INDENT)}\n" if text else ""


def _model_page(name: str, namesakes: str) -> str:
    entry = models()[name]
    options = (f":{option}={' or '.join(values)}" for option, values in entry.options.items())
    return (
        f"{name}: {entry.summary}\n"
        + _section("Operations", ", ".join(sorted(entry.functions or ())))
        + _section("Values", entry.values)
        + _section("Options", "\n".join(options))
        + namesakes
        + _next("analyze", "FILE", "--model", name)
    )


def _protocol_page(name: str) -> str:
    entry = protocols()[name]
    mutants = "\n".join(
        f"{m.name}\n    breaks the rule that {m.breaks}\n    caught by {m.caught_by}"
        for m in entry.mutants
    )
    faults = "\n".join(f"{fault}: {meaning}" for fault, meaning in entry.faults.items())
    return (
        f"{name}: {entry.summary}\n"
        + _section("Claims", "\n".join(entry.claims))
        + _section("Tolerates", faults)
        + _section("Mutants", mutants)
        + _section("Reference", entry.reference)
        + _next("simulate", name, "-o", "run.parquet")
    )
