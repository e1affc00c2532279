"""Explains why a response is allowed.

It turns the certificate of a model that holds into sentences about one operation.

`choosing` picks the model. `linearizable` words a linearization that `orders` has derived and
replayed. `sessions` words the certificates of the weaker consistency models, and `transactions`
those of the isolation levels.
"""

from tracekit.explain.why.choosing import explain
from tracekit.explain.why.explanation import Explanation

__all__ = ["Explanation", "explain"]
