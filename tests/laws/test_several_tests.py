"""A run gets no worse and no better for sharing a log with another test.

Each test has its own servers, but they have the same names, and their terms, ids and clocks start
over. This holds for every subject, and not only for those whose checks know about clusters.
"""

import random
from pathlib import Path

import pytest

from tests.analysis.parts import printed_systems as systems
from tests.inputs.read.descriptions.support import ERROR, HOLDS, UNKNOWN, VIOLATED, command
from tests.laws.proofs.runs import SUBJECTS, VIEWS, find_proven_run, record
from tests.laws.proofs.views import Layout, describe, write

HEADERS = {
    "count": "=== RUN   TestAll\n",
    "subtests": "=== RUN   TestAll/{}\n",
    "pytest": "test_all.py::test_{} \n",
}
ONE_LOG = [systems.headers, systems.lock, systems.lists, systems.whole_calls, systems.requests]
BY_FILE = [systems.lamport, systems.repeated_ids, systems.vectors, systems.commit]


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def analyze(text, templates, *options):
    Path("run.log").write_text(text)
    lines = [word for template in templates for word in ("--line", template)]
    return command("analyze", "run.log", *lines, *options)


def assert_law(texts, templates, runner, *options):
    """Returns the exit codes that the tests have by themselves."""
    alone = {analyze(text, templates, *options)[0] for text in texts}
    output = "".join(HEADERS[runner].format(number) + text for number, text in enumerate(texts))
    code, answer = analyze(output, templates, *options)
    if code == VIOLATED:
        assert VIOLATED in alone, answer
    elif VIOLATED in alone:
        # The ids of the two tests may get in each other's way.
        assert analyze(output, templates, *options, "--join")[0] == code == UNKNOWN, answer
        assert "--separate-tests" in answer
    if "--separate-tests" in answer:
        code, answer = analyze(output, templates, *options, "--separate-tests")
        assert code == max(alone, key=(HOLDS, UNKNOWN, VIOLATED).index), answer
    return alone


@pytest.mark.sweep(slow=7)
@pytest.mark.parametrize(("name", "view_name"), VIEWS)
@pytest.mark.parametrize("has_bug", [False, True])
def test_each_subject_is_accused_only_of_what_one_test_shows(name, view_name, has_bug, tmp_path):
    subject = SUBJECTS[name]
    view = subject.views[view_name]
    draw = random.Random(view_name)
    layout = Layout("text", by_process=False, restarts="none", timed=draw.random() < 0.5)
    runs = [record(subject, view, layout, seed) for seed in (1, 2)]
    if has_bug:
        runs[1], _ = find_proven_run(subject, view, layout, subject.bugs)
    texts = []
    for number, rows in enumerate(runs):
        later = [row | {"ms": row["ms"] + 10**5 * number} if "ms" in row else row for row in rows]
        (path,), templates = write(tmp_path, later, describe(view, layout), layout)
        texts.append(Path(path).read_text())
    options = [
        f"--{name}" + ("" if value is True else f"={value}") for name, value in view.options.items()
    ]
    assert ERROR not in assert_law(texts, templates, draw.choice(list(HEADERS)), *options)


@pytest.mark.sweep(slow=6)
@pytest.mark.parametrize("system", [*ONE_LOG, *BY_FILE])
@pytest.mark.parametrize("has_bug", [False, True])
def test_each_way_of_describing_is_accused_only_of_what_one_test_shows(system, has_bug):
    texts = []
    for seed in (0, 1):
        draw = random.Random(seed)
        steps = (
            system(step, *draw.sample((1, 2, 3), 2), has_bug and (seed, step) == (1, 41))
            for step in range(35, 52)
        )
        texts.append("".join(f"{file} {text}\n" for lines in steps for file, text in lines))
    templates = systems.LINES[system]
    if system in BY_FILE:
        templates = [f"{{process}}.log ... {template}" for template in templates]
    assert (VIOLATED in assert_law(texts, templates, "subtests")) == has_bug


@pytest.mark.slow
@pytest.mark.parametrize(("terms", "ending", "is_offered"), [
    ("1 1", "PASS", True),
    ("1 2 1", "FAIL", True),
    ("1 2 2", "FAIL", False),
])  # fmt: skip
def test_new_run_is_offered_if_one_test_may_have_several_clusters(terms, ending, is_offered):
    lines = [f"n{number} leads term {term}" for number, term in enumerate(terms.split())]
    lines.insert(-1, "starting 3 servers")
    text = "\n".join(["=== RUN   TestElect", *lines, f"--- {ending}: TestElect (0.10s)", ""])
    leader = "{process} leads term {term} => leader"
    code, answer = analyze(text, [leader])
    advice = "starting {} servers => new-run"
    assert (code, advice in answer) == (VIOLATED, is_offered)
    assert analyze(text, [leader, advice])[0] == HOLDS
