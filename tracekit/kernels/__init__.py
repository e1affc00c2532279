"""The loops over events: plain functions on arrays that run interpreted on small traces and compiled on large ones.

A kernel file imports numpy, array type aliases, the decorator from `tracekit.kernels.engine` and, by a relative import,
other kernels. Kernels take few arrays, write results into arrays named ``*_out``, raise nothing and use no strings.
They use loops instead of NumPy's whole-array functions, whose error messages take seconds to compile and need all of
numba at run time.
"""
