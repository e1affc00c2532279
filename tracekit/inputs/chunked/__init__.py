"""Reads a text log that is larger than memory, or still growing, as a sequence of small traces.

Each raw chunk of new lines goes to the format's ordinary reader, after a few earlier lines
(`context.py`). These make the reader decide as it did before. If it now reads them differently, a
guess says so, and verdicts become UNKNOWN. Start with `reader.py`.
"""

from tracekit.inputs.chunked.reader import LogReader, read_in_chunks

__all__ = ["LogReader", "read_in_chunks"]
