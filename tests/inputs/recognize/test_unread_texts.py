"""An unknown log gets a proposal with every kind of line, which is ready to be filled in."""

import codecs
import gzip
import random
import re
import tomllib

import pyarrow as pa
import pytest
from click.testing import CliRunner

import tracekit
from tracekit.cli.main import tracekit_command
from tracekit.inputs.read.descriptions.matching.templates import compile_line
from tracekit.inputs.read.drafts.line_shapes import find_shapes
from tracekit.inputs.read.language.description import Description
from tracekit.inputs.read.language.line import parse_line
from tracekit.inputs.recognize.unread import texts
from tracekit.inputs.whole import unread
from tracekit.inputs.whole.unread import propose_unread
from tracekit.trace.provenance.proposals import SHOWN_KINDS

LOG = (
    "10:00:01 INFO k1 ist's in Runde 4\n10:00:02 INFO k2 wartet auf $HOME\n"
    "10:00:03 WARN k2 ist's in Runde 4\n"
)
PIECES = [
    *re.findall(
        r"\S+",
        "ab cd A B T3 n1 7 -1 2.5ms 10:00:01 INFO [1,2] {a:1} {x} {} {x...} ... .. "
        "=> \\n größe 节点 节点1 x_y ٣",
    ),
    *"{}[]()<>\"'\\.,:;=-*#|/@?\t\x1b\x00\xa0\u2003\u202e→",
    *" " * 25,
]


def run(*arguments):
    return CliRunner().invoke(tracekit_command, list(map(str, arguments)), standalone_mode=False)


def templates(lines):
    return [shape.template for shape in find_shapes(lines)]


def assert_templates_match(lines):
    for shape in find_shapes(lines):
        line = parse_line(f"{shape.template} => event")
        own = [lines[position] for position in shape.lines]
        assert shape.template.isprintable() and not line.placeholders and line.height == 1, own
        assert compile_line(line, Description((line,))).found.found_in(pa.array(own)).all(), (
            shape.template,
            own,
        )


def random_lines(seed):
    rng = random.Random(seed)
    lines = []
    for _ in range(60):
        pieces = rng.choices(PIECES, k=rng.choice([2, 5, 9, 14]))
        position = rng.randrange(len(pieces))
        for _ in range(3):
            pieces[position] = rng.choice(PIECES[:8])
            lines.append("".join(pieces))
    return lines


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3))
def test_every_template_matches_the_lines_that_it_was_made_from(seed):
    assert_templates_match(random_lines(seed))


def test_long_lines_get_valid_templates():
    assert_templates_match(
        ["a=1 " * 500, "word " * 500, "x" * 5000, "{" * 100 + "a", "lengthy-word-" * 40 + " b" * 99]
    )


@pytest.mark.parametrize(
    ("lines", "expected"),
    [
        (["[2025-01-02 10:00:00.5] [INFO] n1 at [1, 0] id=9f-3a"], ["{} at {} id={}"]),
        (["2025-01-02 10:00:00,123 - WARN - S1 wins T2"], ["S{} wins T{}"]),
        (["sent by A", "sent by B"], ["sent by {}"]),
        (["got 1 back", "got nil back"], ["got {} back"]),
        (["n1 enters cs", "n1 leaves cs"], ["{} enters cs", "{} leaves cs"]),
        (
            [f"{who} {does}" for who in ("ann", "bob", "eve") for does in ("locks", "unlocks")],
            ["{} locks", "{} unlocks"],
        ),
        (["=====", ""], []),
        (["cache is {'a': 'b'}", "cache is {'a': 'b', 'c': [1]}"], ["cache is {}"]),
        (['said "no way" (too late)', "said 'ok' (a, b)"], ["said {} {}"]),
        (["[Boss] it's Ann's turn (clock: 3)"], ["[Boss] it's Ann's turn (clock: {})"]),
        (['at=3 msg="door opened"'], ['at={} msg="door opened"']),
        (["Phase1b for 7", "Phase2b for 7"], ["Phase1b for {}", "Phase2b for {}"]),
        (["step1 of 7", "undo of 7", "redo of 7"], ["{} of {}", "undo of {}", "redo of {}"]),
        (["STEP1 of 7", "UNDO of 7"], ["{} of {}", "UNDO of {}"]),
    ],
)
def test_values_become_placeholders(lines, expected):
    assert templates(lines) == expected


def test_shapes_do_not_depend_on_the_language():
    lines = [
        f"{who} became {role} in term 1"
        for who in ("ann", "bob", "eve")
        for role in ("leader", "follower")
    ]
    foreign = templates(codecs.encode(line, "rot13") for line in lines)
    assert [codecs.decode(template, "rot13") for template in foreign] == templates(lines)


