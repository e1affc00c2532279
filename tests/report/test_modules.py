"""The page's own arithmetic against its definitions: happens-before, cuts, phases and every
recorded value.
"""

import json
from typing import Any

import numpy as np
import pytest
from hypothesis import find, settings
from hypothesis.errors import NoSuchExample

from tests.report.browser import Tab
from tests.report.page_data import executions
from tests.report.runs import Script, quiet
from tracekit.execution import Execution
from tracekit.report.html.bands import phases
from tracekit.report.html.columns import Columns
from tracekit.report.html.part import part_of
from tracekit.report.html.scripts import bundle
from tracekit.trace.schema import Kind

pytestmark = pytest.mark.slow

RUNS = 30
ASK = """async (runs) => {
  const { Events } = modules["events"], { integers } = modules["packing"];
  const { cone, path, relation } = modules["order"], { crossing } = modules["cut"];
  const answers = [];
  for (const { packed, processes, phases } of runs) {
    const events = await Events.open(packed, processes);
    await events.read();
    const all = Array.from({ length: events.count }, (_, event) => event);
    const cones = all.map((event) => cone(events, event));
    const until = (last) => Int32Array.from(events.lanes, (lane) => lane.filter((event) => event <= last).length);
    const ends = (messages) => messages && messages.map((k) => [events.sent[k], events.received[k]]);
    const recorded = (event) => [...events.fields.values()].map((field) => [field.name, field.at(event)]);
    answers.push({
      names: all.map((event) => events.name(event)), found: all.map((event) => events.find(events.name(event))),
      fields: all.map((event) => Object.fromEntries(recorded(event))),
      relations: cones.map((cone) => cone && all.map((event) => relation(events, cone, event))),
      counts: cones.map((cone) => cone && [cone.past, cone.future, cone.concurrent]),
      paths: all.map((a) => all.map((b) => ends(path(events, a, b)))),
      cuts: all.map((last) => crossing(events, until(last), new Set()).impossible.length),
      phases: phases && await Promise.all([phases.at, phases.phase].map(async (column) => [...await integers(column)])),
    });
  }
  return answers;
}"""


def drawn() -> list[Execution]:
    """The same small runs every time."""
    found: list[Execution] = []
    quick = settings(max_examples=RUNS, database=None, derandomize=True)
    with pytest.raises(NoSuchExample):
        find(executions(), lambda run: bool(found.append(run)), settings=quick)
    return [run for run in found if len(run.trace)]


@pytest.fixture(scope="module")
def answers(shared_tab: Tab) -> list[tuple[Execution, Columns, Any]]:
    runs = [(run, Columns(run)) for run in drawn()]
    asked = [
        {
            "packed": c.pack([], 10**7),
            "processes": list(run.trace.processes),
            "phases": phases(c.execution, c.number),
        }
        for run, c in runs
    ]
    return [
        (run, c, answer)
        for (run, c), answer in zip(runs, computed(shared_tab, ASK, asked), strict=True)
    ]


def computed(tab: Tab, function: str, argument: Any) -> Any:
    """What a function returns that has the page's modules.

    As text: playwright is slow with many small values.
    """
    modules = bundle("cut", "search", "axis", "layout", "story", "labels")
    script = (
        f"async (text) => {{ {modules}\nreturn JSON.stringify(await "
        f"({function})(JSON.parse(text))); }}"
    )
    return json.loads(tab.page.evaluate(script, json.dumps(argument)))


def of_events(tab: Tab, columns: Columns, expression: str) -> Any:
    """The value of an expression about `events`."""
    opened = "const events = await modules.events.Events.open(...run); await events.read();"
    run = [columns.pack([], 10**7), columns.trace.processes]
    return computed(tab, f"async (run) => {{ {opened} return {expression}; }}", run)


def test_relations_are_happens_before(answers: list[tuple[Execution, Columns, Any]]) -> None:
    for run, columns, answer in answers:
        rows = columns.rows
        before = run.happens_before.surely_precedes
        outside = run.trace.kind[rows] == Kind.FAULT
        for a, relations in enumerate(answer["relations"]):
            if relations is None:
                assert outside[a]
                continue
            past = before(rows, np.full(len(rows), rows[a]))
            future = before(np.full(len(rows), rows[a]), rows)
            inside = [r for r, out in zip(relations, outside, strict=True) if not out]
            assert [r == "past" for r in inside] == past[~outside].tolist()
            assert [r == "future" for r in inside] == future[~outside].tolist()
            assert answer["counts"][a] == [
                int(past.sum()),
                int(future.sum()),
                inside.count("concurrent"),
            ]
        assert not any(answer["cuts"])  # a first part of an order that has causes first


