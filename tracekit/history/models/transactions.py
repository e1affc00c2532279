"""Models of transactional stores.

The isolation checks judge them, so they only carry options about the store.
"""

from tracekit.history.models.model import Model

OPTIONS = {
    "keys": ("any", "sequential", "linearizable"),
    "levels": ("biswas-enea", "elle", "elle-session"),
}
"""What the user may assume about the order within one key, and who defines read committed and read
atomic."""

TRANSACTIONS = (
    Model(
        "list-append",
        "transactions over lists: append, r (tracekit explain isolation)",
        {},
        keyed=True,
        options=OPTIONS,
        inferred=False,
        values='txn: the steps, as [["append","x",3],["r","x",[1,2,3]]]',
    ),
    Model(
        "rw-register",
        "transactions over registers, sets and counters: r, w, scan (tracekit explain isolation)",
        {},
        keyed=True,
        options=OPTIONS,
        begins=lambda value: value,
        inferred=False,
        empty="nil",
        values=(
            'txn: the steps, as [["r","x",1],["w","x",2]]; '
            "a plain read or write is a transaction of one step"
        ),
    ),
)
