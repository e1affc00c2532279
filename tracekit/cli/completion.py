"""Shell completion through click. Names are looked up only when the user presses Tab."""

from collections.abc import Callable, Iterable

import click
from click.shell_completion import CompletionItem

from tracekit.inputs.recognize.choice import INFER, NATIVE
lazy from tracekit import registry
lazy from tracekit.base.pages.manual import manual
lazy from tracekit.checks.consistency.ladder import FAMILIES
lazy from tracekit.history.models import choice
lazy from tracekit.protocols import protocols
lazy from tracekit.trace.run import PROGRESS

Completion = Callable[[click.Context, click.Parameter, str], list[CompletionItem]]


def offer(names: Callable[[], Iterable[str]] = list, *, files: bool = False) -> Completion:
    """Completes names. With `files`, it falls back to file names."""

    def complete(
        ctx: click.Context, param: click.Parameter, incomplete: str
    ) -> list[CompletionItem]:
        completions = [CompletionItem(incomplete, type="file")] if files else []
        return completions + [
            CompletionItem(name) for name in names() if name.startswith(incomplete)
        ]

    return complete


def checks() -> Iterable[str]:
    """The names of all checks."""
    return [*registry.checks(), PROGRESS]


def formats() -> Iterable[str]:
    """The names of all formats that can be read."""
    return [NATIVE.name, INFER.name, *registry.formats()]


def exports() -> Iterable[str]:
    """The names of all formats that can be written."""
    return registry.exports()


def models() -> Iterable[str]:
    """The names of all models of objects."""
    return choice.models()


def consistency() -> Iterable[str]:
    """The names of all consistency models."""
    return [name.partition(".")[2] for name in checks() if name.partition(".")[0] in FAMILIES]


def pages() -> Iterable[str]:
    """Every topic that ``tracekit explain`` knows."""
    from tracekit.base.pages import pages

    named = [
        *checks(),
        *protocols(),
        *sorted({*formats()} - {"infer"}),
        *models(),
        *manual(),
        *(name.rpartition("/")[2] for name in manual()),
    ]
    return dict.fromkeys([*named, *pages("anomalies"), *pages("errors")])
