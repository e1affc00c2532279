"""Which check catches which bug: ``python -m reference_impls.matrix``.

It takes half an hour, or less if you name protocols.

It prints one Markdown table per protocol, with a row for the correct protocol and for each mutant,
and a column for each check that some run violates. A cell counts the runs that violate the check.
The check that the mutant names is in bold. Every mutant runs with at least ten seeds, and then
until its check has caught it, up to fifty. The exit code is 0 if every mutant was caught by the
check that it names, and the correct protocol by none.
"""

import argparse
import sys
from collections import Counter
from dataclasses import dataclass
from itertools import count

from reference_impls.sweep import judge
from tracekit.protocols import Mutant, Protocol, Simulation, protocols

MAX_SEEDS = 50
"""A bug must show within this many seeds."""


@dataclass(frozen=True)
class Row:
    """The results of one mutant, or of the correct protocol if `mutant` is None."""

    mutant: Mutant | None
    runs: int
    violated: Counter[str]
    first: int | None

    @property
    def as_expected(self) -> bool:
        """Whether the mutant was caught by its check, or the correct protocol by none."""
        return self.first is not None if self.mutant else not self.violated


def rows(protocol: Protocol, seeds: int, operations: int) -> list[Row]:
    """Runs the protocol and all its mutants."""
    return [_row(protocol, mutant, seeds, operations) for mutant in (None, *protocol.mutants)]


def _row(protocol: Protocol, mutant: Mutant | None, seeds: int, operations: int) -> Row:
    violated: Counter[str] = Counter()
    first = None
    for seed in count():
        name = mutant.name if mutant else None
        nodes = protocol.default_nodes
        network = protocol.networks[0]
        simulation = Simulation(nodes, seed, network, mutant=name, operations=operations)
        violations = judge(protocol.name, simulation)[2]
        violated.update(violations)
        if mutant and first is None and mutant.caught_by in violations:
            first = seed
        if seed + 1 >= (seeds if first is not None or mutant is None else MAX_SEEDS):
            return Row(mutant, seed + 1, violated, first)
    raise AssertionError("count() does not end")


def table(protocol: Protocol, results: list[Row]) -> str:
    """The protocol's section of the output."""
    names = {name for row in results for name in row.violated}
    named = {mutant.caught_by for mutant in protocol.mutants}
    columns = sorted(names | named, key=lambda name: (name not in named, name))
    lines = [f"## {protocol.name}", "", protocol.reference + ".", ""]
    lines.append(f"| runs with a violation | {' | '.join(columns)} | first seed |")
    lines.append(f"|---|{'---|' * (len(columns) + 1)}")
    for row in results:
        title = "correct" if row.mutant is None else f"`{row.mutant.name}`"
        cells = [_cell(row, name) for name in columns]
        lines.append(
            f"| {title}, {row.runs} runs | {' | '.join(cells)} | "
            f"{'' if row.first is None else row.first} |"
        )

    lines += [
        "",
        *(
            f"- `{mutant.name}` breaks the rule that {mutant.breaks}."
            for mutant in protocol.mutants
        ),
        "",
    ]
    return "\n".join(lines)


def _cell(row: Row, name: str) -> str:
    number = str(row.violated[name] or ".")
    return f"**{number}**" if row.mutant and row.mutant.caught_by == name else number


HEAD = """\
# Mutants and the checks that catch them

A mutant is a reference protocol with one deliberate bug.
Each protocol runs with its default settings, both without a bug and as each of its mutants. Each variant runs with ten
seeds, or with as many as it takes to catch the bug.

A cell counts the runs that violate that check, and a dot means none. The bold cell is the check that is expected to
catch the mutant, and "first seed" is the first run in which it does. Numbers in parentheses are sections of the paper.

Only the mutants that hang are run with `--check progress`, which no protocol claims.
"""


def main() -> int:
    """Prints the table of each protocol, and returns the exit code."""
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    parser.add_argument(
        "protocols", nargs="*", help="the protocols to run (default: all that have mutants)"
    )
    parser.add_argument("--seeds", type=int, default=10)
    parser.add_argument("--operations", type=int, default=1000)
    arguments = parser.parse_args()
    known = protocols()
    unknown = set(arguments.protocols) - set(known)
    if unknown:
        parser.error(f"unknown protocol {', '.join(sorted(unknown))}")
    print(HEAD)
    as_expected = True
    with_mutants = [name for name, protocol in known.items() if protocol.mutants]
    for name in arguments.protocols or with_mutants:
        results = rows(known[name], arguments.seeds, arguments.operations)
        as_expected &= all(row.as_expected for row in results)
        print(table(known[name], results), flush=True)
    return 0 if as_expected else 1


if __name__ == "__main__":
    sys.exit(main())
