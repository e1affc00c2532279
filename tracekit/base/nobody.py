"""What programs print in place of a process's name if there is none, as in ``votedFor=-1``."""

from __future__ import annotations

import re
from collections.abc import Collection

NIL_WORDS = frozenset(
    {"", "-", "nil", "null", "nullptr", "none", "nobody", "nothing", "undefined", "unknown", "n/a"}
)
UNSIGNED_MINUS_ONE = (str(2**32 - 1), str(2**64 - 1))


def find_nobodies(names: Collection[str], processes: Collection[str]) -> set[str]:
    """Returns which names in a column mean nobody. The name of a process never does."""
    # Next to S0 or S2, S-1 is a negative number. Next to node-2, node-1 is a name.
    prefixes = {name.rstrip("0123456789") for name in names if name[-1:].isdecimal()}

    def means_nobody(name: str) -> bool:
        word = name.strip(" <>()[]\"':").lower()
        if word in NIL_WORDS or word in UNSIGNED_MINUS_ONE or re.fullmatch(r"-\d+(\.0)?", word):
            return True
        return name.endswith("-1") and name.removesuffix("-1") in prefixes

    return set(filter(means_nobody, set(names).difference(processes)))
