"""Finds a verb among the vocabularies' verbs, the models' calls, or the full names of events."""

from collections.abc import Collection, Iterator
from functools import cache

from tracekit.base import shell
from tracekit.base.spelling import MIN_LETTERS
from tracekit.base.statements import Key, Statement, Why
from tracekit.errors import nearest
from tracekit.history.models import MODELS
from tracekit.vocabulary import find_vocabulary, verbs, vocabularies
from tracekit.vocabulary.verbs import WHOLE_CALL, Evidence, Verb

HEADER = "header"
NEW_RUN = "new-run"
IGNORE = "ignore"
DIRECTIVES = (HEADER, NEW_RUN, IGNORE)
"""The verbs that make no event."""
NOT_VERBS = ("acquire", "lock", "unlock", "txn")
"""Calls that only ``call f=...`` can name. People who write the first three mean `grant` and
`release`."""


@cache
def short_verbs() -> dict[str, Verb]:
    """Returns the verbs that are not the full name of an event."""
    functions = (
        name for model in MODELS.values() for name in model.functions or () if name not in NOT_VERBS
    )
    calls = {name: Verb({"kind": "ok", "f": name}, WHOLE_CALL) for name in functions}
    of_domains = {
        name: verb for domain in vocabularies().values() for name, verb in domain.verbs.items()
    }
    return calls | verbs.VERBS | of_domains | dict.fromkeys(DIRECTIVES, Verb())


def find_verb(name: str) -> Verb | None:
    """Returns a verb. With the full name of an event, its domain's fields need no prefix."""
    prefix, dot, event = name.partition(".")
    if not dot:
        return short_verbs().get(name)
    domain = find_vocabulary(prefix)
    if domain is None or name not in domain.events:
        return None
    kind = event if event in ("crash", "restart") else "internal"
    fields = {field.name.partition(".")[2]: field.name for field in domain.fields}
    is_about_agreement = any(
        name in needs[0] for check, needs in domain.evidence.items() if "agreement" in check
    )
    fields = {"peer": "peer", "message": "message"} | fields
    return Verb({"name": name, "kind": kind}, fields, compares=is_about_agreement)


def verb_names() -> list[str]:
    """Returns every name that `find_verb` knows."""
    return [*short_verbs(), *(name for domain in vocabularies().values() for name in domain.events)]


def suggest_verbs(word: str, fields: Collection[str]) -> list[str]:
    """Returns the verbs that are spelled like an unknown one, or else those that fit its fields."""
    # Fields such as `value` occur in every subject, so they say nothing about the verb.
    telling = set(fields).difference(["process"], *(verb.fields for verb in verbs.VERBS.values()))
    fits = {
        name: len(telling.intersection(verb.fields))
        for name, verb in short_verbs().items()
        if verb.needs and telling.issuperset(verb.needs)
    }
    fitting = [name for name in fits if fits[name] == max(fits.values())]
    by_last_part = {name.rpartition(".")[2]: name for name in reversed(verb_names())}
    if fitting:  # `elected` with a {term} is not a slip for `commit.elected`.
        by_last_part.pop(word, None)
    parts = (part for part in by_last_part if part in short_verbs() or len(part) >= MIN_LETTERS)
    return [by_last_part[part] for part in nearest(word, parts, 2)] or fitting


def all_evidence() -> Evidence:
    """Returns what makes each check required."""
    tables = (verbs.EVIDENCE, *(domain.evidence for domain in vocabularies().values()))
    return {check: needs for table in tables for check, needs in table.items()}


def describe_other_rules(claims: Collection[str], checks: Collection[str]) -> Iterator[str]:
    """Says what would add each rule of the claimed protocols that is not required yet."""
    evidence = all_evidence()
    families = {claim.partition(".")[0] for claim in claims} - {"clock", "consistency", "channel"}
    related = families | {"smr"} if "raft" in families else families
    covered = {*claims, "snapshot.consistent", "raft.state-machine-safety"}
    for check, needs in evidence.items():
        if check.partition(".")[0] in related and check not in covered:
            verbs_needed = filter(None, (need.removesuffix("?") for need in needs))
            words = (need.partition("|")[0].replace(" ", "` with `") for need in verbs_needed)
            sentence = f"{check} (describe `{'` and `'.join(words)}`)"
            yield Statement(Why.EVENTS_MISSING, sentence, key=Key.TO_DESCRIBE)
    for family in sorted(families):
        if any(check.startswith(f"{family}.") and check not in evidence for check in checks):
            page = shell.command("explain", family)
            yield f"the other {family} rules (they need --check, or the full names in `{page}`)"


def describe_verbs() -> str:
    """Lists the verbs, with one line for each subject."""
    of_domains = {name: list(domain.verbs) for name, domain in vocabularies().items()}
    single = [own[0] for own in of_domains.values() if len(own) == 1]
    subjects = {
        "clocks": ["event", "send", "receive"],
        "calls": ["read", "write", "cas", "call", "ok", "fail", "info"],
        "isolation": list(verbs.TRANSACTION_VERBS),
        **{name: own for name, own in of_domains.items() if len(own) > 1},
        "others": [*single, "crash", "restart", *DIRECTIVES],
    }
    return "\n".join(
        f"{subject + ':':<11}{', '.join(names)}" for subject, names in subjects.items()
    )