@pytest.mark.slow
@pytest.mark.parametrize(("options", "code"), [((), 2), (("--from", "infer"), 3)])
def test_a_shown_line_needs_only_names_and_a_verb(tmp_path, options, code):
    (tmp_path / "a.log").write_text(LOG)
    result = run("analyze", tmp_path / "a.log", *options)
    assert result.return_value == code and "--accept` saves this as a.toml" in result.output
    line = re.search("2 × (.*Runde.* => VERB)", result.output)[1]
    edited = line.format("{process}", "{term}").replace("VERB", "leader")
    output = run("analyze", tmp_path / "a.log", "--line", edited).output
    assert "k1 and k2 both led term 4" in output


@pytest.mark.slow
def test_many_files_share_one_screen_and_one_proposal(tmp_path):
    chatter = "".join(f"{'bla ' * length}1\n" for length in range(1, 30))
    for number in range(12):
        (tmp_path / f"{number}.log").write_text(chatter)
    (tmp_path / "last.log.gz").write_bytes(
        gzip.compress(b"\x1b[31mganz selten\x1b[0m und ziemlich \x07 laut 5\n")
    )
    output = run("analyze", tmp_path).output
    assert output.count("error[TK201]") == output.count("PROPOSED") == 1
    assert len(output.splitlines()) <= 40
    with pytest.raises(tracekit.TracekitError) as error:
        tracekit.analyze(tmp_path)
    assert error.value.proposal.name == f"{tmp_path.name}.toml"
    assert "ganz selten und" in tomllib.loads(error.value.proposal.text)["lines"]


def analyze_with(folder, mapping):
    (folder / "a.toml").write_text(mapping, encoding="utf-8")
    return tracekit.analyze(folder / "a.log", format=folder / "a.toml")


@pytest.mark.slow
def test_infer_prints_the_proposal_which_works_once_it_is_filled_in(tmp_path):
    proposal = propose(tmp_path, LOG.splitlines())
    table = run("convert", tmp_path / "a.log", "--infer").stdout
    assert table == proposal.text and "# 2 × k1 ist's in Runde 4" in table
    assert tomllib.loads(table) == {
        "lines": {"{} ist's in Runde {}": "VERB", "{} wartet auf $HOME": "VERB"}
    }
    named = table.replace("\"{} ist's in Runde {}", "\"{process} ist's in Runde {term}")
    half_filled = named.replace('"VERB"', '"leader"', 1)
    for unfilled in (table, half_filled):
        with pytest.raises(tracekit.TracekitError, match="replace VERB"):
            analyze_with(tmp_path, unfilled)
    assert analyze_with(tmp_path, half_filled.replace('"VERB"', '"ignore"')).exit_code == 1


def test_only_likely_kinds_on_the_screen_have_to_be_filled_in(tmp_path):
    meanings = tomllib.loads(propose(tmp_path, CHATTER * 2).text)["lines"].values()
    assert list(meanings).count("VERB") == SHOWN_KINDS < len(meanings)
    proposal = propose(tmp_path, ["Welcome", "n1 leads term 1"])
    assert tomllib.loads(proposal.text)["lines"] == {"{} leads term {}": "VERB", "Welcome": ""}


def test_only_the_start_of_a_large_log_is_surveyed(tmp_path, monkeypatch):
    monkeypatch.setattr(texts, "MAX_BYTES", len(LOG) + 20)
    proposal = propose(tmp_path, LOG.splitlines() * 100)
    assert proposal.summary == "2 kinds of line in the first 3 lines"


def test_a_skipped_file_is_not_surveyed(tmp_path, monkeypatch):
    monkeypatch.delattr(unread, "TextSample")
    (tmp_path / "a.log").write_text(LOG)
    (tmp_path / "run.jsonl").write_text('{"process": "a", "kind": "internal"}\n')
    assert "skipped" in run("analyze", tmp_path).output


def propose(folder, lines):
    (folder / "a.log").write_text("\n".join([*lines, ""]))
    return propose_unread([folder / "a.log"])


def suggest(folder, lines):
    """Returns the lines of the proposal for a log."""
    proposal = propose(folder, lines)
    assert max(map(len, proposal.lay_out())) <= 100
    return [kind.line for kind in proposal.kinds]


CHATTER = [f"{'bla ' * length}1" for length in range(1, 16)]


def test_rare_events_are_shown_before_common_chatter_and_messages(tmp_path):
    sends = [f"n1 sent {'big ' * length}bread to n2" for length in range(14)]
    rare = ["n1 got a marker from n2", "n1 applies entry 4", "n1 leads term 3", "S1 T1 commit 0 1"]
    lines = suggest(tmp_path, ["Welcome", *(CHATTER + sends) * 5, *rare * 2])
    assert len(lines) == len(CHATTER + sends + rare) + 1 - 12  # Hidden chatter shares its words.
    assert {f"{template} => VERB" for template in templates(rare)} < set(lines[:SHOWN_KINDS])
    assert lines[-1] == "Welcome => VERB"


