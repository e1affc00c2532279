"""The user's own models, given as ``--model file.py:NAME``.

Each is a class or an object with an initial state and a step function.
"""

from collections.abc import Hashable
from pathlib import Path
from typing import Any

from tracekit.base.plugins import describe_failure
from tracekit.base.usercode import LoadError, load_file, split_name
from tracekit.errors import TracekitError, nearest
from tracekit.history.models.model import Model, Specification
from tracekit.history.models.values import compared_by_identity, shown


def load(text: str, at: str) -> Model:
    """The model of ``file.py:NAME``. The file is run, as Python runs any program.

    NAME is a class (called without arguments) or an object with

    init       the initial state, or a function that returns it
    step       ``step(state, f, argument, answer)``
    partition  optional; False: one object, whatever `key` says. Else one object a key
    observers  optional: names of the calls that never change the state
    valued     optional; False: calls have no values, so that a history without the column `value` lacks nothing
    describe   optional: ``describe(state)``, a few words for the witness

    Raises
    ------
    TracekitError: TK306: no such file, no such name, the file cannot be run, or the model has no
        init or step.
    """
    return model_of(_find_in_file(text, at), text, at)


def model_of(found: Any, text: str, at: str) -> Model:
    """The model of a class or an object as `load` describes it; text: what it is called.

    Raises TK306 as well.
    """
    name = text.rpartition(":")[2]
    try:
        model = found() if isinstance(found, type) else found
        init = getattr(model, "init", None)
        initial = init() if callable(init) else init
    except (Exception, SystemExit) as error:  # whatever a user's code raises is the user's to read
        raise _broken(
            text, at, f"{name} cannot be instantiated: {type(error).__name__}: {error}"
        ) from error

    step = getattr(model, "step", None)
    if not hasattr(model, "init") or not callable(step):
        raise _broken(
            text, at, f"{name} has no {'step function' if hasattr(model, 'init') else 'init'}"
        )
    if not isinstance(initial, Hashable) or not _hashable(initial):
        raise _broken(
            text,
            at,
            f"the initial state is a {type(initial).__name__}, which is not hashable; "
            "use tuples and frozensets",
        )
    if compared_by_identity(initial):
        what = (
            f"the initial state is a {type(initial).__name__}, which is compared by identity; "
            "define __eq__ and __hash__"
        )
        raise _broken(text, at, what)

    specification = Specification(
        initial,
        step,
        observers=frozenset(getattr(model, "observers", ())),
        describe=getattr(model, "describe", shown),
        is_user_defined=True,
    )
    return Model(
        name=text,
        summary=(type(model).__doc__ or "").partition("\n")[0],
        functions=None,
        keyed=bool(getattr(model, "partition", True)),
        make=lambda options: specification,
        valued=bool(getattr(model, "valued", True)),
    )


def _find_in_file(text: str, at: str) -> Any:
    file, name = split_name(text)
    try:
        defined = load_file(file)
    except OSError as error:
        summary = "the model's file " + (
            "does not exist" if isinstance(error, FileNotFoundError) else "cannot be read"
        )
        raise TracekitError("TK306", summary, at=at, found=file, want="file.py:NAME") from None
    except LoadError as failure:
        problem, _, place = describe_failure(failure.error).partition("\n")
        raise _broken(place or text, at, f"the file cannot be run: {problem}") from failure.error
    if name not in defined:
        models = [
            n for n, value in defined.items() if hasattr(value, "step") and not n.startswith("_")
        ]
        raise TracekitError(
            "TK306",
            f"{Path(file).name} has no model named {name}"
            if name
            else "the name of the model is missing",
            at=at,
            found=text,
            want=", ".join(f"{file}:{n}" for n in models) or "an object with init and step",
            near=[f"{file}:{n}" for n in nearest(name, models)],
        )
    return defined[name]


def _hashable(state: Any) -> bool:
    try:
        hash(state)
    except Exception:
        return False
    return True


def _broken(text: str, at: str, summary: str) -> TracekitError:
    return TracekitError(
        "TK306", summary, at=at, found=text, help="tracekit explain models shows an example"
    )
