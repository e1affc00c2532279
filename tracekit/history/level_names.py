"""The names that papers, SQL, Jepsen and Elle give to consistency models and isolation levels."""

import re

USUAL_NAMES = {
    "linearizable": "atomic strong lin",
    "sequential": "sequentially-consistent",
    "causal": "causal-cerone transactional-causal tcc",
    "causal-convergence": "causal+ causal-plus ccv",
    "pram": "fifo",
    "eventual": "eventually-consistent convergence",
    "strong-eventual": "sec",
    "read-your-writes": "read-my-writes ryw",
    "read-uncommitted": "pl-1",
    "read-committed": "pl-2 rc strong-session-read-committed",
    "repeatable-read": "pl-2.99 repeatable-reads rr",
    "snapshot": "si pl-si",
    "serializable": "pl-3 ser conflict-serializable one-copy-serializable 1sr",
    "strict-serializable": (
        "pl-ss sser strong-serializable strictly-serializable strict-1sr external"
    ),
}
"""By our name, the others. Endings such as ``-isolation`` need not be listed."""


def own_name(name: str) -> str:
    """Returns our name for a model or level, if it has another.

    Examples of other names are ``snapshot-isolation`` and ``READ COMMITTED``.
    """
    plain = re.sub(r"[\s_]+", "-", name.strip().lstrip(":").lower())
    plain = re.sub(
        r"i[sz]ab(?:le|ility)", "izable", re.sub(r"-(?:isolation|consistency)$", "", plain)
    )
    return next((own for own, others in USUAL_NAMES.items() if plain in others.split()), plain)
