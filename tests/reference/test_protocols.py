"""What holds of every protocol that can be simulated, whatever it does."""

import tomllib
from dataclasses import replace
from pathlib import Path

import pytest
from click.testing import CliRunner

from reference_impls.catalogue import designs
from reference_impls.runtime.reference import declared, plan_of
from tests.reference.blame import assert_blamed
from tests.reference.idle import is_only_untested
from tests.support.selection import Search
from tracekit.analysis.whole import analyze
from tracekit.cli.main import tracekit_command
from tracekit.protocols import NETWORKS, Simulation, protocols
from tracekit.registry import checks, select_checks
from tracekit.trace.parquet import to_table
from tracekit.vocabulary import domain_fields, vocabularies

NAMES = sorted(protocols())
MUTANTS = [(name, mutant.name) for name in NAMES for mutant in protocols()[name].mutants]
SEEDS_FILE = Path(__file__).with_name("mutant_seeds.toml")
SEEDS = tomllib.loads(SEEDS_FILE.read_text("utf-8"))


@pytest.mark.sweep(quick=1, slow=19)
@pytest.mark.parametrize("name", NAMES)
@pytest.mark.parametrize("network", NETWORKS)
def test_a_correct_run_holds(name: str, network: str) -> None:
    protocol = protocols()[name]
    result = analyze(
        protocol.simulate(Simulation(protocol.default_nodes, 5, network, operations=60), None)
    )
    if network in protocol.networks:
        assert result.exit_code == 0, [
            (c.check, c.reasons, c.violations[:1]) for c in result.required
        ]
    assert any(" needs a " in told for told in result.broken_assumptions) == (
        network not in protocol.networks
    )


@pytest.mark.sweep(quick=3)
@pytest.mark.parametrize("name", NAMES)
@pytest.mark.parametrize("operations", [0, 1])
def test_a_tiny_run_holds(name: str, operations: int) -> None:
    nodes = protocols()[name].minimum_nodes
    network = protocols()[name].networks[0]
    simulation = Simulation(nodes, 1, network, operations=operations, clients=1)
    result = analyze(protocols()[name].simulate(simulation, None))
    assert result.exit_code == 0 or (not operations and is_only_untested(result)), result


@pytest.mark.sweep(quick=1, slow=6)
@pytest.mark.parametrize("name", NAMES)
def test_the_same_seed_makes_the_same_trace(name: str) -> None:
    simulation = Simulation(protocols()[name].default_nodes, 4, operations=30)
    first, second = (protocols()[name].simulate(simulation, None) for _ in range(2))
    assert to_table(first).equals(to_table(second), check_metadata=True)
    other = protocols()[name].simulate(replace(simulation, seed=5), None)
    assert not to_table(first).equals(to_table(other))


@pytest.mark.parametrize("name", NAMES)
def test_claims_name_checks(name: str) -> None:
    for claim in protocols()[name].claims:
        assert select_checks(claim)


@pytest.mark.sweep(quick=5)
@pytest.mark.parametrize(("name", "mutant"), MUTANTS)
def test_a_mutant_claims_what_the_correct_protocol_claims(name: str, mutant: str) -> None:
    protocol = protocols()[name]
    trace = protocol.simulate(
        Simulation(protocol.default_nodes, 0, mutant=mutant, operations=3), None
    )
    correct = Simulation(protocol.default_nodes, 0, settings=trace.run.other.get("settings", {}))
    assert trace.run.claims == declared(plan_of(designs()[name], correct)).claims
    bug = next(m for m in protocol.mutants if m.name == mutant)
    if bug.caught_by == "progress":  # It runs only on request.
        return
    assert bug.caught_by in checks()
    assert any(bug.caught_by in select_checks(claim) for claim in trace.run.claims or ())


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("name", "mutant"), [pair for pair in MUTANTS if pair[0] in ("ben-or", "dht")]
)
def test_the_first_finding_blames_the_mutant(name: str, mutant: str) -> None:
    """The other protocols have this test in their own files."""
    protocol = protocols()[name]
    caught_by = next(m.caught_by for m in protocol.mutants if m.name == mutant)
    for seed in range(20):
        simulation = Simulation(protocol.default_nodes, seed, mutant=mutant, operations=60)
        trace = protocol.simulate(simulation, None)
        result = analyze(trace)
        if any(violation.check == caught_by for violation in result.violations):
            assert_blamed(trace, mutant, result)
            return
    pytest.fail(f"{mutant} was not caught within 20 seeds")


@pytest.mark.sweep(quick=2)
@pytest.mark.parametrize("name", NAMES)
def test_everything_that_is_recorded_is_in_the_vocabulary(name: str) -> None:
    trace = protocols()[name].simulate(
        Simulation(protocols()[name].default_nodes, 2, operations=60), None
    )
    described = {event for vocabulary in vocabularies().values() for event in vocabulary.events}
    domains = {vocabulary.domain for vocabulary in vocabularies().values()}
    unknown = {event for event in trace.names if event.partition(".")[0] in domains} - described
    assert not unknown
    assert not {column for column in trace.columns if "." in column} - set(domain_fields())


@pytest.mark.parametrize("name", NAMES)
def test_help_shows_what_a_protocol_takes(name: str) -> None:
    shown = CliRunner().invoke(tracekit_command, ["simulate", name, "--help"])
    assert shown.exit_code == 0
    protocol = protocols()[name]
    for word in (
        *protocol.faults,
        *protocol.other_faults,
        *(m.name for m in protocol.mutants),
        *protocol.claims,
    ):
        assert word in shown.output
    for setting in protocol.settings:
        assert f"--{setting}" in shown.output


@pytest.mark.slow
@pytest.mark.parametrize(("name", "mutant"), MUTANTS)
def test_the_stored_seed_violates_the_mutants_check(
    name: str, mutant: str, tmp_path: Path, search: Search
) -> None:
    stored = SEEDS[name][mutant]
    check = next(m.caught_by for m in protocols()[name].mutants if m.name == mutant)
    path = str(tmp_path / "run.parquet")
    command = ["simulate", name, "--mutant", mutant, "--seed", str(stored["seed"]), "-o", path]

    def is_caught(*options: str) -> bool:
        assert CliRunner().invoke(tracekit_command, [*command, *options]).exit_code == 0
        return bool(analyze(path, check=[check])[check].violations)

    # If every run shows the bug, the seed is of no interest, and a short run usually does too.
    may_be_short = stored["always"] and not search.is_full
    is_caught_early = may_be_short and is_caught("--operations", "100")
    assert is_caught_early or is_caught(), (
        f"{SEEDS_FILE.name} is stale: python -m reference_impls.matrix {name}"
    )


def test_each_mutant_has_a_seed_that_catches_it() -> None:
    stored = {(name, mutant) for name, mutants in SEEDS.items() for mutant in mutants}
    assert stored == set(MUTANTS), f"{SEEDS_FILE.name} says how to find a seed"


def test_designs_and_protocols_are_the_same() -> None:
    assert set(designs()) == set(protocols())
