"""Each subject opens on its textbook picture, healthy or broken, simulated or from a table."""

import re
from itertools import pairwise

import pytest

import tracekit
from tests.report.first_screen import HEIGHT, WIDTH, find_flaws, look
from tests.report.panel import read_panel
from tracekit.protocols import Simulation, protocols

pytestmark = pytest.mark.slow

READ_VALUES = """(rows) => Object.fromEntries(rows.map((row) => [
  row.querySelector(".name").textContent,
  [...row.querySelectorAll(".state > text:not(.caption)")].map((text) => text.textContent),
]))"""
READ_LOGS = """(rows) => Object.fromEntries(rows.map((row) => [
  row.cells[0].textContent,
  [...row.cells].slice(1).map((cell) => (cell.matches(".note") ? "|" : cell.textContent)).filter(Boolean).join(" "),
]))"""
READ_CALLS = """(calls) => calls.map((call) => {
  const { left, right } = call.querySelector("rect").getBoundingClientRect();
  const tick = call.querySelector(".point").getBoundingClientRect().x;
  return { text: call.querySelector("title").textContent, left, right, tick };
})"""
READ_ARROWS = """(arrows) => arrows.map(({ dataset }) => [dataset.from, dataset.to]
  .map((event) => document.querySelector(`[data-event="${event}"] text`).textContent))"""

# Each table has a header, a description, and rows. A row with "good/bad" differs in the two runs.
STORE = (
    "ms,node,what,key,value",
    ["* => process={node} key={key} value={value} time={ms}ms",
     "what=put => write took=0", "what=get => read took=0"],
    "1,a,put,x,1 2,a,put,x,2 3,b,get,x,2 4,b,get,x,2/1",
)  # fmt: skip
TIMED_STORE = (
    "start,end,client,op,key,value,status",
    None,
    ("0,9,a,put,x,1,ok 1,8,b,put,x,2,ok 10,11,b,get,x,1,ok "
     + " ".join(f"{10 * k},{10 * k + 1},a,put,y,{k},ok" for k in range(2, 40))
     + " 205,207,c,put,y,99,timeout 305,306,b,get,y,99,ok 307,308,c,put,y,98,timeout"),
)  # fmt: skip
STALE_STORE = (STORE[0], STORE[1], "1,a,put,x,1 2,a,put,x,2 3,b,get,x,1 4,b,get,x,2")
REPLICAS = (
    "ms,node,what,key,value",
    ["* => process={node} key={key} value={value} time={ms}ms",
     "what=put => write took=0", "what=holds => state"],
    ("1,a,put,x,1 2,a,holds,x,1 3,b,put,x,2 4,b,holds,x,2 5,a,holds,x,2 6,b,holds,x,2/1 "
     "9000,a,holds,x,2 9001,b,holds,x,2/1"),
)  # fmt: skip
RAFT = (
    "ms,node,what,term,index",
    ["* => process={node} term={term} time={ms}ms", "what=leads => leader",
     "what=appends => entry index={index} entry_term={term}", "what=commits => commit index={index}"],
    ("1,a,leads,1, 2,a,appends,1,1 3,b,appends,1,1 4,a,commits,1,1 5,b/c,leads,2, "
     "6,b/c,appends,2,2/1"),
)  # fmt: skip
SNAPSHOT = (
    "node,what,peer,id,amount",
    ["* => process={node} peer={peer} message={id}", "what=records => record value={amount}",
     "what=sends => send amount={amount}", "what=gets => receive amount={amount}"],
    ("a,records,,,10 a,sends,b,m,3 b,records/gets,/a,/m,10/3 b,gets/records,a/,m/,3/13 "
     "c,records,,,10 d,records,,,10"),
)  # fmt: skip
CLOCKS = (
    "node,what,id,time,vector",
    ["* => process={node} message={id} lamport={time} vclock={vector}",
     "what=sends => send", "what=gets => receive"],
    'a,sends,m,1,"[1,0]" b,gets,m,2,"[1/0,1]"',
)  # fmt: skip


@pytest.fixture
def show(tab, tmp_path):
    """Opens a result's report in both themes, and requires a flawless first screen."""

    def show_(result, is_broken):
        assert result.exit_code == int(is_broken)
        result.write_html(tmp_path / "page.html")
        for theme in ("dark", "light"):
            tab.open(tmp_path / "page.html", width=WIDTH, height=HEIGHT, theme=theme)
            tab.drawn()
            seen = look(tab, tab.page.locator("article:visible").get_attribute("id"))
            assert list(find_flaws(seen)) == []
        return seen

    return show_


