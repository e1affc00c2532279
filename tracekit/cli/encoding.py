"""Output in any encoding: text for people is approximated, and output for programs is UTF-8."""

import codecs
import io
import sys

LOOKALIKES = dict(zip("→←▶◀↳│●◆↻✓✗×…⋮µ█▁▂▃▄▅▆▇", "><><>|o*^+xx~:u#__.--==", strict=True))
"""ASCII for the signs in tracekit's own output. Each is one character, so that columns stay
aligned."""


def _approximate(error: UnicodeError) -> tuple[str, int]:
    assert isinstance(error, UnicodeEncodeError), "nothing is decoded with this handler"
    signs = error.object[error.start : error.end]
    return "".join(LOOKALIKES.get(sign) or ascii(sign)[1:-1] for sign in signs), error.end


def escape_unencodable() -> None:
    """Makes characters that the output's encoding lacks become lookalikes or escape sequences."""
    codecs.register_error("tracekit", _approximate)
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, io.TextIOWrapper) and (
            stream.errors == "strict" or stream.encoding != "utf-8"
        ):
            stream.reconfigure(errors="tracekit")


def write_for_programs() -> None:
    """From now on, standard output is UTF-8 and its line ends are not translated.

    Call it before printing anything.
    """
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(encoding="utf-8", errors=sys.stdout.errors, newline="\n")
