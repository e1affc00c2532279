"""What the user says that lines mean, parsed and validated.

`tracekit.inputs.read.descriptions` applies it to logs.
"""
