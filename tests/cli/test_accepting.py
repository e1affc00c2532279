"""What ``--accept`` and ``accept=`` do with a guessed mapping, and what happens without them."""

import json
import subprocess
import sys
from pathlib import Path

import pandas as pd
import pytest

import tracekit
from tests.support.commands import run_here

pytestmark = pytest.mark.usefixtures("in_own_folder")

HEADER = "thread,method,key,value,start_ms,end_ms\n"
WRITES = "c1,SET,x,1,100,110\nc1,SET,x,2,200,210\n"
FRESH = f"{HEADER}{WRITES}c2,GET,x,2,300,310\n"
STALE = f"{HEADER}{WRITES}c2,GET,x,1,300,310\n"


def command(*arguments):
    done = run_here(arguments, Path.cwd())
    return done.returncode, " ".join((done.stdout + done.stderr).split())


def write(text, name="calls.csv"):
    Path(name).write_text(text)
    return name


def test_a_guess_that_would_hold_does_not_pass():
    code, output = command("analyze", write(FRESH))
    assert code == 3 and "WOULD HOLD linearizable" in output and "HOLDS" not in output
    assert "2 × method=SET => write" in output and "1 × method=GET => read" in output
    assert "If these lines are right, add --accept" in output
    assert not Path("calls.toml").exists()


def test_a_violation_of_a_guess_is_shown_in_full_but_only_suspected():
    code, output = command("analyze", write(STALE))
    assert code == 3 and "SUSPECTED consistency.linearizable" in output
    assert "c2 read 1 from x" in output and "(calls.csv:4)" in output and "VIOLATED" not in output


def test_the_saved_mapping_decides_the_next_run():
    code, output = command("analyze", write(FRESH), "--accept")
    assert code == 0 and "--from calls.toml" in output
    assert command("analyze", write(STALE, "next.csv"), "--from", "calls.toml")[0] == 1


def test_accepting_the_same_guess_again_is_no_conflict():
    command("analyze", write(FRESH), "--accept")
    code, output = command("analyze", write(STALE), "--accept")
    assert code == 1 and "NOT SAVED" not in output


@pytest.mark.parametrize("own", ['[lines]\n"method=SET" = "write"\n', "not [ TOML"])
def test_a_file_that_differs_is_never_replaced(own):
    write(own, "calls.toml")
    code, output = command("analyze", write(FRESH), "--accept")
    assert code == 0 and "NOT SAVED calls.toml is already there and differs" in output
    assert Path("calls.toml").read_text() == own


def test_a_mapping_is_never_saved_as_the_settings():
    command("analyze", write(FRESH, "tracekit.csv"), "--accept")
    assert [path.name for path in Path.cwd().glob("*.toml")] == ["log.toml"]


def test_a_corrected_guess_is_still_a_guess():
    name = write(STALE.replace("thread", "agent"))
    assert command("analyze", name, "--line", "* => process={agent}")[0] == 3
    code, output = command("analyze", name, "--line", "* => process={agent}", "--accept")
    assert code == 1 and "replace --accept and --line with: --from calls.toml" in output
    assert command("analyze", name, "--from", "calls.toml")[0] == 1


def test_an_open_question_survives_accepting():
    name = write(STALE.replace("c1,SET,x,2", "c1,stash,x,2"))
    assert command("analyze", name, "--accept")[0] == 3
    assert command("analyze", name, "--from", "calls.toml")[0] not in (0, 1)


def test_a_baseline_cannot_accept_a_suspicion():
    command("analyze", write(STALE), "--accept", "--baseline", "known.json", "--update-baseline")
    assert (
        command("analyze", "calls.csv", "--from", "calls.toml", "--baseline", "known.json")[0] == 0
    )
    assert command("analyze", "calls.csv", "--baseline", "known.json")[0] == 3


def test_json_stays_json_and_has_the_proposal():
    result = json.loads(run_here(["analyze", write(STALE), "--format", "json"], Path.cwd()).stdout)
    assert (result["verdict"], result["verdict_if_accepted"]) == ("unknown", "violated")
    assert {kind["rows"] for kind in result["proposals"][0]["kinds"]} == {
        "method=SET",
        "method=GET",
    }
    done = run_here(["analyze", "calls.csv", "--format", "json", "--accept"], Path.cwd())
    assert json.loads(done.stdout)["verdict"] == "violated" and "calls.toml" in done.stderr


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    "making",
    [
        ("convert", "-o", "copy.parquet"),
        ("convert", "-o", "copy.csv"),
        ("shrink", "-o", "copy.jsonl"),
        ("shrink", "--anonymize", "-o", "copy.jsonl"),
    ],
    ids=" ".join,
)
def test_a_copy_stays_a_proposal_unless_it_is_made_with_accept(making):
    code, output = command(*making, write(STALE))
    assert code == 0 and "method=GET => read" in output
    assert command("analyze", making[-1])[0] == 3
    assert command("analyze", making[-1], "--accept")[0] == 1
    assert command(*making, "calls.csv", "--accept")[0] == 0 and Path("calls.toml").exists()
    assert command("analyze", making[-1])[0] == 1


