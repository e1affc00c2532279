"""The version; the package takes it from here."""

VERSION = "0.3.0"
TOOL = f"tracekit {VERSION}"
