"""The command ``tracekit``, and ``python -m tracekit``."""

import gc
import os
import sys

from tracekit.base.memory import keep_freed, reuse_freed
from tracekit.base.workers import allow_forking
from tracekit.cli.main import main


def run() -> None:
    """Runs the command line, tuned to start and exit quickly.

    That saves a third of a small analysis.
    """
    # tracekit multiplies no matrices, and the threads that NumPy starts for them spin while they
    # wait.
    os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")
    # Arrow's own allocator keeps what it frees, so NumPy could not reuse it.
    os.environ.setdefault("ARROW_DEFAULT_MEMORY_POOL", "system")
    # That allocator also starts a thread, which would make it unsafe to fork.
    os.environ.setdefault("JE_ARROW_MALLOC_CONF", "background_thread:false")
    reuse_freed()
    allow_forking()
    if "--follow" in sys.argv:
        keep_freed()  # Getting fresh pages for each window would take a sixth of the time.
        sys.setswitchinterval(0.0005)  # The thread that reads must not hold up the one that checks.
    gc.set_threshold(200_000)  # imports create many objects and no garbage
    try:
        main()
    finally:
        gc.freeze()  # or the interpreter scans every object once more at exit


if __name__ == "__main__":
    run()
