"""The version; the package takes it from here."""

VERSION = "0.2.0"
TOOL = f"tracekit {VERSION}"
