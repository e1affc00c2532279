"""Guesses complete ``--line`` options for the elections in a Raft log.

Whatever a user pastes is believed, so a guess is offered only if the rest of the log supports it:

    S1 starts an election in term 3       left out, because S1 printed its old term
    S2 votes for S1 in term 4             offered, because it names a winner and its term
    S1 becomes leader in term 4
"""

import re
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import compress
from typing import NamedTuple

import pyarrow as pa

from tracekit.errors import TracekitError
from tracekit.inputs.read.descriptions.linking.names import resolve_names
from tracekit.inputs.read.descriptions.matching.templates import compile_line
from tracekit.inputs.read.drafts.guesses import any_of
from tracekit.inputs.read.drafts.line_shapes import is_sentence, message_of, shorten_values
from tracekit.inputs.read.drafts.prose.protocols import read_raft
from tracekit.inputs.read.drafts.prose.sentences import Reading, Sentence, tokenize
from tracekit.inputs.read.language.description import Description
from tracekit.inputs.read.language.line import parse_line
from tracekit.trace.columns import matching

VERBS = ("leader", "vote", "candidate")
ELECTION = f"(?i){any_of('leader candidate @vote @election').pattern}"
GO_TEST = "=== RUN"
NEW_RUNS = (GO_TEST, "Test (", "Test: ")
"""With these, go test and the tester of MIT 6.824 begin a test, which has its own servers."""
MAX_MESSAGES = 1000
MAX_OPTIONS = 20


class Step(NamedTuple):
    """What an option reads from one line.

    candidate: who won, stood, or got the vote.
    cluster: the number of the test, and the Raft group.
    """

    process: str
    candidate: str
    term: int
    cluster: tuple[int, str]


def guess_raft_lines(logs: Mapping[str, Sequence[str]]) -> list[str]:
    """Returns options that work together, the most important first. logs: the lines by file."""
    logs = {file: _relevant_lines(log) for file, log in logs.items()}
    lines = [line for log in logs.values() for line in log]
    banner = next((one for one in NEW_RUNS if any(line.startswith(one) for line in lines)), "")
    steps: dict[str, dict[str, list[Step]]] = {verb: {} for verb in VERBS}
    for option, verb in _propose(lines, has_many_files=len(logs) > 1):
        own = list(_read_steps(option, logs, banner))
        if own and _terms_rise(own):
            steps[verb][option] = own

    wins = [step for own in steps["leader"].values() for step in own]
    votes = [one for one, own in steps["vote"].items() if _fits_wins(own, wins)]
    candidacies = [one for one, own in steps["candidate"].items() if _fits_wins(own, wins)]
    is_contradicted = steps["vote"] and not (votes or candidacies)
    # Without the line of a winner, the run would seem to have no leader.
    if not wins or is_contradicted or _is_hearsay(wins):
        return []
    options = [*steps["leader"], *votes, *candidacies]

    # A process must not be named after its file in one line, and by itself in another.
    options = [one for one in options if ("{process}" in one) == ("{process}" in options[0])]
    # The course's banner comes after the servers have started, so it is left to the reader.
    return [f"{banner} => new-run", *options] if banner == GO_TEST else options


def _relevant_lines(lines: Sequence[str]) -> list[str]:
    """Returns the lines that speak of elections, or may begin a test."""
    expression = "|".join([ELECTION, *map(re.escape, NEW_RUNS)])
    return list(compress(lines, matching(pa.array(lines, pa.string()), expression)))


def _propose(lines: Sequence[str], *, has_many_files: bool) -> Iterator[tuple[str, str]]:
    """Yields each option with its verb, unless it also matches a line with another meaning."""
    sentences = filter(is_sentence, lines)
    by_shape = {shorten_values(message): message for message in map(message_of, sentences)}
    messages = sorted(by_shape.values(), key=len)[:MAX_MESSAGES]

    verbs = []
    options: dict[str, str] = {}
    for message in messages:
        sentence = Sentence(message, tuple(tokenize(message)), ())
        reading = _read(sentence, has_many_files)
        verbs.append(reading.meaning if reading else "")
        if reading and message.isprintable() and len(options) < MAX_OPTIONS:
            options[f"{_template(sentence, reading)} => {reading.meaning}"] = reading.meaning

    taken: set[int] = set()
    for option, verb in options.items():
        with suppress(TracekitError):
            matched = {row for row, fields in enumerate(_match(option, messages)) if fields}
            if taken.isdisjoint(matched) and {verbs[row] for row in matched} == {verb}:
                taken |= matched
                yield option, verb


