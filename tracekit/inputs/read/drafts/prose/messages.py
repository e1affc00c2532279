"""Interprets log messages about sends, receives, clocks and snapshots.

`protocols` does the same for other subjects.
"""

import re
from collections import Counter
from dataclasses import replace

from tracekit.inputs.read.accounts.naming import SPELLED_OUT
from tracekit.inputs.read.drafts.guesses import CLOCK
from tracekit.inputs.read.drafts.prose.sentences import ARROW, BESIDE_RAFT, Reading, Sentence, first

ARROWS = f"{ARROW}|<-+|←"
COMPONENT = "component"
"""Names the slots of numbers that are labelled as a vector clock, as in ``vc=2,0``."""


def _transmission(s: Sentence) -> tuple[str, int] | None:
    """Finds the first verb of sending or receiving, or else an arrow at the start.

    Examples of arrows are ``-> P2`` and ``P2 <- P1``.
    """
    pays = s.stated_verb("@pays") if s.positions("to") else None
    verbs = {
        "send": first(s.stated_verb("@verbs.message.send"), pays),
        "receive": s.stated_verb("@verbs.message.receive"),
    }
    if stated := [(act, verb) for act, verb in verbs.items() if verb is not None]:
        return min(stated, key=lambda action: action[1])
    arrow = s.like(ARROWS)
    if (
        arrow is None
        or arrow > 2
        or s.positions("@channel")
        or not s.is_process(s.name_after(arrow))
    ):
        return None
    return "send" if re.fullmatch(ARROW, s.at(arrow).text) else "receive", arrow


def _ends(s: Sentence, act: str) -> dict[str, int | None]:
    """Finds the peer, and who acts.

    The forms include ``to P2``, ``from P1``, ``P1 -> P2``, ``<- P1`` and ``received by P2``.
    """
    receiver = first(*map(s.name_after, s.positions("to")))
    sender = first(*map(s.name_after, s.positions("from")))
    arrow = s.like(ARROWS)
    if arrow is not None and s.is_process(after := s.name_after(arrow), numbers=True):
        # An arrow with only one name points at the peer, whichever end that is.
        has_both = s.is_process(arrow - 1, numbers=True) and re.fullmatch(ARROW, s.at(arrow).text)
        receiver = first(receiver, after)
        sender = first(sender, arrow - 1 if has_both else after)

    own, peer = (sender, receiver) if act == "send" else (receiver, sender)
    # The 5 in "updated to 5" is not a name.
    is_name = act and own not in (None, peer) and (s.is_process(own) or s.at(own or 0).words)
    actors = filter(s.is_process, map(s.name_after, s.positions("at by in on")))
    slots = {"subject": first(*actors, own if is_name else None)}
    if act:
        slots["to" if act == "send" else "from"] = peer
    return slots


def _with_other_values(s: Sentence, reading: Reading) -> Reading:
    """Gives every other value a slot, named after its label or its form.

    `Exchange` finds out what each is.
    """
    slots: dict[str, int | None] = {}
    counts = Counter[str]()
    label = ""
    taken = {*reading.slots.values(), s.subject(reading)}
    entries = [k for k in range(len(s.tokens)) if _is_entry(s, k)]
    for k, token in enumerate(s.tokens):
        if not token.variable:
            is_abbreviation = len(token.text) < SPELLED_OUT and token.says("@lamport @vclock")
            if is_abbreviation and BESIDE_RAFT in s.context:
                label = ""
            elif token.says("@vector") or _ends_vector_label(s, k):
                label = COMPONENT
            elif token.says("@lamport @vclock @time"):
                if token.says("@lamport @vclock") or s.at(k - 1).says("@lamport"):
                    label = "lamport"
                else:
                    label = "time"
            elif token.words and not token.says(r"@fillers @speaker value \w"):
                label = ""
        elif k not in taken:
            if label and k in entries and len(entries) > 1:
                label = COMPONENT
            name = (label or "number") if token.text.isdecimal() else "word"
            name = "list" if re.fullmatch(CLOCK, token.text) else name
            counts[name] += 1
            slots[f"{name}{counts[name]}"] = k
    return reading.with_slots(slots)


def _is_entry(s: Sentence, position: int) -> bool:
    """Whether a token is one process's number, as in ``clock n1=3,n2=1``."""
    is_joined = re.fullmatch(f"[=:,]|{ARROW}", s.at(position - 1).text)
    is_name = s.is_process(position - 2) or re.fullmatch("[a-z]", s.at(position - 2).text)
    return bool(s.at(position).text.isdecimal() and is_joined and is_name)


def _ends_vector_label(s: Sentence, position: int) -> bool:
    """Whether a token is the second word of a label such as ``vector clock``."""
    return s.at(position - 1).says("@vector") and s.at(position).says("@stamp")


