"""The sentences that releases have stored get their keys and plain words when they are loaded."""

import json

import pytest

from tracekit.analysis.follow.checkpoint_encoding import decode, encode
from tracekit.base.statements import Key, key_of, plain_of
from tracekit.inputs.chunked.totals import statement_from
from tracekit.inputs.open.wrappers.prefixes import ONLY_LOG_RECORDS, UNREAD_LOG_RECORDS
from tracekit.inputs.read.language.mapping import UNSAVED, title_of
from tracekit.trace.join import index_from_line_order
from tracekit.trace.provenance.stored_sentences import load_note
from tracekit.trace.run import Run


@pytest.mark.parametrize(
    ("sentence", "key"),
    [
        ("converting left out logs such as n1.log", Key.LOGS_LEFT_OUT),
        ("no check reads `size`", Key.UNREAD_FIELDS),
        (str(ONLY_LOG_RECORDS), Key.ONLY_LOG_RECORDS),
        (f"the file's {UNREAD_LOG_RECORDS}", Key.UNREAD_LOG_RECORDS),
        ("line 3 says: no check reads this", ""),
    ],
)
def test_a_stored_note_gets_its_key(sentence, key):
    assert load_note(sentence) == sentence
    assert key_of(load_note(sentence)) == key


def test_stored_questions_keep_their_wording_and_get_keys_and_plain_words():
    questions = [
        "the recording did not read back 2 of 9 acknowledged writes",
        "the draft (`tracekit convert --infer` saves it) (unread.lamport): No receives. Map `kind`.",
        "calls.toml (unread.lamport): No receives. Map `kind`.",
    ]
    run = Run.from_json(json.dumps({"unread": questions}), "run.parquet")
    assert json.loads(run.to_json()) == {"unread": questions}
    assert list(map(key_of, run.unread)) == [Key.NOT_READ_BACK, "", ""]
    assert list(map(plain_of, run.unread)) == [questions[0], "No receives.", questions[2]]


def test_a_question_about_an_unsaved_guess_is_stored_in_words_that_load_again():
    question = f"{title_of(UNSAVED)} (unread.lamport): No receives. Map `kind`."
    run = Run.from_json(json.dumps({"unread": [question]}), "run.parquet")
    assert list(map(plain_of, run.unread)) == ["No receives."]


def test_the_statements_in_an_earlier_state_get_their_keys():
    sentence = "events are in the order of their lines"
    facts = {"mapping": [["about", "index"]]}
    old = {"statement": [{"enum": ["assumed", "reader"]}, sentence, facts]}
    assert key_of(decode(old, ())) == Key.LINE_ORDER

    guess = ["the tests share their servers", "assumed", "--join"]
    old = {"code": "reader", "text": guess[0], "facts": {}, "guess": guess, "alternatives": []}
    assert key_of(statement_from(old)) == Key.SHARED_SERVERS


def test_a_state_keeps_the_key_of_a_statement():
    stored = json.dumps(encode(index_from_line_order(), []))
    assert key_of(decode(json.loads(stored), ())) == Key.LINE_ORDER
