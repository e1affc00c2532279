"""What recorders wrote, as one trace."""

from pathlib import Path

from tracekit.inputs.read.formats.native.recording import read
from tracekit.trace.join import join
from tracekit.trace.trace import Trace


def joined(*paths: Path) -> Trace:
    """The logs of the processes of one run."""
    return join([trace for path in paths for trace in read(path)])
