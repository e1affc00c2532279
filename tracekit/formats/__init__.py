"""The documented path of `merge_traced`. The formats are in `tracekit.inputs.read.formats`."""
