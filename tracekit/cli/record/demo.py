"""tracekit record demo"""

import importlib
from pathlib import Path

import click

from tracekit.base import shell
from tracekit.cli.output import emit, finish_despite_output
from tracekit.cli.record._console import narrator, run_analyze
from tracekit.cli.text import avoid_pandas_import, name_recording, style, writable
from tracekit.record import demos
from tracekit.record.signals import interruptible, require_unix


@click.command(short_help="Run a scripted failure scenario against a real system.")
@click.argument("name", type=click.Choice(demos.NAMES))
@click.option(
    "-o",
    "--output",
    type=click.Path(file_okay=False, writable=True),
    help=(
        "Write the recordings and HTML reports to this folder. "
        "Default: the demo's name followed by -demo, such as etcd-demo, "
        "with a number if that is taken."
    ),
)
def command(name: str, output: str | None) -> int:
    """Start real servers on 127.0.0.1, inject faults, and analyze the recording.

    \b
    etcd       loses its leader and then its quorum, but breaks no rule
    redis      loses a write in a failover, and grants a lock twice
    zookeeper  returns a stale read, unless the client calls sync
    pysyncobj  reverts a commit in 0.3.10; 0.3.17 passes this script (pip installs both)
    postgres   allows lost updates and write skew, except at the serializable level

    The exit code is 0 if every verdict is as expected, and 1 otherwise.
    """
    require_unix()
    folder = Path(output or name_recording(f"{name}-demo", ""))
    finish_despite_output()
    if not folder.is_dir():
        writable(str(folder), "-o")
        folder.mkdir()
    avoid_pandas_import()
    with interruptible():
        analyses: list[demos.Analysis] = importlib.import_module(f"{demos.__name__}.{name}").run(
            folder, narrator()
        )

    surprises = []
    for analysis in analyses:
        arguments = [
            *map(str, analysis.arguments),
            "--report",
            str(folder / f"{analysis.name}.html"),
        ]
        emit("\n" + style(f"$ {shell.command('analyze', *arguments)}", "name"))
        if run_analyze(arguments) != int(analysis.violated):
            surprises.append(
                f"Unexpected: {analysis.name} should "
                f"{'be violated' if analysis.violated else 'hold'}."
            )
    emit("\n" + ("\n".join(surprises) or "Every verdict is as expected."))
    return int(bool(surprises))
