"""On a correct run of Chandy-Lamport, no subset of the true templates gives a violation."""

import random
from itertools import combinations, count

import pytest

import tracekit
from tests.laws.printed_bank import BUGS, LINES, MONEY, NAMES, Bank
from tracekit.results import finding

SUBSETS = [names for size in range(1, 7) for names in combinations(LINES, size)]


def analyze(folder, lines, templates, *, by_process=False, **options):
    logs = {"run": lines}
    if by_process:
        logs = {name: [line for line in lines if line.startswith(name)] for name in NAMES}
    for name, own in logs.items():
        (folder / f"{name}.log").write_text("\n".join(own) + "\n")
    paths = [folder / f"{name}.log" for name in logs]
    return tracekit.analyze(paths, lines=list(templates), **options)


@pytest.mark.sweep(slow=12)
@pytest.mark.parametrize("seed", range(5 * len(SUBSETS)))
def test_no_subset_accuses_a_correct_run(seed, tmp_path):
    draw = random.Random(seed)
    names = SUBSETS[-seed % len(SUBSETS) - 1]
    templates = [LINES[name] for name in names]
    for optional in (" for {snapshot}", " as {message}", " total=300"):
        if draw.random() < 0.4:
            templates = [template.replace(optional, "") for template in templates]
    lines = Bank(seed, draw.choice(list(MONEY))).lines
    if draw.random() < 0.4:
        lines = lines[: -draw.randrange(1, 30)]
    result = analyze(tmp_path, lines, templates, by_process=draw.random() < 0.3)
    assert not [violation.summary for check in result.checks for violation in check.violations]


@pytest.mark.sweep(slow=16)
@pytest.mark.parametrize("seed", range(42))
def test_a_correct_run_passes_unless_it_rounds(seed, tmp_path):
    money = list(MONEY)[seed % len(MONEY)]
    result = analyze(tmp_path, Bank(seed, money).lines, LINES.values(), complete=seed % 5 < 2)
    assert result.exit_code in ((0, 3) if money in ("rounded", "six digits") else (0,))


@pytest.mark.sweep(slow=11)
@pytest.mark.parametrize("seed", range(72))
def test_the_first_finding_is_the_step_that_broke_the_algorithm(seed, tmp_path):
    bug = BUGS[seed % len(BUGS)]
    money = random.Random(seed).choice(list(MONEY))
    banks = (Bank(number, money, bug) for number in count(100 * seed))
    bank = next(bank for bank in banks if bank.culprit)
    first = analyze(tmp_path, bank.lines, LINES.values(), by_process=seed % 3 == 0).violations[0]
    assert first.anomaly == bug
    assert first.culprit.startswith(bank.culprit)
    assert "rule broken here" in "".join(finding(first))


@pytest.mark.slow
def test_a_collector_in_an_earlier_file_does_not_renumber_the_states(tmp_path):
    lines = Bank(0).lines
    saved = next(line.split()[2] for line in reversed(lines) if line.startswith("oak saves"))
    lines.append(f"ash hears that oak had {saved} in 3")
    templates = [
        "{process} saves {value} => record",
        "{process} hears that {owner} had {value} in {snapshot} => record",
        LINES["marks"],
        LINES["sees"],
    ]
    assert analyze(tmp_path, lines, templates, by_process=True).exit_code == 0


@pytest.mark.sweep(quick=2, slow=12)
@pytest.mark.parametrize("lost", range(1, 41))
def test_a_log_that_ends_while_channels_are_recorded_is_not_accused(lost, tmp_path):
    lines = Bank(lost % 5).lines[:-lost]
    assert not analyze(tmp_path, lines, [LINES["saves"], LINES["notes"]]).violations


def test_a_short_sum_in_the_last_of_several_reports_is_a_violation(tmp_path):
    lines = []
    for snapshot, amount in ((1, 10), (2, 5)):
        lines += [f"ash saves 190 for {snapshot}", f"elm saves 100 for {snapshot}"]
        lines.append(f"elm notes {amount} from ash for {snapshot}")
    assert analyze(tmp_path, lines, [LINES["saves"], LINES["notes"]]).exit_code == 1


@pytest.mark.sweep(slow=6)
@pytest.mark.parametrize("seed", range(60))
def test_a_missing_log_accuses_nobody(seed, tmp_path):
    lines = [line for line in Bank(seed).lines if not line.startswith(NAMES[seed % 3])]
    templates = [LINES[name] for name in SUBSETS[-seed - 1]]
    assert not analyze(tmp_path, lines, templates).violations
