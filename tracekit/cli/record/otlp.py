"""tracekit record otlp"""

import math
import time
from contextlib import suppress
from pathlib import Path

import click

from tracekit.base import shell
from tracekit.base.words import count
from tracekit.cli.output import emit
from tracekit.cli.text import Seconds, name_recording, prepare_trace, read_one, status
from tracekit.errors import TracekitError
from tracekit.inputs.recognize.choice import ByFormat
from tracekit.record.signals import interruptible
from tracekit.trace.files import kinds
lazy from tracekit.cli.analyze import command as analyze
lazy from tracekit.record.otlp import Receiver
lazy from tracekit.trace.origins.stamp import Writer
lazy from tracekit.trace.parquet import write_parquet


@click.command(
    short_help="Receive spans from OpenTelemetry exporters.",
    epilog="""\b
Examples:
  tracekit record otlp --port 4318
  tracekit record otlp --duration 30s -o spans.parquet --then analyze""",
)
@click.option(
    "--port",
    type=click.IntRange(0, 65535),
    default=4318,
    help="Listen on this port of 127.0.0.1. Use 0 for any free port. Default: 4318.",
)
@click.option(
    "--duration",
    type=Seconds(),
    help="Stop after this long, such as 30s. Default: record until you press Ctrl-C.",
)
@click.option(
    "-o",
    "--output",
    type=click.Path(dir_okay=False),
    help=(
        "Write the spans to this file, as OTLP protobuf, or as a trace if the name ends in "
        ".parquet. Log records go to NAME-logs.pb beside it. "
        "Default: spans.pb, or spans-2.pb and so on if that is taken."
    ),
)
@click.option(
    "--then",
    type=click.Choice(["analyze"]),
    help="Analyze the spans after recording, and exit with the exit code of the analysis.",
)
def command(port: int, duration: float | None, output: str | None, then: str | None) -> int:
    """Receive spans and log records over OTLP/HTTP, as protobuf or JSON, from local programs."""
    output = output or name_recording("spans", ".pb", "-logs.pb")
    if output.endswith((".json", ".jsonl", ".csv")):
        raise click.UsageError(
            "the output must be .pb or .parquet; use tracekit convert for other formats"
        )
    is_trace = output.endswith(".parquet")
    writer = Writer("record otlp", output)
    prepare_trace(writer, "--output", kinds.PARQUET if is_trace else kinds.OTLP_PROTOBUF)
    received = Path(f"{output}.pb" if is_trace else output)
    if received != Path(output) and received.exists():
        raise click.UsageError(
            f"{received} exists and would be overwritten; move it, or choose another --output"
        )

    with Receiver(received, port) as receiver:
        if receiver.logs_path.exists() and not Path(output).exists():
            summary = "the log records would overwrite those of another recording"
            advice = "move that file, or use another name for -o"
            raise TracekitError("TK305", summary, at=str(receiver.logs_path), help=advice)
        _listen(receiver, math.inf if duration is None else duration)
    if not receiver.spans and not receiver.log_records:
        raise TracekitError(
            "TK244",
            "no spans arrived",
            at=receiver.endpoint,
            found=_progress(receiver),
            help="the program must export over HTTP, not gRPC, and flush its spans before it exits",
        )
    files = [output] if receiver.spans else []
    if files and received != Path(output):
        trace = read_one([str(received)], [ByFormat("otlp-protobuf")])
        write_parquet(writer.stamp(trace), output)
        received.unlink()
    if receiver.log_records:
        files.append(str(receiver.logs_path))
    emit(f"{', '.join(files)}   {_progress(receiver)}")
    if then:
        return int(analyze.main(["--", files[0]], standalone_mode=False))
    for file in files:
        emit(f"next: {shell.command('analyze', shell.as_argument(file))}")
    return 0


def _listen(receiver: Receiver, seconds: float) -> None:
    """Listens until the time is up, the recording is full, or a signal arrives."""
    end = time.monotonic() + seconds
    with suppress(KeyboardInterrupt), interruptible():
        emit(
            "Listening for spans; Ctrl-C ends the recording. Start your programs with\n"
            f"    OTEL_EXPORTER_OTLP_ENDPOINT={receiver.endpoint} "
            "OTEL_EXPORTER_OTLP_PROTOCOL=http/protobuf",
            err=True,
        )
        with status("waiting for spans") as say:
            while (left := end - time.monotonic()) > 0 and not receiver.full:
                say(_progress(receiver))
                time.sleep(min(left, 0.2))


def _progress(receiver: Receiver) -> str:
    if receiver.refused:
        refused = f"; {count(receiver.refused, 'request')} refused (last: {receiver.reason})"
    else:
        refused = ""
    logs = f", {count(receiver.log_records, 'log record')}" if receiver.log_records else ""
    return count(receiver.spans, "span") + logs + refused
