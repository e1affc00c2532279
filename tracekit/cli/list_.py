"""tracekit list"""

from typing import Any

import click

from tracekit.cli.encoding import write_for_programs
from tracekit.cli.output import emit
from tracekit.cli.text import style
lazy from tracekit.base.words import as_json
lazy from tracekit.history.models.choice import models
lazy from tracekit.inputs.find.samples import GROUPS, samples
lazy from tracekit.inputs.recognize.catalog import formats
lazy from tracekit.protocols import protocols
lazy from tracekit.registry import checks
lazy from tracekit.report.headline import PROGRESS_RULE
lazy from tracekit.trace.run import PROGRESS

NATIVE = {
    "name": "parquet",
    "summary": "tracekit's own trace format (tracekit explain trace-format)",
    "example": "",
}
"""The native format has no module in `tracekit.inputs.read.formats`."""


@click.command(
    short_help="List the checks, formats, protocols, models or samples.",
    epilog="""\b
Examples:
  tracekit list checks
  tracekit list protocols --format json""",
)
@click.argument("what", type=click.Choice(["checks", "formats", "protocols", "models", "samples"]))
@click.option(
    "--format",
    "output",
    type=click.Choice(["text", "json"]),
    default="text",
    show_default=True,
    help="Print a list for people, or JSON for programs.",
)
def command(what: str, output: str) -> None:
    """List the checks, input formats, protocols, models or sample traces.

    Other commands accept a sample's name in place of a file.
    """
    entries = _LISTS[what]()
    if output == "json":
        write_for_programs()
        emit(as_json(entries), format="json")
        return
    for title, group in _groups(what, entries).items():
        if title:
            emit(style(title, "name"))
        _print_entries(group, "  " if title else "")
        emit()
    emit(_NEXT[what])


def _groups(what: str, entries: list[dict[str, Any]]) -> dict[str, list[dict[str, Any]]]:
    if what != "samples":
        return {"": entries}
    return {title: [entry for entry in entries if entry["group"] == title] for title in GROUPS}


def _print_entries(entries: list[dict[str, Any]], indent: str) -> None:
    width = max((len(entry["name"]) for entry in entries), default=0) + 2
    for entry in entries:
        verdict = style(f"{entry['verdict']:<10}", entry["verdict"]) if "verdict" in entry else ""
        emit(f"{indent}{entry['name']:<{width}}{verdict}{entry['summary']}")
        if entry.get("values"):
            options = "".join(f"; :{name}={values}" for name, values in entry["options"].items())
            emit(f"{'':<{width}}values: {entry['values']}{options}")
        for mutant in entry.get("mutants", []):
            rule = f"breaks the rule that {mutant['breaks']}"
            emit(f"  --mutant {mutant['name']:<{width + 11}} {rule}")


def _checks() -> list[dict[str, Any]]:
    progress = {
        "name": PROGRESS,
        "summary": PROGRESS_RULE,
        "requires": [],
        "needs": "Events that begin and finish some work, such as calls and their responses.",
        "reference": "",
        "default": "measured",
    }
    registered = [
        {
            "name": c.name,
            "summary": c.summary,
            "requires": list(c.columns),
            "needs": c.page.get("Needs", ""),
            "reference": c.page.get("Reference", ""),
            "default": "measured" if c.measured else "required",
        }
        for c in checks().values()
    ]
    return sorted([*registered, progress], key=lambda entry: str(entry["name"]))


def _formats() -> list[dict[str, Any]]:
    return [
        dict(NATIVE),
        *({"name": f.name, "summary": f.summary, "example": f.example} for f in formats().values()),
    ]


def _protocols() -> list[dict[str, Any]]:
    return [
        {
            "name": p.name,
            "summary": p.summary,
            "reference": p.reference,
            "claims": list(p.claims),
            "faults": dict(p.faults),
            "mutants": [
                {"name": m.name, "breaks": m.breaks, "caught_by": m.caught_by} for m in p.mutants
            ],
        }
        for p in protocols().values()
    ]


def _models() -> list[dict[str, Any]]:
    return [
        {
            "name": m.name,
            "summary": m.summary,
            "functions": sorted(m.functions or ()),
            "values": m.values,
            "options": {
                name: "N" if values == ("1",) else "|".join(values)
                for name, values in m.options.items()
            },
        }
        for m in models().values()
    ]


def _samples() -> list[dict[str, Any]]:
    return samples()


_LISTS = {
    "checks": _checks,
    "formats": _formats,
    "protocols": _protocols,
    "models": _models,
    "samples": _samples,
}
_NEXT = {
    "checks": "next: tracekit explain NAME",
    "formats": "next: tracekit analyze FILE, or tracekit explain NAME",
    "protocols": "next: tracekit simulate NAME -o run.parquet",
    "models": (
        "next: tracekit analyze FILE --model NAME, or --model file.py:NAME (tracekit explain "
        "models)"
    ),
    "samples": "next: tracekit analyze NAME, or tracekit explain manual to choose a subject",
}
