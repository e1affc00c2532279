"""`tracekit shrink`: the smallest excerpt of a run that still shows the same violation.

    excerpt.py     chooses the violation, and builds and writes its excerpt
    target.py      whether some events still show that violation
    guesses.py     small sets of events that are likely to
    search.py      removes events for as long as they do
    anonymous.py   replaces names, keys and values
    aliases.py     the replacement of each string and number

`tracekit.trace.origins.excerpt` defines the mark that an excerpt carries.
`tracekit.analysis.verdicts.weighing` keeps it from passing.
"""

from tracekit.explain.shrinking.excerpt import Excerpt, excerpt_of

__all__ = ["Excerpt", "excerpt_of"]