def test_the_mapping_keeps_only_the_first_words_of_unlikely_lines(tmp_path):
    lines = ["n1 leads term 3 password=hushone", "connecting with the key hushtwo", "pin=hushthree"]
    hidden = ["user 7 has typed in hushfour"]
    proposal = propose(tmp_path, [*CHATTER * 2, *lines, *hidden])
    assert "hush" not in proposal.text + "".join(proposal.lay_out(in_full=True))
    saved = tomllib.loads(proposal.text)["lines"]
    assert {"{} leads term {} password=", "connecting with the", "user {} has typed"} < set(saved)


def test_a_template_is_saved_after_a_longer_one_that_contains_it(tmp_path):
    proposal = propose(tmp_path, ["n1 votes for n2"] * 3 + ["n1 votes for n2 in vain"] * 2)
    saved = list(tomllib.loads(proposal.text)["lines"])
    assert saved == ["{} votes for {} in vain", "{} votes for {}"]


@pytest.mark.parametrize(("banner", "is_lab"), [("Test (3A): election", True), ("hello", False)])
def test_only_a_raft_lab_is_told_to_print_its_state(tmp_path, banner, is_lab):
    proposal = propose(tmp_path, [banner, "S1 leads term 3"])
    assert ("tracekit record raft" in str(proposal)) == is_lab


@pytest.mark.slow
@pytest.mark.parametrize(("chatter", "is_guess"), [(0, True), (60, False)])
def test_a_fruitless_guess_is_offered_only_if_it_read_much_of_the_log(tmp_path, chatter, is_guess):
    lines = ["S0 became leader for term 1", "S1 became leader for term 2", "S2 is now the boss"]
    propose(tmp_path, [f"10:00:00 {line}" for line in [*lines, *["oven 1 is hot"] * chatter]])
    result = run("analyze", tmp_path / "a.log")
    assert result.return_value == 3 and result.output.count("PROPOSED") == 1
    assert ("saves this guess as a.toml" in result.output) == is_guess
    assert ("60 × oven {} is hot => VERB" in result.output) != is_guess


@pytest.mark.parametrize("time", ["", "10:00:00 "])
def test_compiler_output_comes_last_and_stack_frames_are_only_counted(tmp_path, time):
    build = ["warning: 2 unused imports", "  --> src/oven.rs:3:5", "Welcome to the bakery"]
    dump = ["main.bake(0xc01)", "\t/src/oven.go:12 +0x1d"] * 4
    events = [f"{time}oven {n} is hot" for n in range(3)]
    proposal = propose(tmp_path, build + events + dump)
    assert proposal.kinds[0].line == "oven {} is hot => VERB"
    assert "bake(" not in proposal.text and "such as stack traces" in str(proposal)


def test_a_json_record_is_listed_by_its_message(tmp_path):
    record = '{"ts":1,"level":"info","msg":"oven lit","heat":{"top":200}}'
    assert suggest(tmp_path, [record] * 2) == ['msg="oven lit" => VERB']


DUMPS = {
    "go": [
        "SIGQUIT: quit",
        "PC=0x46e1a1 m=0 sigcode=0",
        "",
        "goroutine 1 [running]:",
        "main.bake(0xc01)",
        "\t/src/oven.go:12 +0x1d",
        "rax    0xca",
    ],
    "java": [
        'Exception in thread "main" java.lang.IllegalStateException: cold',
        "\tat shop.Oven.bake(Oven.java:12)",
    ],
    "python": [
        "Traceback (most recent call last):",
        '  File "oven.py", line 12, in bake',
        "    heat(oven)",
        "ValueError: too cold",
    ],
    "registers": ["10:00:00 RAX: 0000000000000001 RBX: ffff8801d9a3c000"] * 2,
    "numbers": ["10:00:00 cpu 1 2 3 4 5 6"] * 2,
}


@pytest.mark.parametrize("name", DUMPS)
def test_a_dump_gets_no_template(tmp_path, name):
    events = ["10:00:00 oven 1 is hot"] * 2
    assert suggest(tmp_path, events + DUMPS[name]) == ["oven {} is hot => VERB"]
    assert propose(tmp_path, DUMPS[name]) is None


def test_a_line_of_keys_and_numbers_gets_a_template(tmp_path):
    assert suggest(tmp_path, ["oven=1 heat=200"]) == ["oven={} heat={} => VERB"]


def test_a_line_with_one_word_besides_its_values_is_listed(tmp_path):
    lines = (f"[p{n % 3} @ L{n}] <- bob #{n} 'hi {n}' (stamped {n})\n" for n in range(30))
    (tmp_path / "chat.txt").write_text("".join(lines))
    assert [kind.count for kind in propose_unread([tmp_path / "chat.txt"]).kinds] == [30]
