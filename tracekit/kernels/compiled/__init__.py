"""Kernels as machine code.

`translator` turns a kernel's source into LLVM's language, with the help of `values`, `assembly`,
`numbers` and `arrays`. `compiler` has LLVM compile that for the `signatures` of a call, and `cache`
keeps the result for later runs. `machine_code` calls it, once LLVM has loaded it and found its
`symbols`. `self_test` finds out whether all this works on an untested platform. `widening` gives
interpreted kernels the same arithmetic.

In CI every run is a first run, so compiling must be fast. numba spends most of its time on type
inference for all of NumPy. Kernels use a much smaller language, which is translated directly. The
translator refuses anything else.
"""