@pytest.fixture
def simulated(show):
    def simulate(name, mutant=None, seed=0, operations=1000):
        protocol = protocols()[name]
        network = protocol.networks[0]
        settings = Simulation(
            protocol.default_nodes, seed, network, mutant=mutant, operations=operations
        )
        return show(tracekit.analyze(protocol.simulate(settings, None)), bool(mutant))

    return simulate


@pytest.fixture
def described(show, tmp_path):
    def describe(table, is_broken, **options):
        header, lines, rows = table
        chosen = re.sub(r"(\w*)/(\w*)", r"\2" if is_broken else r"\1", rows)
        (tmp_path / "run.csv").write_text("\n".join([header, *chosen.split(), ""]))
        result = tracekit.analyze(tmp_path / "run.csv", lines=lines, accept=True, **options)
        return show(result, is_broken)

    return describe


def count_events_in_view(tab):
    return int(tab.text(".note").partition(" of ")[0].replace(",", ""))


def list_texts(tab):
    return [shape.text for shape in tab.picture() if shape.text]


def read_values(tab):
    return tab.page.locator(".values .replica").evaluate_all(READ_VALUES)


def read_agreement(tab):
    return tab.page.locator(".values :is(.agree, .differ) text").all_text_contents()


def read_linearization(tab):
    """The calls in the order of their ticks. Each tick must lie within its bar."""
    calls = tab.page.locator(".linearization .operation").evaluate_all(READ_CALLS)
    ticked = sorted(calls, key=lambda call: call["tick"])
    assert all(call["left"] < call["tick"] < call["right"] for call in ticked)
    return ticked


def read_arrows(tab, kind):
    return tab.page.locator(f".sessions .{kind}").evaluate_all(READ_ARROWS)


def read_logs(tab):
    """Each server's entries, with a bar before those of each step."""
    figure = tab.page.locator(".server-logs").bounding_box()
    lanes = tab.page.locator(".lanes").bounding_box()
    assert lanes["y"] + lanes["height"] <= figure["y"]
    assert figure["y"] + figure["height"] <= HEIGHT
    assert tab.page.locator(".moment").evaluate("pane => pane.scrollWidth <= pane.clientWidth")
    return tab.page.locator(".server-logs tbody tr").evaluate_all(READ_LOGS)


def list_final_logs(tab):
    return {
        process: text for (_, process, column), text in read_panel(tab).items() if column == "log"
    }


# Causal and strong consistency


@pytest.mark.parametrize(
    ("model", "picture"), [("causal", "Order of operations"), ("linearizable", "History")]
)
def test_a_stores_table_opens_on_its_graph_or_history(described, model, picture):
    assert described(STORE, True, expect=model)["tab"] == picture


def test_a_linearizable_table_opens_where_a_timed_out_write_took_effect(tab, described):
    assert described(TIMED_STORE, False)["tab"] == "History"
    texts = [call["text"] for call in read_linearization(tab)]
    at = texts.index("c: write 99 ?")
    assert texts[at - 1 : at + 3] == ["a: write 30", "c: write 99 ?", "b: read → 99", "a: write 31"]
    assert "Left out: 1 call that failed or had no effect" in tab.text(".moment figcaption")

    tab.press("earlier")
    assert "c: write 99 ?" not in [call["text"] for call in read_linearization(tab)]
    tab.page.get_by_label("Key", exact=True).select_option("key x")
    tab.page.wait_for_url(re.compile(r"key=key\+x"))
    tab.page.reload()
    tab.drawn()
    assert [call["text"] for call in read_linearization(tab)] == [
        "b: write 2",
        "a: write 1",
        "b: read → 1",
    ]
    assert tab.page.locator(".linearization .state text").all_text_contents() == ["nil", "2", "1"]


def test_a_key_without_an_order_says_so(tab, described, monkeypatch):
    monkeypatch.setattr("tracekit.report.html.linearizations.linearize", lambda *_: {})
    described(STORE, False, expect="linearizable")
    assert tab.text(".moment figcaption").startswith("No order was found for key x within")
    tab.press("All processes")
    assert count_events_in_view(tab) >= 4
    assert any("read x" in text for text in list_texts(tab))


@pytest.mark.parametrize("table", [STORE, STALE_STORE], ids=["linearizable", "stale"])
def test_a_causal_table_opens_on_its_sessions(tab, described, table):
    assert described(table, False, expect="causal")["tab"] == "Sessions"
    first = "1" if table is STALE_STORE else "2"
    assert sorted(read_arrows(tab, "reads-from")) == [
        [f"writes {first} to x", f"reads {first} from x"],
        ["writes 2 to x", "reads 2 from x"],
    ]
    marked = tab.page.locator(".sessions .marked text").all_text_contents()
    assert marked == (["reads 1 from x"] if table is STALE_STORE else [])
    if marked:
        assert ["writes 2 to x", "reads 1 from x"] in read_arrows(tab, "real-time")


