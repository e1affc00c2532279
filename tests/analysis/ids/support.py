"""Runs ``--per`` and ``--rule`` on small logs.

In a log's text, " / " separates lines, and a number at the start of a line is its time in ms.
"""

import re
from datetime import datetime, timedelta

import tracekit
from tests.inputs.read.descriptions.support import write

PER = "queued {id}"


def stamp(ms):
    time = datetime(2026, 3, 4, 9) + timedelta(milliseconds=int(ms))
    return time.isoformat(" ", "milliseconds")


def write_timed(logs):
    files = logs if isinstance(logs, dict) else {"run.log": logs}
    return write(
        {
            name: re.sub(r"(?:^|(?<= / ))\d+(?= )", lambda ms: stamp(ms[0]), text)
            for name, text in files.items()
        }
    )


def analyze(logs, *rules, per=PER, **keywords):
    return tracekit.analyze(write_timed(logs), per=per, rules=rules, **keywords)


def outcome(logs, rule, **keywords):
    """Returns the accused ids, or else the verdict."""
    result = analyze(logs, rule, **keywords)
    return " ".join(one.facts["id"] for one in result.violations) or str(result.verdict)
