"""The loops over events, as plain functions on arrays.

They run interpreted on small traces, and compiled on large ones. Start with `engine.py`, which
chooses. `compiled/` is the compiler. `text/`, `json/`, `edn/` and `binary/` scan input, and each
other folder serves the subject that it is named after.

A kernel file imports numpy, array type aliases, a decorator from `tracekit.kernels.engine`, and
other kernels. Kernels take integers and few arrays, write results into arrays named ``*_out``, and
return integers and truth values. They are written in this part of Python:

- Values are 64-bit integers, floats, tuples, arrays (not of uint64), and the constants of the file.
  A variable keeps the type of its first value. An item of a narrower array is widened when it is
  read, and truncated when it is stored.
- Statements are assignments, `if`, `while`, `for` over a range, an array or a tuple, `break`,
  `continue` and `return`.
- Operators work on numbers. `in` needs a tuple. Write `not` for truth values, never `~`, and
  convert comparisons with `int` before computing with them.
- Arrays have `shape` and `copy`, and can be indexed and sliced without a step. An index that is out
  of range raises IndexError. Compiled kernels check that only if they take bytes, or if
  TRACEKIT_CHECK_INDICES is set.
- Calls have positional arguments and are not recursive. They go to other kernels, or to what
  `compiled/library.py` lists: `len`, `min`, `max`, conversions, and `np.zeros` and its like.
- New arrays are created outside loops, and are freed when the function returns.

Anything else is refused, with its line, when the kernel is compiled.
"""
