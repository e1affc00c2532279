"""What programs print in place of a name or a value if there is none, as in ``votedFor=-1``."""

import re
from collections.abc import Collection

NIL_WORDS = frozenset(
    {"", "-", "nil", "null", "nullptr", "none", "nobody", "nothing", "undefined", "unknown", "n/a"}
)
UNSIGNED_MINUS_ONE = (str(2**32 - 1), str(2**64 - 1))

NIL = r"nil|null|none|undefined"
PRINTED_NIL = r"^[<(]?(?:nil|null|NULL|None|undefined)[>)]?$"
"""Matches how programming languages print that there is no value. A word such as ``none`` may be a
value."""
FILLER = r"(?i)^[\pP\pS]*(?:0+(?:\.0+)?|-1|nil|null|none|undefined|n/a)?[\pP\pS]*$"
"""Matches what programs print in place of the value of a missing key."""
NO_ID = r"(?i)^(?:[\pP\pS]*|null|none|nil|undefined|unknown|n/a)$"
EMPTY_SLOT = r"""(?:=|[-=]>|:|returned|got)\s*$|=[\s,;]|""|''|\[\]|(?:found|exists|hit)\W+false"""
"""Finds the sign that a read has returned nothing, such as ``value=`` or ``found=false``."""
EMPTY_CHANNEL = re.compile(r"(?i)\W*(?:empty|none|nothing|nil|null|set)?\W*")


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
