"""`tracekit.show`: the report in a notebook."""

from typing import Unpack

from tracekit.api import Settings, result_of
from tracekit.api.result import Result
from tracekit.inputs.whole.python_values import Source
from tracekit.report.notebook import Page


def show(source: Result | Source, **settings: Unpack[Settings]) -> Page:
    """Displays the HTML report in a notebook, if it is a cell's last line.

    Takes a result or `analyze`'s arguments.
    """
    result = result_of(source, settings)
    return Page(result, result.require_execution())