def test_a_format_that_would_lose_the_mark_needs_accept():
    code, output = command("convert", write(STALE), "-o", "history.edn")
    assert code == 2 and "--accept" in output and not Path("history.edn").exists()
    assert command("convert", "calls.csv", "-o", "history.edn", "--accept")[0] == 0


def test_no_query_finds_a_guess_free_of_violations():
    code, output = command("sql", write(STALE), "select * from violations")
    assert code == 2 and "the mapping is a guess" in output


def test_rules_about_ids_need_no_accepting():
    rule = ("--per", "key", "--rule", "GET at most once")
    for text, code in ((FRESH, 0), (STALE, 3)):
        pd.read_csv(write(text)).to_parquet("calls.parquet")
        assert command("analyze", "calls.parquet", *rule)[0] == code
        assert command("analyze", "calls.parquet", *rule, "--check", "progress")[0] == 3


@pytest.mark.parametrize("as_frame", [False, True])
def test_a_result_offers_its_proposal_to_the_next_call(as_frame):
    source = pd.read_csv(write(STALE)) if as_frame else write(STALE)
    result = tracekit.analyze(source)
    assert result.exit_code == 3 and not result.violations and not any(result.checks)
    assert result["consistency.linearizable"].suspected
    assert tracekit.analyze(source, format=result.proposal).exit_code == 1
    assert tracekit.analyze(source, accept=True).exit_code == 1
    assert not list(Path.cwd().glob("*.toml"))


def test_a_trace_and_its_frame_stay_proposals():
    trace = tracekit.read_trace(write(FRESH))
    assert not tracekit.analyze(trace) and not tracekit.analyze(trace.to_pandas())
    assert tracekit.analyze(trace, accept=True)


def test_a_failed_assertion_prints_the_proposal():
    with pytest.raises(tracekit.CheckFailed, match=r"(?s)method=SET => write.*accept=True"):
        tracekit.assert_linearizable(write(FRESH))
    assert tracekit.assert_linearizable("calls.csv", accept=True)


def test_the_report_opens_on_the_proposal_above_the_suspected_finding():
    command("analyze", write(STALE), "--report", "run.html")
    page = Path("run.html").read_text()
    first = page[page.index("<article") : page.index("</article>")]
    assert first.index("method=GET =&gt; read") < first.index("c2 read 1 from x")


@pytest.mark.slow
@pytest.mark.parametrize(("options", "code"), [((), 3), (("--accept",), 1)])
def test_following_a_guess_only_suspects(options, code):
    arguments = ["analyze", "-", "--follow", "--from", "infer", "--format", "jsonl", *options]
    done = subprocess.run(
        [sys.executable, "-m", "tracekit", *arguments],
        input=STALE,
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == code
    assert ("tracekit.finding/1" in done.stdout) == bool(options)
    assert Path("stdin.toml").exists() == bool(options)


@pytest.mark.slow
@pytest.mark.parametrize("padding", [0, 40_000], ids=["as lines", "as tables"])
def test_a_saved_guess_does_not_overlook_the_first_404(padding):
    rows = [
        "timeStamp,elapsed,label,responseCode,threadName,success,key,value",
        "1793714841010,12,PUT,200,u1,true,item,101",
        "1793714841040,11,GET,200,u2,true,item,101",
        "1793714841070,10,GET,503,u2,false,item,",
    ]
    more = [f"{1793714842000 + 20 * n},11,GET,200,u2,true,item,101" for n in range(padding)]
    assert command("analyze", write("\n".join([*rows, *more, ""])), "--accept")[0] == 0
    lost = write("\n".join([*rows, "1793714841100,10,GET,404,u2,false,item,", ""]), "lost.csv")
    assert command("analyze", lost, "--from", "calls.toml")[0] in (1, 3)


@pytest.mark.slow
def test_a_guess_from_a_run_without_a_failed_cas_does_not_accuse_the_first_one():
    rows = "client,op,key,expected,value,swapped,start_ms,end_ms\n"
    rows += "c1,write,x,,1,,10,11\nc1,cas,x,1,2,true,20,21\nc2,read,x,,2,,40,41\n"
    code, output = command("analyze", write(rows), "--accept")
    assert code == 3 and "Does `swapped` say whether a cas succeeded?" in output
    later = write(f"{rows}c2,cas,x,1,3,false,50,51\n", "later.csv")
    assert command("analyze", later, "--from", "calls.toml")[0] == 3
