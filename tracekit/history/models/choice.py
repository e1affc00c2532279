"""Chooses a history's model: requested by the user, declared by the run, or inferred from calls."""

import json
import re
from collections.abc import Mapping
from dataclasses import KW_ONLY, field, replace
from enum import StrEnum
from functools import cache, cached_property

from tracekit.base import shell
from tracekit.base.arrays import unique
from tracekit.base.immutable import immutable_value
from tracekit.base.plugins import installed
from tracekit.base.statements import Assumed, Statement, Why
from tracekit.base.usercode import names_file
from tracekit.base.words import listed
from tracekit.errors import TracekitError, nearest
from tracekit.history.canonical import json_text
from tracekit.history.models.assignments import ASSIGNMENTS
from tracekit.history.models.commands import COMMANDS, REDIS_NAMES
from tracekit.history.models.jepsen import JEPSEN
from tracekit.history.models.model import Fits, Model, Specification
from tracekit.history.models.objects import OBJECTS
from tracekit.history.models.transactions import TRANSACTIONS
from tracekit.history.models.user import load, model_of
from tracekit.history.models.values import coded, frozen
from tracekit.history.models.workloads import WORKLOADS
from tracekit.history.operations import Operations, Outcome
from tracekit.trace.provenance.guesses import Guess

MODELS: Mapping[str, Model] = {
    model.name: model
    for model in (*ASSIGNMENTS, *OBJECTS, *COMMANDS, *WORKLOADS, *TRANSACTIONS, *JEPSEN.values())
}
"""Every built-in model by name. Among those that agree on a history, the smallest comes first."""

OPTIONS: Mapping[str, tuple[str, ...]] = {
    "fail": ("ignored", "asserts"),
    "nil": ("initial", "any"),
    "revision": ("hint", "asserts"),
}
"""The options of the models of guarded assignments, with their values. The first value is the
default."""

ASSERTING = {"fail": "asserts", "nil": "any", "revision": "asserts"}
"""The non-default value of each option."""


ACTED_ON = {
    "kv": "a key-value store",
    "register": "one register",
    "cas-register": "one register",
    "rw-register": "registers",
    **{name: f"a {name}" for name in ("counter", "set", "queue", "stack", "bag", "log", "lock")},
}
"""By model, what the calls act on."""


class Chosen(StrEnum):
    """How a model was chosen. The value is the word that results use for it."""

    ASKED = "asked for"
    DECLARED = "declared"
    INFERRED = "inferred"
    WORKLOAD = "workload"
    BY_READER = "inferred from the recording"


@immutable_value
class Choice:
    """A model with its options, and how it was chosen.

    Attributes
    ----------
    fail_asserts, nil_any, revision_asserts: the options of guarded assignments.
    settings: all of the model's own options, such as ``{"order": "max"}``.
    initial: every object's initial value as canonical JSON; ``any`` for whatever fits; None if
        undeclared.
    workload: the Jepsen workload that stands for this model, if any.
    """

    _: KW_ONLY
    model: Model
    fail_asserts: bool = False
    nil_any: bool = False
    origin: Chosen = Chosen.ASKED
    settings: Mapping[str, str] = field(default_factory=dict)
    revision_asserts: bool = False
    initial: str | None = None
    workload: str = ""

    @property
    def text(self) -> Statement:
        """The assumption that results list, such as ``model: kv, fail=asserts (declared)``."""
        name = self.model.name
        model = ", ".join([name, *self._options()])
        plain = f"the model is {model}"
        if self.origin is Chosen.INFERRED:
            if model in ACTED_ON:
                plain = f"the calls act on {ACTED_ON[model]}"
            plain += " (see --model)"
            return Guess(
                Assumed.MODEL,
                f"model: {model}",
                self.origin,
                self.option(),
                plain=plain,
                model=name,
            )

        origin = f"{self.origin} {self.workload}" if self.workload else self.origin
        if self.origin is Chosen.ASKED:
            plain += ", as you asked"
        elif self.origin is not Chosen.DECLARED:
            plain += f" ({origin})"
        is_declared = self.origin is Chosen.DECLARED
        return Statement(
            Assumed.MODEL,
            f"model: {model} ({origin})",
            plain=plain,
            routine=is_declared,
            model=name,
        )

    def _options(self, **changes: str) -> list[str]:
        """The options that differ from their defaults, as ``name=value``."""
        asserted = zip(
            ASSERTING.items(), (self.fail_asserts, self.nil_any, self.revision_asserts), strict=True
        )
        options = dict(option for option, on in asserted if on)
        options |= {
            name: value
            for name, value in self.settings.items()
            if value != self.model.options[name][0]
        }
        options |= {} if self.initial is None else {"initial": self.initial}
        return [f"{name}={value}" for name, value in (options | changes).items()]

    def spelled(self, **changes: str) -> str:
        """The text that `parse_model` reads as this choice, with some options changed."""
        options = ",".join(self._options(**changes))
        return (self.workload or self.model.name) + (f":{options}" if options else "")

    def option(self, **changes: str) -> str:
        """The command-line option that asks for `spelled`."""
        return shell.quoted("--model", self.spelled(**changes))

    @property
    def filled(self) -> bool:
        """Whether an object with a step function has a different initial state than its default."""
        if self.model.make is None or self.specification is None:
            return False
        return (
            self.initial == "any"
            or self.specification.initial != self.model.make(self.settings).initial
        )

    @cached_property
    def specification(self) -> Specification | None:
        """The initial state and step function; None for guarded assignments."""
        if self.model.make is None:
            return None
        made = self.model.make(self.settings)
        if self.initial is None or self.model.begins is None:
            return made
        # The first observation determines the state, so no call is a pure observer.
        if self.initial == "any":
            return replace(made, initial=made.unknown_initial, observers=frozenset())
        return replace(made, initial=self.model.begins(frozen(json.loads(self.initial))))


