"""Transactions over numbered rows, in the shapes that tell isolation levels apart."""

import json
from random import Random
from typing import Any

from reference_impls.workloads.kv import Mix, Quota

# Clients compete for `ROWS` rows. Each moves on to new rows after `TURNS` transactions, which
# phantoms need.
ROWS = 5
TURNS = 4


def _transaction(quota: Quota, random: Random) -> tuple[str, str, str | None]:
    low = quota.number // TURNS * ROWS
    x, y, z = random.sample(range(low, low + ROWS), 3)
    new = int(quota.new)
    scan = ["scan", [low, low + ROWS - 1], None]
    shapes: list[list[Any]] = [
        [["r", x, None], ["w", x, new]],
        [["r", x, None], ["r", y, None], ["r", z, None], ["w", x, new]],
        [["r", x, None], ["r", y, None], ["r", z, None]],
        [["w", x, new], ["w", y, new], ["w", z, new]],
        [scan, ["w", x, new], ["r", x, None]],
    ]
    return "txn", "", json.dumps(random.choice(shapes))


TRANSACTIONS = Mix(_transaction)
