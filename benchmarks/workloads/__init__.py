"""Histories of concurrent clients.

Each comes from a simulated store, so its verdict is known. Seeds are fixed.

A history has a method for each format in which it can be written:

    parquet, jsonl, csv   tracekit's own formats
    edn                   Jepsen's history.edn
    pairs, sentences      a service's text log, with a mapping beside it
    nested                the same in JSON Lines
    porcupine             lines of client,function,key,argument,result,start,end
    fastlin               fastlin's text
    plume                 the text of Plume, PolySI and AWDIT; a plain call is a transaction of one step
    bincode               dbcop's binary format, which VeriStrong reads
"""

from collections.abc import Callable
from functools import partial

from benchmarks.workloads.calls import Calls
from benchmarks.workloads.objects import (
    appended_texts,
    causal_store,
    collection,
    compare_and_set,
    registers,
)
from benchmarks.workloads.transactions import (
    ListAppends,
    Sessions,
    list_appends,
    register_transactions,
)

MILLION = 1_000_000

WORKLOADS: dict[str, tuple[Callable[[int], Calls | Sessions | ListAppends], int]] = {
    "register-1": (partial(registers, keys=1), MILLION),
    "register-1000": (partial(registers, keys=1000), MILLION),
    "register-1000-broken": (partial(registers, keys=1000, stale=True), MILLION),
    "kv-100k": (partial(appended_texts, clients=15, keys=15), 100_000),
    "kv-1M": (partial(appended_texts, clients=15, keys=15), MILLION),
    "kv-50": (partial(appended_texts, clients=50, keys=10), 2000),
    "kv-50-broken": (partial(appended_texts, clients=50, keys=10, stale_share=0.2), 2000),
    "cas-100k": (compare_and_set, 100_000),
    "cas-1M": (partial(compare_and_set, keys=1000), MILLION),
    "queue": (partial(collection, "queue"), MILLION),
    "stack": (partial(collection, "stack"), MILLION),
    "atomic-1000": (partial(registers, keys=1000, clients=1000), MILLION),
    "causal-100": (partial(causal_store, sessions=100), MILLION),
    "causal-1000": (partial(causal_store, sessions=1000), MILLION),
    "causal-1000-broken": (partial(causal_store, sessions=1000, broken=True), MILLION),
    "transactions-20": (partial(register_transactions, snapshots=False), MILLION // 8),
    "transactions-1000": (
        partial(register_transactions, snapshots=False, sessions=1000),
        MILLION // 8,
    ),
    "serializable-1M": (partial(register_transactions, snapshots=False), MILLION),
    "serializable-hot-keys": (
        partial(register_transactions, snapshots=False, sessions=50, keys=100),
        20_000,
    ),
    "snapshot-10k": (partial(register_transactions, snapshots=True), 10_000),
    "lists-100k": (list_appends, 100_000),
}
"""For each workload, the function that simulates it and the usual size. Those named ``-broken``
have a violation."""
