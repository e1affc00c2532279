"""CPU seconds to read a million operations in each transaction format: python -m
benchmarks.transaction_formats
"""

import tempfile
import time
from pathlib import Path
from random import Random

from tests.inputs.read.formats.sessions import FILES, Session, Step, write
from tracekit.inputs.recognize.catalog import formats
from tracekit.inputs.whole.one_file import read_trace

OPERATIONS = 1_000_000
SESSIONS = 10


def main() -> None:
    """Prints the best of three times for each format and transaction size."""
    random = Random(1)
    steps: list[Step] = [
        (random.choice("rw"), random.randrange(10_000), n + 1) for n in range(OPERATIONS)
    ]
    formats()
    for size in (8, 1):
        txns: Session = [(True, steps[at : at + size]) for at in range(0, OPERATIONS, size)]
        for name in (*FILES, "cobra"):
            with tempfile.TemporaryDirectory() as folder:
                path = write(
                    name, [txns[n::SESSIONS] for n in range(SESSIONS)], Path(folder, "history")
                )
                print(
                    f"{name:14} transactions of {size}: "
                    f"{min(_seconds(path) for _ in range(3)):.2f} s"
                )


def _seconds(path: Path) -> float:
    began = time.process_time()
    read_trace(path)
    return time.process_time() - began


if __name__ == "__main__":
    main()