@cache
def models() -> Mapping[str, Model]:
    """Every model by name: the built-in ones, then those of plugins, which are never inferred."""

    def adopt(name: str, offer: object) -> dict[str, Model]:
        return {name: model_of(offer, name, f"entry point [tracekit.models] {name}")}

    return {**MODELS, **installed("tracekit.models", adopt, MODELS)}


def parse_model(text: str | Model, at: str = "--model", origin: Chosen = Chosen.ASKED) -> Choice:
    """Parses ``kv``, ``NAME:option=value,option=value`` or ``file.py:NAME``.

    Raises
    ------
    TracekitError: TK302 for an unknown model or option, with the nearest names; TK306 if the file
        defines no model.
    """
    if isinstance(text, Model):
        return Choice(model=text, origin=origin)
    if names_file(text):
        if origin is not Chosen.ASKED:
            raise TracekitError(
                "TK302",
                "tracekit does not run code that a trace names",
                at=at,
                found=text,
                help=f"if you trust it: {shell.quoted('--model', text)}",
            )
        return Choice(model=load(text, at), origin=origin)

    name, _, options = text.partition(":")
    name = name.strip()
    if name in JEPSEN:
        base, _, usual_options = JEPSEN[name].means.partition(":")
        all_options = ",".join(filter(None, (usual_options, options)))
        choice = parse_model(f"{base}:{all_options}", at, Chosen.WORKLOAD)
        return replace(choice, workload=name)

    model = MODELS.get(name) or models().get(name)
    if model is None:
        raise TracekitError(
            "TK302",
            f"unknown model {name or '(nothing)'}",
            at=at,
            found=text,
            want=", ".join(models()),
            near=nearest(name, models()),
            help="tracekit list models lists them all; for your own model, use file.py:NAME",
        )

    chosen, initial = _parse_options(model, text, at)
    own = {option: chosen[option] for option in model.options}
    fail, nil, revision = (chosen.get(option) == value for option, value in ASSERTING.items())
    return Choice(
        model=model,
        fail_asserts=fail,
        nil_any=nil,
        origin=origin,
        settings=own,
        revision_asserts=revision,
        initial=initial,
    )


def _parse_options(model: Model, text: str, at: str) -> tuple[dict[str, str], str | None]:
    """Returns the value of every option, and the initial value if the text gives one."""
    name, _, options = text.partition(":")
    known = model.options if model.make or model in TRANSACTIONS else {**OPTIONS, **model.options}
    chosen = {option: values[0] for option, values in known.items()}
    initial = None

    # An initial value may have commas of its own.
    settings = map(str.strip, re.split(r",(?=\s*[a-z]+=)", options))
    for setting in filter(None, settings):
        option, _, value = map(str.strip, setting.partition("="))
        if option == "initial" and value and model.begins is not None:
            initial = _initial(model, value, at)
        elif option in known and _allowed(value, known[option]):
            chosen[option] = value
        else:
            relevant = {option: known[option]} if option in known else known
            summary = f"the model {name.strip()} has no option {setting}"
            expected = _list_options(model, relevant)
            raise TracekitError("TK302", summary, at=at, found=text, want=expected)
    return chosen, initial


def _list_options(model: Model, options: Mapping[str, tuple[str, ...]]) -> str:
    settings = [
        f"{option}={_spelled(value, values)}"
        for option, values in options.items()
        for value in values
    ]
    if settings:
        return " or ".join(settings)
    return "initial=VALUE" if model.begins else "no options, since this model has none"


def _initial(model: Model, value: str, at: str) -> str:
    """Converts ``0``, ``[1,2]``, ``free``, ``nil`` or ``any`` to the form of `Choice.initial`."""
    if value == "any":
        return value
    try:
        text = json_text(json.loads("null" if value == "nil" else value))
    except ValueError:
        text = json_text(value)
    try:
        assert model.begins is not None, "asked only where there is one"
        model.begins(frozen(json.loads(text)))
    except TypeError, ValueError, AttributeError:
        raise TracekitError(
            "TK302",
            f"a {model.name} cannot start with {value}",
            at=at,
            found=f"initial={value}",
            want=model.values,
        ) from None
    return text


