"""Random search for what the ordinary tests do not draw: every comparison with an oracle, with new
examples each time.

    python -m tests.support.search                                 all comparisons, 1,000 examples each
    python -m tests.support.search tests/checks/raft --examples 100000    some of them, for longer

Takes pytest's arguments as well. What is found is printed as small as it gets, and becomes a fixed
example of its test.
"""

import argparse
import os
import sys

import pytest

from tests.support.strategies import EXAMPLES


def main() -> int:
    """Run the chosen comparisons; the exit code is pytest's."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument(
        "--examples", type=int, default=1000, metavar="N", help="examples of each comparison"
    )
    chosen, others = parser.parse_known_args()
    # read when test files are imported, by every worker
    os.environ[EXAMPLES] = str(chosen.examples)
    return pytest.main(["--timeout", "0", "-m", "", *others])


if __name__ == "__main__":
    sys.exit(main())
