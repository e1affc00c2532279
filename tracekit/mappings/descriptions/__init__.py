"""What the user says that lines mean, parsed and validated.

`tracekit.mappings.lines` applies it to logs.
"""
