"""Lines of logs for the tests of following."""

import json

END = b'{"tracekit.complete":true}\n'
TEXT = """[text]
pattern = '^(?<time>\\d+) (?<client>c\\d) (?<kind>invoke|ok) (?<f>\\w+)(?: (?<value>\\d+))?$'
[event]
process = "client"
kind = "kind"
f = "f"
value = "value"
time_ns = { column = "time", unit = "ms" }
"""
TABLE = """[csv]
[operation]
process = "client"
f = "f"
argument = "value"
answer = "value"
start = { column = "start", unit = "ms" }
end = { column = "end", unit = "ms" }
"""


def line(process, kind="internal", time=None, **fields):
    fields = {"process": process, "kind": kind, "time_ns": time, **fields}
    return (
        json.dumps({name: value for name, value in fields.items() if value is not None}).encode()
        + b"\n"
    )


def header(**run):
    return json.dumps({"tracekit.version": 1, "tracekit.run": run}).encode() + b"\n"


def call(client, f, value, start, end=None):
    """The two lines of an operation on a register."""
    given = None if f == "read" else value
    return line(client, "invoke", start, f=f, value=given) + line(
        client, "ok", end or start + 5, f=f, value=value
    )


def rounds(first, last, stale=()):
    """In round k, from time 100 k on, c1 writes k and c2 reads it.

    In the stale rounds, c2 reads the value before.
    """
    return b"".join(
        call("c1", "write", k, 100 * k) + call("c2", "read", k - (k in stale), 100 * k + 50)
        for k in range(first, last)
    )


def only(process, lines):
    return b"".join(
        text
        for text in lines.splitlines(keepends=True)
        if json.loads(text).get("process") == process
    )


def as_text(lines):
    """The lines as `TEXT` reads them."""
    events = map(json.loads, lines.splitlines())
    texts = (
        f"{e['time_ns']} {e['process']} {e['kind']} {e['f']} {e.get('value', '')}".strip()
        for e in events
    )
    return "".join(f"{text}\n" for text in texts).encode()


def append(path, data):
    with path.open("ab") as file:
        file.write(data)