def test_paths_lead_from_event_to_event(answers: list[tuple[Execution, Columns, Any]]) -> None:
    for run, columns, answer in answers:
        process = run.trace.process
        rows = columns.rows
        for a, paths in enumerate(answer["paths"]):
            for b, path in enumerate(paths):
                related = a == b or bool(run.happens_before.surely_precedes(rows[a], rows[b]))
                if Kind.FAULT in run.trace.kind[rows[[a, b]]]:
                    continue
                assert (path is not None) == related
                ends = [a, *(end for message in path or [] for end in message), b]
                for here, there in zip(ends[::2], ends[1::2], strict=True):
                    assert path is None or (
                        process[rows[here]] == process[rows[there]] and here <= there
                    )


def test_every_value_comes_through(answers: list[tuple[Execution, Columns, Any]]) -> None:
    for run, columns, answer in answers:
        for number, row in enumerate(columns.rows.tolist()):
            assert answer["names"][number] == run.trace.event(row)
            assert answer["found"][number] == number
            shown = {
                name: text for name, text in answer["fields"][number].items() if text is not None
            }
            wanted = run.trace.fields(row).items()
            assert shown == {
                name: v if isinstance(v, str) else json.dumps(v, separators=(",", ":"))
                for name, v in wanted
            }


def test_a_lane_has_the_phase_that_was_recorded(
    answers: list[tuple[Execution, Columns, Any]],
) -> None:
    for run, columns, answer in answers:
        terms = run.trace.get("raft.term")
        changes = answer["phases"]
        if terms is None or changes is None:
            continue
        drawn = dict(zip(*changes, strict=True))
        for process in range(len(run.trace.processes)):
            term = None
            shown = None
            for row in run.program_order.of_process(process).tolist():
                term = terms.at(row) if terms.at(row) is not None else term
                shown = drawn.get(int(columns.number[row]), shown)
                down = run.trace.kind[row] == Kind.CRASH
                assert (-1 if shown is None else shown) == (-1 if down or term is None else term)


def test_a_part_of_a_run_says_nothing_false(tab: Tab) -> None:
    _, run = quiet(60)
    part = part_of(run, 100, ["n2:40"], ["n3:90"])
    rows = part.rows
    order = run.happens_before
    found = of_events(
        tab,
        Columns(run, part),
        """[...events.kind.keys()].map((event, _, all) => {
          const cone = modules.order.cone(events, event), axis = modules.axis.timeAxis(events);
          return [events.name(event), all.map((other) => modules.order.relation(events, cone, other)), cone.past,
            cone.future, axis.before(events, events.process[event], axis.x[event])];
        })""",
    )
    stretch = [
        next((k for k, (a, b) in enumerate(part.stretches) if a <= row <= b), -1) for row in rows
    ]
    assert set(stretch) == {-1, 0, 1}
    for row, own, (name, relations, past, future, before) in zip(
        rows.tolist(), stretch, found, strict=True
    ):
        same = np.full_like(rows, row)
        cases = [rows == row, order.surely_precedes(rows, same), order.surely_precedes(same, rows)]
        truth = np.select(cases, ["self", "past", "future"], "concurrent")
        for said, true, other in zip(relations, truth, stretch, strict=True):
            assert said == true or (said == "unknown" and (own != other or own < 0))
        assert (name, before) == (run.trace.event(row), run.program_order.index[row])
        exact = len(order.past(row)), len(order.future(row))
        assert past <= exact[0] and future <= exact[1]
        assert name not in ("n2:40", "n3:90") or (past, future) == exact


def test_motifs_are_found_by_their_shape(tab: Tab) -> None:
    script = Script(("a", "b", "c"))
    for number, (sender, receiver) in enumerate(["ab", "ac", "cb", "bc"]):
        script.message(sender, receiver, "m", str(number))
    found = of_events(
        tab,
        Columns(Execution(script.builder.build())),
        """Promise.all(
          ["motif(broadcast)", "motif(gather)", "motif(request)", "motif(request) b send", "concurrent(b:0)"]
          .map((query) => modules.search.find(events, query)))
          .then((all) => all.map(({ found }) => found.map((event) => events.name(event)).join(" ")))""",
    )
    assert found == ["a:0 b:0 a:1 c:0", "a:0 b:0 c:1 b:1", "c:1 b:1 b:2 c:2", "b:2", "a:1 c:0 c:1"]