def _allowed(value: str, values: tuple[str, ...]) -> bool:
    if values == ("1",):
        return value.isascii() and value.isdecimal() and 0 < int(value[:19]) <= 10**6
    return value in values


def _spelled(value: str, values: tuple[str, ...]) -> str:
    return "N" if values == ("1",) else value


def choose(
    operations: Operations, asked: str | Model | None, declared: str | None
) -> Choice | None:
    """The requested model, else the declared one, else the inferred one.

    The result is None if no single model fits.

    A model is inferred if it alone covers the recorded calls. Among register, cas-register and kv,
    the smallest is used. They agree on every history that several of them cover, except that kv
    lets an absent key read as "".

    Raises
    ------
    TracekitError: TK302 for an unknown model; TK306 if the file defines none.
    """
    if asked is not None:
        return parse_model(asked)
    if declared is not None:
        return parse_model(declared, at="tracekit.run: model", origin=Chosen.DECLARED)
    fitting = fitting_models(operations)
    return parse_model(fitting[0], origin=Chosen.INFERRED) if len(fitting) == 1 else None


def fitting_models(operations: Operations) -> list[str]:
    """The models that fit a history's calls. Of those that agree, only the smallest is listed.

    The model redis has the calls of several others, so it is listed only if none of them fits, and
    if some call has a name that Redis uses.
    """
    recorded = operations.functions
    keyed = operations.key is not None and bool(operations.key.filled.any())
    fitting = [
        m
        for m in MODELS.values()
        if m.inferred and recorded and m.knows(recorded) and (m.keyed or not keyed)
    ]
    if not fitting and recorded & REDIS_NAMES and MODELS["redis"].knows(recorded):
        return ["redis"]

    fitting = [m for m in fitting if m.name not in {stronger.weaker for stronger in fitting}]
    fitting = [m for m in fitting if len(fitting) == 1 or _answers(operations, m)]
    if MODELS["set"] in fitting and MODELS["counter"] in fitting and _has_read_result(operations):
        fitting.remove(MODELS["counter"])  # Every read returned nil, so nothing speaks for numbers.

    # One model of plain values is enough, and it covers a history that has only reads.
    cells = [m.name for m in fitting if m.make is None][:1]
    if cells and recorded <= {"read", "get"}:
        return cells
    return cells + [m.name for m in fitting if m.make is not None]


def _has_read_result(operations: Operations) -> bool:
    f = operations.f
    assert f is not None, "calls were recorded"
    reads = f.among(["read", "get"])
    return bool((reads & (operations.outcome == Outcome.OK)).any())


def has_known_call(operations: Operations) -> bool:
    """Whether a built-in model supports at least one of a history's calls."""
    return not operations.functions.isdisjoint(_known_functions())


def unknown_functions(operations: Operations) -> frozenset[str]:
    """The names of a history's calls that no built-in model supports."""
    return operations.functions - _known_functions()


@cache
def _known_functions() -> frozenset[str]:
    return frozenset(name for model in MODELS.values() for name in model.functions or ())


def why_none(operations: Operations, draft: str = "") -> tuple[Statement, str]:
    """Why no single model fits the recorded calls, and what to do about it.

    draft: what advice calls the drafted mapping that named the calls, if one did.
    """
    recorded = operations.functions
    several = fitting_models(operations)
    if several:
        why = f"the operations fit several models: {listed(several)}"
        return Statement(Why.AMBIGUOUS, why), f"--model {several[0]}, or another of them"

    known = _known_functions()
    strange = sorted(recorded - known) or sorted(recorded)
    why = (
        "no model supports "
        f"{'' if recorded - known else 'all of '}{listed([f'`{name}`' for name in strange[:4]])}"
    )
    step = "--model file.py:NAME, a model of your own (tracekit explain models)"
    if draft and recorded - known:
        example = f'{json.dumps(strange[0])} = "read" or "write"'
        step = (
            f"in {draft}, map each call under the `values` of `f` ({example}), "
            "and delete any `unsure.f` line"
        )
    return Statement(Why.UNSUPPORTED, why), step


def _answers(operations: Operations, model: Model) -> bool:
    """Whether all results have the type that the model returns.

    For example, appending needs strings.
    """
    f = operations.f
    assert f is not None and f.texts is not None, "calls were recorded"
    answers: Mapping[str, Fits] = {}
    if model.make is not None:
        defaults = {option: allowed[0] for option, allowed in model.options.items()}
        answers = model.make(defaults).answers
    elif "append" in f.texts.to_pylist():
        answers = {"read": lambda value: value is None or isinstance(value, str)}
    if not answers:
        return True

    _, returned, values = coded(operations)
    answered = (operations.outcome == Outcome.OK) & f.filled
    for code, text in enumerate(f.texts.to_pylist()):
        fits = answers.get(model.canonical(text) or "")
        results = unique(returned[answered & (f.array == code)]) if fits else ()
        if fits and not all(fits(values.value(int(answer))) for answer in results):
            return False
    return True
