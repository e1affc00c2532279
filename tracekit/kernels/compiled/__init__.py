"""Kernels as machine code: `compiler` makes it with numba, once; `loader` runs it without.

``tracekit.kernels.compiled.order`` is the file ``kernels/order.py`` imported under another name; `kernel` sees the
name and hands its functions to numba. So a kernel may call helpers of its own file, or of a sibling by a relative
import, in both forms. Only the compiler imports them so.
"""

from pathlib import Path

__path__ = [str(Path(__file__).parent), str(Path(__file__).parent.parent)]
