"""Keeps a public import path. The formats are in `tracekit.inputs.read.formats`."""
