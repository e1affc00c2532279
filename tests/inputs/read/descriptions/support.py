"""Runs ``tracekit analyze --line`` on small logs. In a log's text, " / " separates lines."""

import click
from click.testing import CliRunner

import tracekit
from tests.inputs.support import save
from tracekit.cli.main import main

HOLDS, VIOLATED, ERROR, UNKNOWN = range(4)
LEADER = "{process} leads term {term} => leader"


def write(logs):
    files = logs if isinstance(logs, dict) else {"run.log": logs}
    save({name: text.replace(" / ", "\n") + "\n" * bool(text) for name, text in files.items()})
    return list(files)


def command(*arguments):
    result = CliRunner().invoke(click.command()(lambda: main(list(arguments))), [])
    assert result.exception is None or isinstance(result.exception, SystemExit), result.exc_info
    return result.exit_code, " ".join(result.output.split())


def analyze(logs, *lines, options=""):
    return command(
        "analyze",
        *write(logs),
        *options.split(),
        *(word for line in lines for word in ("--line", line)),
    )


def verdict(logs, *lines, options=""):
    return analyze(logs, *lines, options=options)[0]


def column(text, name, *lines):
    trace = tracekit.read_trace(*write(text), lines=lines)
    if name == "process":
        return [trace.processes[code] for code in trace.process]
    return [trace.columns[name].at(row) for row in range(len(trace))]
