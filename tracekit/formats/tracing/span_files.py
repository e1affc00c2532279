"""Merges several files of one traced system."""

from tracekit.inputs.read.formats.tracing.span_files import merge_traced

__all__ = ["merge_traced"]