def _read(sentence: Sentence, has_many_files: bool) -> Reading | None:
    """Returns the reading of a step in an election, if the sentence has all that its verb needs."""
    reading = read_raft(sentence)
    if reading is None or reading.meaning not in VERBS or "term" not in reading.slots:
        return None
    is_label = sentence.at(reading.verb + 1).text == "="  # "votedFor=2" only shows a state.
    if is_label or (reading.meaning == "vote" and "candidate" not in reading.slots):
        return None

    free = [k for k in range(reading.verb) if k not in reading.slots.values()]
    names = [k for k in free if sentence.at(k).variable and sentence.is_process(k)]
    if not names and not has_many_files:
        unlabelled = (k for k in free if not sentence.at(k - 1).words)
        names = [k for k in unlabelled if re.fullmatch(r"\d{1,2}", sentence.at(k).text)]
    if len(names) > 1 or not (names or has_many_files):
        return None
    slots = {name: reading.slots.get(name) for name in ("term", "candidate", "group")}
    return replace(reading, slots=slots | {"process": next(iter(names), None)})


def _template(sentence: Sentence, reading: Reading) -> str:
    """Returns the template of a sentence, without the skipped text at its ends."""
    template = sentence.template(reading, whole=False).removesuffix(" ...")
    term = sentence.at(reading.slots["term"] or 0).text
    label = term.rstrip("0123456789")  # In T3, only the number is the term.
    return re.sub(r"^(?:\{\}:? )+", "", template).replace("{term}", f"{label}{{term}}")


def _match(option: str, lines: Sequence[str]) -> Iterator[dict[str, str]]:
    """Yields the fields that an option takes from each line."""
    line = parse_line(option)
    expression = compile_line(line, Description((line,))).exact
    for groups in expression.extract(pa.array(lines, pa.string())).to_pylist():
        names = line.placeholders if groups else ()
        yield {name: groups[f"_{number}"] for number, name in enumerate(names)}


def _read_steps(option: str, logs: Mapping[str, Sequence[str]], banner: str) -> Iterator[Step]:
    """Yields the step in each line that an option matches. banner: what begins a test."""
    for file, lines in logs.items():
        test = 0
        for line, fields in zip(lines, _match(option, lines), strict=True):
            if banner and line.startswith(banner):
                test += 1
            if fields and re.fullmatch(r"[0-9]{1,18}", fields["term"]):
                process = fields.get("process", file)
                cluster = (test, fields.get("group", ""))
                yield Step(process, fields.get("candidate", process), int(fields["term"]), cluster)


def _terms_rise(steps: Sequence[Step]) -> bool:
    """Whether no process goes back to an earlier term, as it would in a file with several runs."""
    latest: dict[object, int] = {}
    for step in steps:
        if step.term < latest.get((step.cluster, step.process), 0):
            return False
        latest[step.cluster, step.process] = step.term
    return True


def _is_hearsay(wins: Sequence[Step]) -> bool:
    """Whether most terms have several winners, as they do if followers print the line too."""
    winners = Counter((win.cluster, win.term) for win in set(wins))
    return 2 * sum(number > 1 for number in winners.values()) > len(winners)


def _fits_wins(steps: Sequence[Step], wins: Sequence[Step]) -> bool:
    """Whether votes or candidacies name the terms that were won, rather than those before them."""
    names = resolve_names({step.candidate for step in steps}, sorted({win.process for win in wins}))
    bids = {(step.cluster, names.get(step.candidate, step.candidate), step.term) for step in steps}
    same_term = sum((win.cluster, win.process, win.term) in bids for win in wins)
    term_before = sum((win.cluster, win.process, win.term - 1) in bids for win in wins)
    return same_term > 0 and same_term >= term_before
