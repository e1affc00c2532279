from tracekit.inputs.lines.files import LogFiles as LogFiles
from tracekit.inputs.lines.files import as_quoted as as_quoted