def message(s: Sentence) -> Reading | None:
    """Reads messages between processes, and logical clocks."""
    act, verb = _transmission(s) or ("", len(s.tokens) - 1)
    slots = _ends(s, act)
    named = first(s.labelled("@message_label"), s.value_after(verb))
    if (
        act
        and named is not None
        and named not in slots.values()
        and not re.fullmatch(CLOCK, s.at(named).text)
    ):
        slots["message_id"] = named
    reading = _with_other_values(
        s, Reading(act or ("report" if s.stated("@reports") else "internal"), verb, slots)
    )
    has_clock = any(not name.startswith(("word", "subject")) for name in reading.slots)
    if act or has_clock or (reading.meaning == "report" and len(s.tokens) < 3):
        return reading
    return None


def snapshot(s: Sentence) -> Reading | None:
    """Reads the steps of a snapshot. One line may have several: ``receive marker record``."""
    act, verb = _transmission(s) or ("", len(s.tokens) - 1)
    contents = first(*(k for k in range(1, len(s.tokens)) if _begins_contents(s, k)))
    steps = _steps(s, contents, is_message=bool(act))
    marker = [k for k in s.stated("@marker") if not s.in_clause(k, "@relative")]
    if "record" in steps and marker and s.stated_verb("@verbs.message.send") is not None:
        act = act.replace("send", "")
        steps = [*steps, "broadcast"]
    if steps == ["done"] and contents is None and len(s.tokens) > 1:
        steps = ["summary"]
    words = [act, "marker" if marker and (act or len(s.tokens) == 1) else "", *steps]
    slots = _ends(s, act or ("receive" if "channel" in steps else ""))
    slots["message_id"] = first(s.labelled("@message_label"), s.like(r"(?i)m(?:sg)?[-_]?\d+"))
    if "channel" in steps or "done" in steps:
        slots |= {
            "contents": contents,
            "from": first(slots.get("from"), *map(s.name_after, s.positions("@channel"))),
        }

    balance = None if steps[:1] == ["channel"] else s.labelled("@balance")
    numbers = [
        k for k, token in enumerate(s.tokens) if re.fullmatch(r"\$?-?\d+(?:\.\d+)?\$?", token.text)
    ]
    named = s.labelled("@snapshot.id")
    is_value = "record" in steps and balance is None and named in numbers[-1:]  # "snapshot: 100"
    slots |= {"balance": balance, "snapshot": None if is_value else named}
    reading = _with_other_values(s, Reading(" ".join(filter(None, words)) or "note", verb, slots))
    if reading.meaning == "note" and not {"lamport1", f"{COMPONENT}1", "list1"} & {*reading.slots}:
        return None

    free = [
        k
        for name, k in reading.slots.items()
        if k in numbers and name.startswith(("number", "word"))
    ]
    amount = first(s.labelled("@amount"), *free) if steps or not marker else None
    return replace(
        reading,
        slots={name: k for name, k in reading.slots.items() if k != amount} | {"amount": amount},
    )


def _begins_contents(s: Sentence, position: int) -> bool:
    """Whether a token begins a list of messages, or says that there are none."""
    is_clock = any(s.at(position - back).says("@vclock @time") for back in (1, 2))
    return s.at(position).says("@empty") or (s.at(position).text[0] in "[{" and not is_clock)


def _steps(s: Sentence, contents: int | None, *, is_message: bool) -> list[str]:
    """Returns what a line says about a snapshot, apart from sending or receiving."""
    verb = s.stated_verb("@records")
    starts = s.stated("@starts")
    closes = s.stated("@closes")
    is_detailed = verb is not None or contents is not None or closes or s.stated("@state")
    is_about_channel = s.stated("@in_flight") or (
        s.stated("@channel") and (is_detailed or not is_message)
    )

    is_summary = s.stated("@summary @total") and not (is_message or is_about_channel)
    if is_summary or (s.stated("@job_ends") and s.stated("@snapshot")):
        return ["done"]

    is_one_word = len(s.tokens) == 1
    if verb is not None:
        records_state = is_one_word or s.in_clause(verb, "@snapshot @balance")
    elif is_message or starts or s.positions("@snapshot")[:1] not in ([0], [1]):
        records_state = False
    else:  # "SNAPSHOT", "snapshot: balance=100"
        records_state = is_one_word or s.labelled("@balance") is not None
    steps = ["record"] if records_state and (not is_about_channel or s.stated("@own_state")) else []

    if is_about_channel and contents is not None:
        return [*steps, "channel", "list"]
    if is_about_channel and not steps:
        if starts:
            return ["channel", "start"]
        return ["channel", "end" if closes else ""]
    if steps or is_message:
        return steps
    if starts and s.stated("@snapshot"):
        return ["initiate"]
    return ["init"] if s.stated("@starts @initial") else []
