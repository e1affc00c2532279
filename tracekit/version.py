"""The version; the package takes it from here."""

VERSION = "0.6.0"
TOOL = f"tracekit {VERSION}"
