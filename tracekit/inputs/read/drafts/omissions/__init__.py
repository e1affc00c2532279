"""Finds what a draft leaves out: lines, a table's own evidence, and the arrays beside it."""
