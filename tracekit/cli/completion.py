"""Shell completion through click. Names are looked up only when the user presses Tab."""

from __future__ import annotations

from collections.abc import Callable, Iterable

import click
from click.shell_completion import CompletionItem

from tracekit.inputs.recognize.choice import INFER, NATIVE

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
    from tracekit import registry
    from tracekit.trace.run import PROGRESS

    return [*registry.checks(), PROGRESS]


def formats() -> Iterable[str]:
    """The names of all formats that can be read."""
    from tracekit import registry

    return [NATIVE.name, INFER.name, *registry.formats()]


def exports() -> Iterable[str]:
    """The names of all formats that can be written."""
    from tracekit import registry

    return registry.exports()


def models() -> Iterable[str]:
    """The names of all models of objects."""
    from tracekit.history.models import choice

    return choice.models()


def consistency() -> Iterable[str]:
    """The names of all consistency models."""
    from tracekit.checks.consistency.ladder import FAMILIES

    return [name.partition(".")[2] for name in checks() if name.partition(".")[0] in FAMILIES]


def pages() -> Iterable[str]:
    """Every topic that ``tracekit explain`` knows."""
    from tracekit.base.pages import pages
    from tracekit.base.pages.manual import MOVED, manual
    from tracekit.protocols import protocols

    named = [
        *checks(),
        *protocols(),
        *sorted({*formats()} - {"infer"}),
        *models(),
        *manual(),
        *(name.rpartition("/")[2] for name in (*manual(), *MOVED)),
    ]
    return dict.fromkeys([*named, *pages("anomalies"), *pages("errors")])