def test_a_cause_that_only_names_the_server_opens_on_the_history(tab, simulated):
    assert simulated("abd", "sloppy-quorum")["tab"] == "History"
    assert tab.page.locator(".folded").count() == 0
    tab.page.locator(".operation.wrong rect").click(position={"x": 3, "y": 3})
    tab.page.wait_for_url(re.compile("e=c3:163"))
    tab.page.reload()
    tab.drawn()
    assert tab.text(".tabs [aria-pressed=true]") == "History"


def test_a_story_with_servers_opens_on_its_own_events(tab, simulated):
    assert simulated("causal-kv", "dependencies-unchecked", 4)["tab"] == "All processes"
    assert count_events_in_view(tab) < 20
    assert "request" not in tab.text(".legend")
    tab.page.keyboard.press("ArrowRight")
    tab.page.wait_for_url(re.compile("step=1$"))
    assert count_events_in_view(tab) < 20

    tab.press("unfold the other events")
    tab.says(".legend", "request")
    tab.page.wait_for_url(re.compile("w="))
    tab.page.reload()
    tab.drawn()
    assert count_events_in_view(tab) > 1000
    tab.press("fold the other events")
    tab.says(".note", "unfold the other events")
    tab.page.keyboard.press("w")
    tab.says(".note", re.compile(r"^([\d,]+) of \1 events"))


def assert_lanes_are_readable(tab):
    tab.press("All processes")
    tab.says(".legend", "request")
    assert 40 < count_events_in_view(tab) < 100
    assert any(text.startswith("write k") for text in list_texts(tab))


def test_a_linearizable_store_opens_where_its_calls_overlap(tab, simulated):
    assert simulated("abd", operations=200)["tab"] == "History"
    calls = read_linearization(tab)
    assert len(calls) > 8
    assert any(other["left"] < one["right"] for one, other in pairwise(calls))
    value = None
    for call in calls:
        _, verb, *_, argument = call["text"].removesuffix(" ?").split()
        assert verb == "write" or value in (None, argument)
        value = argument
    assert_lanes_are_readable(tab)


def test_a_causal_store_opens_on_the_read_that_is_not_linearizable(tab, simulated):
    assert simulated("causal-kv", operations=200)["tab"] == "Sessions"
    arrows = read_arrows(tab, "reads-from")
    assert len(arrows) > 3
    assert all(write.split()[1::2] == read.split()[1::2] for write, read in arrows)
    (read,) = tab.page.locator(".sessions .marked text").all_text_contents()
    assert read.replace("reads", "read") in tab.text(".sessions .callout")
    assert_lanes_are_readable(tab)


# Eventual consistency


def test_replicas_that_part_open_on_the_values_of_a_key(tab, simulated):
    assert simulated("eventual-kv", "non-commutative-merge")["tab"] == "Replicas"
    assert tab.text(".moment figcaption").startswith("The value of k8 at each replica")
    values = read_values(tab)
    assert values["n1"][:4] == ["212", "247", "256", "256"]
    assert values["n3"][:4] == ["212", "256", "247", "247"]
    assert tab.page.locator(".values .write title").all_text_contents() == [
        "c4 write 247",
        "c1 write 256",
    ]
    assert read_agreement(tab) == ["agree", "differ", "agree", "differ", "agree"]
    assert tab.page.locator(".values .differ.wrong").count() == 1


def test_healthy_replicas_show_their_longest_difference_and_end_agreed(tab, simulated):
    assert simulated("eventual-kv", seed=1)["tab"] == "Replicas"
    assert read_agreement(tab)[-2:] == ["differ", "agree"]
    assert len({values[-1] for values in read_values(tab).values()}) == 1
    assert tab.page.locator(".values .fault text").all_text_contents() == [
        "down: n2",
        "down: n2",
        "down: n1",
    ]
    assert "ends where they agree for good" in tab.text(".moment figcaption")
    assert tab.page.locator(".values .wrong").count() == 0


@pytest.mark.parametrize(
    ("is_broken", "last", "end"), [(False, "2", "agree"), (True, "1", "differ")]
)
def test_a_table_of_replicas_opens_on_their_values(tab, described, is_broken, last, end):
    assert described(REPLICAS, is_broken, expect="eventual", settle="5s")["tab"] == "Replicas"
    assert read_values(tab) == {"a": ["1", "2", "2"], "b": ["2", last, last]}
    assert read_agreement(tab)[-1] == end


