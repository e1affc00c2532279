"""Kernels as machine code. `compiler` builds it once with numba, and `loader` runs it without numba.

``tracekit.kernels.compiled.order`` is the file ``kernels/order.py`` imported under another name. The decorator `kernel`
recognizes that name and hands the functions to numba. So in both forms, a kernel can call helpers in its own file or,
by a relative import, in a sibling. Only the compiler imports kernels this way.
"""

from pathlib import Path

__path__ = [str(Path(__file__).parent), str(Path(__file__).parent.parent)]
