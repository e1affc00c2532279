"""`tracekit.shrink`: the command of that name, for Python."""

from typing import Unpack

from tracekit import api
from tracekit.execution import Execution
from tracekit.explain.shrinking import Excerpt, excerpt_of
from tracekit.inputs.whole.python_values import Source


def shrink(
    source: Source | Execution, *, anonymize: bool = False, **settings: Unpack[api.Settings]
) -> Excerpt:
    """Finds a minimal excerpt of a run that still shows its first violation.

    Parameters
    ----------
    source, settings: as for `tracekit.analyze`. `checks` chooses the violation, and `budget` also
        bounds the shrinking.
    anonymize: replace names, keys and values, and drop everything else that could identify the
        system.

    Returns
    -------
    An excerpt with its `trace` and `violation`, and a method ``write(path)``. `minimal` is false if
        shrinking stopped early, and `proves` is false if only the original run proves the
        violation.

    Raises
    ------
    TracekitError: as `tracekit.analyze`; TK350 if no required check is violated; TK351 if no
        excerpt keeps it.
    """
    execution = api.execution_of(source, settings)
    return excerpt_of(execution, api.settings_of(settings), anonymize, settings.get("progress"))
