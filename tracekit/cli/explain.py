"""tracekit explain"""

from __future__ import annotations

import re
import textwrap
from collections.abc import Iterable

import click

from tracekit.base import shell
from tracekit.cli import completion
from tracekit.cli.list_ import NATIVE
from tracekit.errors import TracekitError, nearest


@click.command(
    short_help="The page of a check, a format, a protocol, a model or an error; a tour.",
    epilog="""\b
Examples:
  tracekit explain raft.commit-current-term
  tracekit explain raft
  tracekit explain stale-read
  tracekit explain tour
  tracekit explain mapping
  tracekit explain manual""",
)
@click.argument("name", shell_complete=completion.offer(completion.pages))
def command(name: str) -> None:
    """The page of a check, a format, a protocol, a model, or the code of an error or an anomaly.

    A check may be named without its family: log-matching. tour is a guided tour of the theory of distributed systems,
    by runs that keep its rules and runs that break them. manual lists the guides, which open by their names.
    """
    from tracekit.history.models.choice import models
    from tracekit.pages import pages
    from tracekit.pages.manual import find_page
    from tracekit.protocols import protocols
    from tracekit.registry import checks, formats

    short = [check for check in checks() if check.partition(".")[2] == name]
    if name in checks():
        click.echo(_check_page(name))
    elif (topic := name.partition(".")[0]) in ("mapping", "monitor", "errors") and (page := find_page(topic)):
        click.echo(page.read_text("utf-8").rstrip())
    elif name.upper() in pages("errors"):
        click.echo(f"{name.upper()}: {pages('errors')[name.upper()].summary}")
    elif name in models():  # a workload may be named after the anomaly that it looks for, or after a check
        anomaly = pages("anomalies").get(name)
        namesakes = _section("The anomaly", anomaly.summary if anomaly else "")
        namesakes += _section("The check", "\n".join(shell.command("explain", check) for check in short))
        click.echo(_model_page(name, namesakes))
    elif name in pages("anomalies"):
        text = pages("anomalies")[name].summary
        click.echo(f"{name}: {text}\n" + _next("explain", re.findall("`(.*?)`", text)[-1]))
    elif name in protocols():
        click.echo(_protocol_page(name))
    elif name in formats():
        entry = formats()[name]
        click.echo(
            f"{entry.name}: {entry.summary}\n"
            + _section("Example", entry.example)
            + _next("analyze", "FILE", "--from", name)
        )
    elif name == NATIVE["name"]:
        click.echo(f"{name}: {NATIVE['summary']}\n\nnext: tracekit analyze FILE")
    elif len(short) == 1:
        click.echo(_check_page(short[0]))
    elif any(check.family == name for check in checks().values()):
        click.echo(_family_page(name))
    elif page := find_page(name):
        click.echo(re.sub(r"\A<!--.*?-->", "", page.read_text("utf-8")).strip())
    else:
        raise _unknown(name, completion.pages())


def _unknown(name: str, known: Iterable[str]) -> TracekitError:
    near = nearest(name, known, 5)
    return TracekitError(
        "TK303",
        f"nothing is named {name}",
        near=near,
        help="tracekit list checks, formats, protocols or models shows all names",
    )


def _family_page(family: str) -> str:
    from tracekit.pages import page_file
    from tracekit.registry import checks

    path = page_file(family)
    introduction = path.read_text("utf-8").partition("\n## ")[0].lstrip("# ") if path.is_file() else f"{family}\n"
    members = [check for check in checks().values() if check.family == family]
    listing = "".join(_section(check.name, check.summary) for check in members)
    return introduction + listing + _next("explain", members[0].name)


def _check_page(name: str) -> str:
    from tracekit.registry import checks

    entry = checks()[name]
    parts = [f"{name}: {entry.summary}\n"]
    parts += [_section(heading, text) for heading, text in entry.page.items()]
    return "".join(parts) + _next("analyze", "TRACE", "--check", name)


def _next(*words: str) -> str:
    return f"\nnext: {shell.command(*words)}"


def _section(heading: str, text: str) -> str:
    return f"\n{heading}\n{textwrap.indent(text.rstrip(), '    ')}\n" if text else ""


def _model_page(name: str, namesakes: str) -> str:
    from tracekit.history.models.choice import models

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
    from tracekit.protocols import protocols

    entry = protocols()[name]
    mutants = "\n".join(f"{m.name}\n    breaks {m.breaks}\n    caught by {m.caught_by}" for m in entry.mutants)
    faults = "\n".join(f"{fault}: {meaning}" for fault, meaning in entry.faults.items())
    return (
        f"{name}: {entry.summary}\n"
        + _section("Claims", "\n".join(entry.claims))
        + _section("Tolerates", faults)
        + _section("Mutants", mutants)
        + _section("Reference", entry.reference)
        + _next("simulate", name, "-o", "run.parquet")
    )
