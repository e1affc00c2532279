"""A price service with a caching bug: ``python prices.py [SEED]`` writes prices.parquet.

Two instances share a database, and each has a cache. The clock is simulated, so a seed always gives
the same table. The guide "My program writes a table" finds and repairs the bug.
"""

import random
import sys
from datetime import UTC, datetime, timedelta

import pandas as pd

INSTANCES = ("api-1", "api-2")
CLIENTS = ("web", "app", "kiosk")
PRODUCTS = ("tea", "rice", "salt")


class Service:
    def __init__(self) -> None:
        self.database: dict[str, int] = {}
        self.caches: dict[str, dict[str, int]] = {instance: {} for instance in INSTANCES}

    def quote(self, instance: str, product: str) -> int:
        cache = self.caches[instance]
        if product not in cache:
            cache[product] = self.database[product]
        return cache[product]

    def reprice(self, instance: str, product: str, cents: int) -> None:
        self.database[product] = cents
        outdated = [self.caches[instance]]
        for cache in outdated:
            cache.pop(product, None)


def main(seed: str = "1") -> None:
    chance = random.Random(int(seed))
    service = Service()
    now = datetime(2026, 3, 4, 10, tzinfo=UTC)
    rows = []
    for request in range(60):
        instance = chance.choice(INSTANCES)
        product = chance.choice(PRODUCTS)
        if product not in service.database or chance.random() < 0.2:
            what = "repriced"
            cents = 100 + request
            service.reprice(instance, product, cents)
        else:
            what = "quoted"
            cents = service.quote(instance, product)
        now += timedelta(milliseconds=chance.randint(100, 900))
        row = {
            "at": now,
            "what": what,
            "who": chance.choice(CLIENTS),
            "via": instance,
            "item": {"sku": product, "cents": cents},
            "ms": chance.randint(2, 9),
        }
        rows.append(row)
    pd.DataFrame(rows).to_parquet("prices.parquet")


if __name__ == "__main__":
    main(*sys.argv[1:])
