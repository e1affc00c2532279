"""The version; the package takes it from here."""

VERSION = "0.7.0"
TOOL = f"tracekit {VERSION}"
