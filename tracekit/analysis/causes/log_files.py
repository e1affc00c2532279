from tracekit.inputs.lines.files import LogFiles as LogFiles
