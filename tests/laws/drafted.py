"""Logs that only a draft can read: small ones to combine, and the correct and faulty logs of each
family.
"""

from pathlib import Path

import tracekit
from tests.inputs.read.drafts.planted import logs
from tests.support.damages import text_of

PLANTED = {log.name: log for log in logs(0)}
PROSE = [name for name in PLANTED if name.endswith(("python", "time-of-day"))]
STYLES = {
    "pairs": "{at} INFO [{who}] op={op} key=cart value={value} status=ok took=3ms request_id={id}",
    "prose": "{at} INFO [{who}] {op} cart {arrow}{value} (3ms)",
    "json": '{{"ts":"{at}","service":"{who}","op":"{op}","key":"cart","value":{value},"took_ms":3,'
    '"request_id":"{id}"}}',
}
ECHOES = {
    "pairs": "{at} INFO [n1] handling op={op} key=cart value={value} request_id={id}",
    "json": (
        '{{"ts":"{at}","service":"n1","op":"{op}","key":"cart","value":{value},"request_id":"{id}"}}'
    ),
}


def at(seconds):
    return f"2026-03-01 10:00:{seconds:06.3f}"


def calls(style, *, stale=False, early=0.0):
    steps = [("c1", "put", 1), ("c2", "get", 1), ("c1", "put", 2), ("c2", "get", 1 if stale else 2)]
    return [
        style.format(
            at=at(1 + k * 0.3 - early),
            who=who,
            op=op,
            value=value,
            id=f"r{k}a",
            arrow="-> " * (op == "get"),
        )
        for k, (who, op, value) in enumerate(steps)
    ]


def election(*, two_leaders=False):
    return [
        f"{at(0.1)} INFO [n1] became candidate for term 1",
        f"{at(0.2)} INFO [n2] voted for n1 in term 1",
        f"{at(0.3)} INFO [n1] became leader for term 1",
        f"{at(0.4)} INFO [n2] became leader for term {1 if two_leaders else 2}",
    ]


def planted(name, *, faulty=False):
    return text_of(PLANTED[name].faulty if faulty else PLANTED[name].correct).splitlines()


def like(line, message):
    """A line with the time and the writer of another."""
    return f"{line.partition('] ')[0]}] {message}"


def analyze(folder, files, **keywords):
    paths = [Path(folder, name) for name in files]
    for path, lines in zip(paths, files.values(), strict=True):
        path.write_text("\n".join(lines) + "\n")
    return tracekit.analyze(paths, **keywords)
