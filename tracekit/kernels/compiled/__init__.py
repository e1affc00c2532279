"""Kernels as machine code.

`translator` turns a kernel's source into LLVM's language, with the help of `values`, `assembly`, `numbers` and
`arrays`. `machine_code` has LLVM compile that, and calls the result if its `symbols` exist. `cache` keeps it for
later runs, and `self_test` finds out whether all this works on an untested platform. `widening` gives
interpreted kernels the same arithmetic.

In CI every run is a first run, so compiling must be fast. numba spends most of its time on type inference for all of
NumPy. Kernels use a much smaller language, which is translated directly. The translator refuses anything else.
"""
