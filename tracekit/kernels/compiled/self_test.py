"""Tries machine code in a child process before it is used on an untested platform or llvmlite.

If LLVM does not work there, it may end the process instead of raising an error.
"""

import sys
from types import FunctionType
from typing import Any, cast

import llvmlite
import numpy as np

from tracekit.base.usercode import python_environment
from tracekit.kernels.compiled import cache, compiler, machine_code
from tracekit.kernels.compiled.signatures import signature

TESTED_PLATFORMS = {"x86_64-unknown-linux-gnu"}
TESTED_VERSIONS = ("0.50.",)
TIMEOUT_S = 120
TABLE = np.array([3, -4, 5, 1 << 40])


def require_working() -> None:
    """Raises an error unless machine code is known to work here.

    A test that has passed is remembered in the cache.
    """
    is_tested_platform = compiler.processor()[0] in TESTED_PLATFORMS
    if is_tested_platform and llvmlite.__version__.startswith(TESTED_VERSIONS):
        return
    name = machine_code.cache_name(cast(FunctionType, probe), ())
    if cache.read(name) is None:
        import subprocess

        command = [sys.executable, "-P", "-m", __name__]
        done = subprocess.run(
            command, input=b"", capture_output=True, env=python_environment(), timeout=TIMEOUT_S
        )
        if done.returncode or not done.stdout.rstrip().endswith(b"passed"):
            lines = done.stderr.decode(errors="replace").strip().splitlines()
            raise RuntimeError(
                f"the self-test failed: {lines[-1] if lines else f'exit code {done.returncode}'}"
            )
        cache.write(name, b"")


def probe(values: Any, narrow: Any, divisor: int, sums_out: Any) -> tuple[int, int, bool]:
    """A kernel with everything that differs between platforms.

    That is calls, allocation, constants, floats, division and vectors.
    """
    copy = values.copy()
    total = 0
    mean = 0.0
    sums_out[:] = 0
    for k in range(len(copy)):
        total += copy[k] * narrow[k]
    for k in range(len(copy)):
        sums_out[k & 3] += copy[k] // divisor + copy[k] % divisor + (TABLE[k & 3] >> (k & 7))
        mean += copy[k] / 8
    return total, int(mean * 1.5), _holds(copy, divisor, 100)


def _holds(values: Any, bound: int, count: int) -> bool:
    """Whether ascending values hold more than `count` that are below a bound."""
    return bool(values[count] < bound)


def passes() -> bool:
    """Whether the compiled probe gives the interpreter's results."""
    inputs = np.arange(-500, 531) * 1_000_003, np.arange(1031).astype(np.int8), -7
    expected = np.ones(4, np.int64)
    actual = np.ones(4, np.int64)
    plain = cast(FunctionType, probe)
    code = compiler.compile_kernel(plain, signature((*inputs, actual)))
    results = machine_code.MachineCode(plain, code)(*inputs, actual)
    return bool(results == probe(*inputs, expected)) and np.array_equal(actual, expected)


if __name__ == "__main__":
    sys.stdout.write("passed") if passes() else sys.exit("compiled code gave a wrong result")