# Raft


def test_a_story_that_changes_logs_shows_them_after_each_step(tab, simulated):
    simulated("raft", "commit-older-term")
    logs = read_logs(tab)
    assert logs["n2"] == "| ends at 42 | t1 | t1 t1 | t1 t1 | t1 t1 t2 | t1 t1 t2"
    assert logs["n1"] == " ".join(["| ends at 19"] * 6)
    assert tab.page.locator(".server-logs .step").all_text_contents() == list("123456")


def test_a_vote_shows_the_logs_that_it_compares(tab, simulated):
    simulated("raft", "vote-without-log-check", 1)
    last = {name: log.rpartition("|")[2].split() for name, log in read_logs(tab).items()}
    assert (len(last["n1"]), len(last["n3"])) == (1, 5)


def test_a_table_of_raft_shows_the_entry_that_a_leader_lacks(tab, described):
    described(RAFT, True)
    assert read_logs(tab) == {"a": "| t1 | t1 | t1", "b": "| t1 | t1 | t1", "c": "| ? | empty | t2"}


def test_healthy_raft_shows_the_logs_below_its_leaders(tab, simulated, described):
    assert simulated("raft", operations=100)["tab"] == "Leaders"
    assert len(list_final_logs(tab)) == 5
    assert described(RAFT, False)["tab"] == "Leaders"
    assert list_final_logs(tab) == {"a": "1 t1", "b": "1 t1, 2 t2"}
    assert tab.page.locator(".states .entry").first.is_visible()


# Snapshots


def assert_cut_crosses_all_lanes(tab, count):
    assert "unfold" not in tab.text(".note")
    assert tab.page.locator(".ledger .equation:visible").count() == 1
    lanes = tab.page.locator(".lanes").bounding_box()
    grips = [one.get("d") for one in tab.picture() if "h7v14" in one.get("d", "")]
    places = [tuple(map(float, re.findall(r"-?[\d.]+", grip)[:2])) for grip in grips]
    assert len(places) == count
    assert all(40 < x < lanes["width"] - 20 for x, _ in places)
    assert max(y for _, y in places) > 0.7 * lanes["height"]


@pytest.mark.parametrize("mutant", [None, "marker-after-message", "recorded-twice"])
def test_a_simulated_snapshot_opens_on_its_cut(tab, simulated, mutant):
    simulated("chandy-lamport", mutant)
    assert_cut_crosses_all_lanes(tab, 4)
    if mutant == "marker-after-message":
        assert tab.text(".ledger:visible tbody th") == "n4 → n3"


@pytest.mark.parametrize("is_broken", [False, True])
def test_a_table_of_a_snapshot_opens_on_its_cut(tab, described, is_broken):
    described(SNAPSHOT, is_broken)
    assert_cut_crosses_all_lanes(tab, 4)


# Clocks


def test_a_healthy_simulation_has_its_short_vectors_at_its_events(tab, simulated):
    simulated("causal-broadcast", operations=200)
    assert 20 < count_events_in_view(tab) < 50
    assert sum(bool(re.fullmatch(r"\[\d+,\d+,\d+]", text)) for text in list_texts(tab)) > 20


def test_a_simulation_with_a_wrong_vector_shows_it(tab, show):
    protocol = protocols()["causal-broadcast"]
    settings = Simulation(3, 0, protocol.networks[0], operations=50)
    frame = protocol.simulate(settings, None).to_pandas()
    row = frame.index[frame.kind == "receive"][5]
    frame.at[row, "vclock"] = [0 * count + 1 for count in frame.at[row, "vclock"]]
    show(tracekit.analyze(frame, checks=["clock.vector"]), True)
    assert "[1,1,1]" in list_texts(tab)


@pytest.mark.parametrize(("is_broken", "vector"), [(False, "[1,1]"), (True, "[0,1]")])
def test_a_table_of_clocks_shows_vectors_rather_than_lamport_times(
    tab, described, is_broken, vector
):
    described(CLOCKS, is_broken)
    assert {"[1,0]", vector} <= set(list_texts(tab))


# Moving on


def test_one_key_passes_the_repeats_of_a_finding_and_a_link_leads_to_the_charts(tab, simulated):
    simulated("chandy-lamport", "non-fifo-channel")
    for key, article in [
        ("N", "channel.fifo/2"),
        ("n", "snapshot.chandy-lamport/1"),
        ("p", "channel.fifo/1"),
    ]:
        tab.page.keyboard.press(key)
        tab.drawn(article)
    tab.page.locator(".tabs").get_by_role("link", name="Charts").click()
    tab.drawn("charts")
    assert tab.page.locator(".chart:visible").count() > 0