def test_lanes_are_ordered_hidden_and_grouped(tab: Tab) -> None:
    wishes = {
        "": "0 1 2 3",
        "n2 *": "1 0 2 3",
        "-n*": "2 3",
        "[c*] n1": "2,3 0",
        "c(": "3",
        "n.": "",
    }
    arrange = """(wishes) => wishes.map((wish) =>
      modules.layout.arrangeLanes(wish, ["n1", "n2", "c1", "c("], [0, 1, 2, 3]).map((row) => row.members).join(" "))"""
    assert computed(tab, arrange, list(wishes)) == list(wishes.values())


def test_operations_overlap_on_the_axis_only_if_they_did(tab: Tab) -> None:
    s = Script(("a", "b"))
    for process, kind in (
        ("a", "invoke"),
        ("a", "ok"),
        ("b", "invoke"),
        ("a", "invoke"),
        ("b", "ok"),
        ("a", "ok"),
    ):
        s.event(process, kind, f="read")
    x = of_events(
        tab, Columns(Execution(s.builder.build())), "[...modules.axis.orderAxis(events).x]"
    )
    assert x == sorted(set(x))


def test_a_message_that_a_step_receives_carries_the_story(tab: Tab) -> None:
    s = Script(("a", "b"))
    for identity in "123":
        s.message("a", "b", "ping", identity)
    bold = (
        "modules.story.storyMessages({ events, story: [{ event: 1, message: [0, 1] }, { event: "
        "5 }] })"
    )
    assert of_events(tab, Columns(Execution(s.builder.build())), bold) == [[0, 1], [4, 5]]


PLACE_STEP = """({ label, taken }) => {
  const pen = document.createElement("canvas").getContext("2d");
  const labels = new modules.labels.Labels(pen, { x: 0, y: 0, width: 300, height: 600 });
  labels.take({ x: 0, y: 0, width: 300, height: taken });
  const painted = [];
  pen.fillText = (text, x) => painted.push([text, x + pen.measureText(text).width]);
  modules.story.placeSteps({
    pen, labels, left: 0, right: 300, x: () => 150, story: [{ event: 0, label }], colours: { sans: "sans-serif" },
    lane: new Map([[0, { wire: 20 }]]), laneOf: () => 0, events: { partner: new Map() },
  }, new Set())();
  return painted;
}"""
"""Labels a step at the top of 300 by 600 pixels, whose upper part is taken. Returns each line and
its right edge."""
LONG_LABEL = (
    "receives a vote request from n1, votes no on t7, because: k2 is locked by t7, message 4"
)


@pytest.mark.parametrize(
    ("label", "taken"),
    [(LONG_LABEL, 500), (LONG_LABEL, 550), ("f" * 150, 30)],
    ids=["far", "flat", "one word"],
)
def test_a_step_has_its_whole_label_if_there_is_room_anywhere(
    tab: Tab, label: str, taken: int
) -> None:
    lines, right_edges = zip(
        *computed(tab, PLACE_STEP, {"label": label, "taken": taken}), strict=True
    )
    assert "".join(lines).replace(" ", "") == label.replace(" ", "")
    assert max(right_edges) <= 300


def test_a_label_without_room_is_truncated_and_not_dropped(tab: Tab) -> None:
    ((line, _),) = computed(tab, PLACE_STEP, {"label": LONG_LABEL, "taken": 580})
    assert line.endswith("…")
    assert LONG_LABEL.startswith(line[:-1])
    assert len(line) > 15


def test_a_long_search_lets_the_browser_work_and_misses_no_event(tab: Tab) -> None:
    script = Script(("a", "b"))
    for k in range(12_000):
        script.event("ab"[k % 2], "internal")
    search = """(async () => {
      let hasWorked = false;
      modules.packing.pause().then(() => { hasWorked = true; });
      const { found } = await modules.search.find(events, "internal");
      return [hasWorked, found];
    })()"""
    columns = Columns(Execution(script.builder.build()))
    assert of_events(tab, columns, search) == [True, list(range(12_000))]
