"""Writes the logs of one stale read in the ways that people's programs do. Times are in ms.

worker-1 writes 7 and then 8 to cart:1, and reads 7 from replica-2 between 300 and 302. A story says
what the replica did with the second write.
"""

import json
from datetime import datetime, timedelta

START = datetime(2026, 3, 1, 10, 0, 0)
KEY = "cart:1"


def call(at, method, value, request, **more):
    return (
        at,
        "api",
        "worker-1",
        method,
        {"key": KEY, "value": value, **more, "status": 200, "took": "2ms", "req": request},
    )


def send(at, value, to, message):
    return (
        at,
        "primary",
        "primary",
        "replicate",
        {"key": KEY, "value": value, "to": to, "msg": message, "req": f"r{value}"},
    )


def at_replica(at, verb, value, message, replica="replica-2"):
    return (
        at,
        replica,
        replica,
        verb,
        {"key": KEY, "value": value, "msg": message, "req": f"r{value}"},
    )


COMMON = [
    call(102, "PUT", 7, "r7"), send(101, 7, "replica-1", 1), send(101, 7, "replica-2", 2),
    at_replica(104, "applied", 7, 1, "replica-1"),
    call(152, "GET", 7, "r1", node="replica-1"),
    call(202, "PUT", 8, "r8"), send(201, 8, "replica-1", 3), send(201, 8, "replica-2", 4),
    at_replica(204, "applied", 8, 3, "replica-1"),
    call(302, "GET", 7, "r2", node="replica-2"),
    call(402, "GET", 8, "r3", node="replica-1"),
    (52, "api", "worker-2", "GET", {**call(0, "", None, "r4", node="replica-1")[-1], "key": "cart:10"}),
]  # fmt: skip
FIRST = at_replica(105, "applied", 7, 2)
SERVED = 301, "replica-2", "replica-2", "served", {"key": KEY, "value": 7, "req": "r2"}
STORIES = {
    "late-write": [FIRST, at_replica(316, "applied", 8, 4)],
    "applied-late": [FIRST, at_replica(206, "received", 8, 4), at_replica(316, "applied", 8, 4)],
    "not-applied": [FIRST, at_replica(206, "received", 8, 4)],
    "missing-write": [FIRST],
    "had-write": [FIRST, at_replica(206, "applied", 8, 4)],
    "overwritten": [at_replica(206, "applied", 8, 4), at_replica(210, "applied", 7, 2)],
}


def _pairs(fields):
    return " ".join(f"{name}={value}" for name, value in fields.items())


def _stamp(time):
    return time.isoformat(" ", "milliseconds")


def _sentence(verb, fields):
    what = f"{fields['key']} = {fields['value']}"
    return (
        f"Sending {what} to {fields['to']}"
        if verb == "replicate"
        else f"{verb.capitalize()} {what}"
    )


def _structured(time, who, verb, fields):
    return {
        "time": f"{time.isoformat()}Z",
        "client" if who.startswith("worker") else "host": who,
        "op": verb,
        **fields,
    }


STYLES = {
    "logging": lambda time, who, verb, fields: (
        f"{_stamp(time).replace('.', ',')} INFO [{who}] {verb} {_pairs(fields)}"
    ),
    "dashes": lambda time, who, verb, fields: (
        f"{_stamp(time)} - {who} - INFO - {verb} {_pairs(fields)}"
    ),
    "logfmt": lambda *line: _pairs(_structured(*line)),
    "json": lambda *line: json.dumps(_structured(*line)),
    "time of day": lambda time, who, verb, fields: (
        f"{_stamp(time)[11:]} [{who}] {verb} {_pairs(fields)}"
    ),
    "prose": lambda time, who, verb, fields: (
        f"{_stamp(time)} INFO {who}: {_sentence(verb, fields)}"
    ),
}


def write(
    folder, story, style="logging", *, client_style=None, merged=False, without=("req",), ahead_ms=0
):
    """Returns the files. without: fields to leave out, as `name` or `file.name`. ahead_ms:
    replica-2's clock.
    """
    files = {}
    for at, file, who, verb, fields in sorted([*COMMON, *story], key=lambda line: line[0]):
        fields = {
            name: value
            for name, value in fields.items()
            if not {name, f"{file}.{name}"} & set(without)
        }
        time = START + timedelta(milliseconds=at + (ahead_ms if who == "replica-2" else 0))
        line = STYLES[client_style or style if file == "api" else style](time, who, verb, fields)
        files.setdefault(folder / ("all.log" if merged else f"{file}.log"), []).append(line)
    for path, lines in files.items():
        path.write_text("\n".join(lines) + "\n")
    return sorted(files)
