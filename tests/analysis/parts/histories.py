"""Random histories of a key-value store, with everything that makes cutting them hard."""

import json
import random

import pyarrow as pa

from tracekit.trace.parquet import from_table


def history(seed, operations=120, **fixed):
    """A linearizable history, unless `wrong` responses are planted.

    What is not fixed is drawn from the seed.
    """
    draw = random.Random(seed)
    how = {
        "clients": draw.choice([2, 3, 5]), "keys": draw.choice([1, 3, 8]), "values": draw.choice([None, None, 4]),
        "cas": draw.choice([0, 0, 0.3]), "unknown": draw.choice([0, 0, 0.03]), "wrong": draw.choice([0, 0, 1]),
        "initial": draw.choice([None] * 7 + [0]), "numbered": draw.random() < 0.3, "terse": draw.random() < 0.3,
        "silent": draw.choice([0, 0, 0.01]), "skew": draw.choice([0, 0, 0, 3]),
        "fail": draw.choice(["", ":fail=asserts"]),
    } | fixed  # fmt: skip
    store = dict.fromkeys(range(how["keys"]), how["initial"])
    rows = []
    calls = {}
    late = []
    names = [f"c{k}" for k in range(how["clients"])]
    written = []
    begun = 0

    def emit(client, kind, call, value):
        key = call["key"] if how["keys"] > 1 and (kind == "invoke" or not how["terse"]) else None
        time = 10 * len(rows) + (draw.randint(0, 10 * how["skew"]) if how["skew"] else 0)
        time = max(
            [time, *(row["time_ns"] + 1 for row in rows[-8:] if row["process"] == names[client])]
        )
        rows.append({
            "process": names[client], "kind": kind, "f": call["f"], "key": key, "time_ns": time,
            "value": None if value is None else json.dumps(value, separators=(",", ":")),
            "op": call["op"] if how["numbered"] else None,
        })  # fmt: skip

    def apply(call):
        key = call["key"]
        value = call["value"]
        call["kind"], call["result"] = "ok", store[key] if call["f"] == "read" else value
        if call["f"] == "write" or (call["f"] == "cas" and store[key] == value[0]):
            store[key] = value if call["f"] == "write" else value[1]
        elif call["f"] == "cas":
            call["kind"] = "fail"

    while begun < operations or calls:
        client = draw.randrange(len(names))
        if late and draw.random() < 0.1:
            apply(late.pop(0))
        call = calls.get(client)
        if call is None and begun < operations:
            begun += 1
            key = draw.randrange(how["keys"])
            new = draw.randint(1, how["values"]) if how["values"] else begun
            f = "cas" if draw.random() < how["cas"] else draw.choice(["read", "write"])
            value = {
                "read": None,
                "write": new,
                "cas": [draw.choice([store[key], *written[-3:]]), new],
            }[f]
            calls[client] = {"f": f, "key": key, "value": value, "op": begun}
            written += [new] if f != "read" else []
            emit(client, "invoke", calls[client], value)
        elif call and draw.random() < how["unknown"] + how["silent"]:
            late += [call] if "kind" not in call and draw.random() < 0.6 else []
            if draw.random() * (how["unknown"] + how["silent"]) < how["unknown"]:
                emit(client, "info", call, call["value"])
            names[client] = f"c{client}-{begun}-{len(rows)}"
            del calls[client]
        elif call and "kind" not in call:
            apply(call)
        elif call:
            emit(client, call["kind"], calls.pop(client), call["result"])
    answers = [row for row in rows if row["kind"] == "ok"]
    for row in draw.sample(answers, how["wrong"]):
        if how.get("stale"):  # the value of a key's first write, long after it
            first = next(
                other for other in answers if other["f"] == "write" and other["key"] == row["key"]
            )
            row["value"] = (
                first["value"]
                if row["f"] == "read" and row["time_ns"] > first["time_ns"]
                else row["value"]
            )
        elif row["f"] == "read":
            row["value"] = draw.choice([None, *map(str, written)])
        else:
            row["kind"] = "fail"
    run = {"model": f"kv{how['fail']}"} | (
        {"bounds": {"skew_ns": 10 * how["skew"]}} if how["skew"] else {}
    )
    return trace_of(rows, run)


def trace_of(rows, run=None):
    table = pa.Table.from_pylist(rows)
    table = table.drop_columns(
        [name for name in table.column_names if table[name].null_count == len(table)]
    )
    return from_table(table.replace_schema_metadata({"tracekit.run": json.dumps(run or {})}))


def calls(text, run=None):
    """Builds a history from lines such as ``c1 invoke write x 7``, in the order of time."""
    fields = ("process", "kind", "f", "key", "value")
    lines = [line.split() for line in text.replace(";", "\n").splitlines() if line.strip()]
    return trace_of(
        [
            dict.fromkeys(fields) | dict(zip(fields, line, strict=False)) | {"time_ns": k}
            for k, line in enumerate(lines)
        ],
        run,
    )
