"""Finds the fields of protocols in a log: Raft, atomic commit, locks and partitions."""

import re
from collections.abc import Mapping, Sequence
from itertools import accumulate

import numpy as np

from tracekit.base.arrays import Bool, combine_codes, min_by_group, order_by
from tracekit.base.immutable import immutable_value
from tracekit.inputs.read.drafts.guesses import (
    DECISIONS,
    FLAGS,
    LOCK_MODES,
    REPLICAS,
    ROLES,
    UNDECIDED,
    VOTES,
    any_of,
    has_word,
    is_named,
    listed,
    meaning,
    words,
)
from tracekit.inputs.read.drafts.log_columns import (
    FEW,
    PRINTED,
    SAMPLE,
    LogColumns,
    Source,
    assignment,
    inline,
)
from tracekit.inputs.read.drafts.subjects.exchange import Exchange
from tracekit.inputs.read.drafts.subjects.labels import DROP
from tracekit.inputs.read.drafts.subjects.parties import INTERNAL, MOST
from tracekit.inputs.read.drafts.subjects.raft_logs import WRITES, RaftLogs, command_in, find_term
from tracekit.inputs.read.language.message_templates import MEANING, UNFITTED
from tracekit.inputs.read.language.verbs import short_verbs

ROLES_IN_SENTENCES = ("leader", "follower", "candidate")
LEADERS = {"leader": "lock.keep", "follower": "lock.expire"}
"""Leadership as a lock: a leader holds it, and a follower has lost it without taking it from
anyone."""


@immutable_value
class Fields:
    """The lines of a mapping that fill a protocol's fields.

    Attributes
    ----------
    rows: the rows that are events of the protocol.
    claims: the checks that these fields can decide. If empty, all of the protocol's checks.
    clients: whether the actors are clients and threads, as opposed to servers.
    names: by meaning, the names of the events, if they are to be judged like described lines.
    run: lines for [run].
    """

    lines: list[str]
    rows: Bool
    claims: tuple[str, ...] = ()
    clients: bool = False
    names: Mapping[str, str] | None = None
    run: Sequence[str] = ()


def _meanings(log: LogColumns, *wanted: str) -> list[Source]:
    """Returns a source for the given meanings of templates, if any of them occurs."""
    if not log.meant(*wanted).any():
        return []
    return [{"column": MEANING, "pattern": f"^({'|'.join(wanted)})$"}]


def partitions(log: LogColumns) -> Fields | None:
    """Maps appends, deliveries and assignments of partitions, if the log has offsets for them."""
    rows = log.present(MEANING)
    delivered = log.meant("partition.deliver")
    offset = log.take(log.covering(delivered, "offset", share=0.5))
    parts = [log.take(path) for path in log.ranked("part")][:2]
    if not offset or not parts:
        return None

    names = [{"column": parts[-1], "each": True}]
    if len(parts) > 1:
        topic, partition = parts
        topics = len(log.labels(topic, rows))
        has_dashes = any("-" in text for text in log.words(partition))
        if topics > 1 or (topics == 1 and has_dashes):
            names.insert(0, {"column": f"{{{topic}}}-{{{partition}}}", "optional": True})

    lines = log.line("name", MEANING, unless=log.refusals(rows))
    lines += assignment("partition.name", names)
    lines += log.line("partition.offset", offset)

    record = log.take(log.covering(delivered, "member", "value"))
    lines += log.line("partition.record", record)

    consumer_rows = rows & ~log.meant("partition.append")
    group = log.take(log.covering(consumer_rows, "group"))
    lines += log.line("partition.group", group)

    claims = {
        "partition.order": True,
        "partition.one-record": record,
        "partition.ownership": log.meant("partition.revoke").any(),
        "partition.durability": log.meant("partition.append").any(),
    }
    return Fields(lines, rows, tuple(name for name in claims if claims[name]), clients=True)


def _roles(log: LogColumns, path: str | None) -> Mapping[str, str]:
    """Returns the table that translates a column to roles.

    A column like ``is_leader`` has true and false.
    """
    if not path or not re.fullmatch(
        rf"(\w*is)?({any_of('@leads').pattern})", name := "".join(words(path))
    ):
        return ROLES
    texts = {word.lower() for word in log.words(path)}
    if texts and texts <= FLAGS.keys() and ("is" in name or not texts & {"0", "1"}):
        return FLAGS
    return ROLES


def _role(log: LogColumns) -> str | None:
    """Finds the column of roles.

    A single word or letter could be anything, unless the column's name supports it.
    """
    if flag := next((path for path in log.free() if _roles(log, path) is FLAGS), None):
        return flag

    named = [path for path in log.ranked("raft.role") if path != "to" or "from" in log.paths]
    role = log.of_words(ROLES, ("leader", "candidate"), 0.95)
    if not role:
        return role

    # Prefer a column that has both the name and the values of a role.
    for path in named:
        values = log.words(path)
        if values and all(meaning(value, ROLES) for value in values):
            role = path
            break

    values = log.words(role)
    if role not in named and any(len(words(value)) > 1 for value in values):
        return None  # event names such as leader_elected are read as sentences
    if is_named(role, "raft.role", "name", "f"):
        return role

    has_one_role = len({meaning(value, ROLES) for value in values}) == 1
    has_only_letters = max(map(len, values)) == 1
    if has_one_role or has_only_letters or role.startswith(("logger", "topic")):
        return None
    return role


def raft(log: LogColumns) -> Fields | None:
    """Maps roles, terms, votes and applied commands."""
    role = log.take(_role(log))
    voting = log.meant("vote")
    groups = (path for path in log.ranked("raft.group") if len(log.examples(path)) > 1)
    group = log.take(next(groups, None))
    stated_term = log.take(find_term(log))
    logs = RaftLogs(log, stated_term, group) if stated_term and log.is_table else None
    applied = _applied_commands(log, group)
    term = log.take(stated_term or (number(log) if role else None))
    vote = log.take(log.named("raft.vote"))
    candidate = None if vote else log.take(log.covering(voting, "candidate", share=0.5))

    rows = log.present(role) | log.present(vote) | log.meant("leader", "follower", "candidate")
    rows |= log.meant("follows") & log.present(term)
    rows |= voting & log.present(candidate)
    is_applied = log.meant(_applying(log))
    if not term or not (rows.any() or log.named("raft.commit") or (logs and logs.is_printed)):
        return Fields(applied, is_applied, ("smr.slot-agreement",)) if applied else None

    stated_roles = []
    if not role:
        stated_roles = [
            source | _without_hearsay(log) for source in _meanings(log, *ROLES_IN_SENTENCES)
        ]
    lagging = [step for step in (*WRITES, "commit", "apply") if logs and logs.lags(log.meant(step))]
    # A role without its term would be an election that cannot be checked.
    lines = log.translation(
        "raft.role", role, _roles(log, role), unless={MEANING: lagging} if lagging else None
    )
    lines += assignment("raft.role", stated_roles)
    # A receive without its server's role may have the fields of the message.
    heard = [one for one in ("receive", DROP) if (log.meant(one) & ~log.present(role)).any()]
    own = {MEANING: heard} if heard else None
    lines += _term_line(log, term, rows, [*heard, *lagging], is_state=bool(role or vote))
    if vote:
        lines += log.line("raft.vote", vote, **spelling_options(log, "raft.vote", vote), unless=own)
    lines += log.line("raft.vote", candidate, when={MEANING: ["vote"]}, unless=log.refusals(voting))

    indexes = dict(logs.sources) if logs else {}
    for target in ("raft.commit", "raft.last_index", "raft.last_term"):
        beside_term = log.covering(log.present(term), target, share=0.5)
        if path := log.take(beside_term or log.covering(log.meant("commit"), target)):
            indexes[target] = [*indexes.get(target, ()), log.source(path, unless=own)]
    for target, sources in indexes.items():
        lines += log.lines(target, sources)

    question = [] if role else _ask_for_victory(log)
    claims = {
        "raft.election-safety": role or stated_roles or log.meant("follows").any(),
        "raft.one-vote-per-term": vote or candidate or "raft.vote" in indexes,
        "raft.term-monotonic": not question or log.meant("term", "restart").any(),
        "smr.slot-agreement": applied,
        "raft.commit-index-monotonic": "raft.commit" in indexes,
    }
    if logs:
        is_compared = claims["raft.election-safety"] or applied or log.meant("propose").any()
        question += logs.questions(is_compared=bool(is_compared))
    lines += question + log.line("raft.group", group) + applied

    events = (rows | is_applied) if rows.any() else log.present(term)
    claimed = tuple(name for name in claims if claims[name])
    if not logs or not logs.is_printed:
        return Fields(lines, events, claimed)
    names = _event_names(log, logs.steps, has_applies=bool(applied))
    return Fields(lines, events, claimed, names=names, run=logs.run_lines())


def _event_names(log: LogColumns, steps: Sequence[str], *, has_applies: bool) -> dict[str, str]:
    """Returns the names that the verbs for a table's kinds of rows would give their events."""
    verbs = short_verbs()
    meanings = [*ROLES_IN_SENTENCES, "vote", *steps]
    names = {one: verbs[one].constants["name"] for one in meanings if log.meant(one).any()}
    if has_applies and _applying(log) not in names:
        names[_applying(log)] = verbs["apply"].constants["name"]
    return names


def _term_line(
    log: LogColumns, term: str, rows: Bool, foreign: Sequence[str], *, is_state: bool
) -> list[str]:
    """Maps the term.

    Unless lines give a process's whole state, those without a meaning may have a message's term.

    foreign: the meanings of the rows whose term is not their server's.
    """
    is_mixed = not is_state and rows.any() and (log.present(term) & ~rows).any()
    others = ("apply", *foreign)
    when = {MEANING: [word for word in log.words(MEANING) if word not in others]}
    # a victory belongs to the term in an earlier line
    is_bare = bool((rows & ~log.present(term)).any())
    return log.line(
        "raft.term",
        term,
        **spelling_options(log, "raft.term", term),
        when=when if is_mixed else None,
        unless={MEANING: list(foreign)} if foreign and not is_mixed else None,
        carry=is_bare or None,
    )


def _ask_for_victory(log: LogColumns) -> list[str]:
    """Asks for the message of a victory, if a log speaks of roles but none was understood.

    In that case, other rules must not make the run hold.
    """
    if not log.templates or log.meant("leader", "follows").any():
        return []
    unread = log.examples(UNFITTED, SAMPLE)
    if not log.meant(*ROLES_IN_SENTENCES).any() and not any(
        has_word(text, "leader") for text in unread
    ):
        return []
    question = (
        'No message says that a process became leader. If one does, give it the meaning "leader".'
    )
    if unread:
        return [f'unread."raft.role" = {inline(question)}']
    return [] if log.meant("term", "restart").any() else [f"# {question}"]


def known_leader(log: LogColumns, exchange: Exchange) -> list[str]:
    """Maps whom a line names as the leader of its term, if that is always one of the processes."""
    terms = (path for path in log.paths if path in log.used and is_named(path, "raft.term"))
    term = next(terms, None)

    meanings_by_column = {"leader": ["follows", "follower"]}
    if "subject" in log.free() and exchange.actor[INTERNAL] != "subject":
        meanings_by_column["subject"] = ["leader"]

    sources = []
    for path, meanings in meanings_by_column.items():
        if not term or path not in log.slots:
            continue
        leaders = set(filter(None, exchange.resolved(path)))
        if leaders.issubset(exchange.names):
            source = log.source(log.take(path), when={term: "*", MEANING: meanings})
            sources.append(exchange.name_source(source))
    return log.lines("raft.leader", sources)


def _without_hearsay(log: LogColumns) -> Source:
    """Returns options that exclude "n2 is now leader" if processes other than n2 log it too."""
    rows = log.meant("leader") & log.present("subject")
    if not rows.any():
        return {}
    who = next(iter(log.actors(rows, "process")), log.file) if not log.log.any() else log.file
    subjects = log.table.column("subject")
    if all(
        len(log.labels(who, rows & subjects.among([name]))) == 1
        for name in log.labels("subject", rows)
    ):
        return {}
    if log.log.any() or not subjects.present[log.present(MEANING)].all():
        return {"unless": {"subject": "*"}}
    log.take(who)  # the subject is the process
    return {}


def _applied_commands(log: LogColumns, group: str | None) -> list[str]:
    """Maps the command that a replica applies at each index."""
    rows = log.meant(_applying(log))
    when = {MEANING: [_applying(log)]}
    index, command = (log.covering(rows, role, share=0.3) for role in ("smr.index", "smr.command"))
    if log.label and rows.any():
        index = index or log.covering(rows, "raft.index", share=0.3)
        command = command_in(log, rows)
    if not index or not command:
        return []
    lines = log.line("smr.index", log.take(index), when=when)
    lines += log.line("smr.command", log.take(command), when=when)
    return lines + log.line("smr.machine", group)


def _applying(log: LogColumns) -> str:
    """Returns the meaning of the rows that apply commands. Commits do, if no other rows do."""
    return "commit" if log.label and not log.meant("apply").any() else "apply"


def leadership(log: LogColumns) -> Fields | None:
    """Maps leadership without terms to a lock.

    That works only if processes also log when they step down.
    """
    role = log.take(_role(log)) or MEANING
    names = {
        word: LEADERS[known]
        for word in log.words(role)
        if (known := meaning(word, _roles(log, role))) in LEADERS
    }
    if len(set(names.values())) < 2:
        return None

    rows = log.table.column(role).among(names)
    if role == MEANING and _alternate(log, rows):  # each message is a change, not a status report
        names["leader"] = "lock.grant"
    one = (
        '"lock.name" = { constant = "leadership" }    # the log has no terms, '
        "so only one process may lead at a time"
    )
    name = log.line("lock.name", log.take(log.covering(rows, "raft.group"))) or [one]
    return Fields(
        log.line("name", role, values=names, default="", absent="", **_without_hearsay(log)) + name,
        rows,
        ("lock.mutual-exclusion",),
    )


def _alternate(log: LogColumns, rows: Bool) -> bool:
    """Whether no process says twice in succession that it leads."""
    who: np.ndarray = log.log
    if not who.any():
        process_column = next(iter(log.actors(rows, "process")), log.file)
        who = log.table.column(process_column).codes
    order = np.flatnonzero(rows)[order_by(who[rows])]
    leads = log.meant("leader")[order]
    return not (leads[1:] & leads[:-1] & (np.diff(who[order]) == 0)).any()


def commit(log: LogColumns) -> Fields | None:
    """Maps votes and decisions on transactions."""
    vote = log.take(log.named("commit.vote"))
    votes = {word: meaning(word, VOTES) for word in log.words(vote)} if vote else {}
    decision = log.take(log.of_words({**UNDECIDED, **DECISIONS}, ("commit", "abort"), 0.95))
    decided = _meanings(log, "commit", "abort")
    voted = _meanings(log, "yes", "no")
    if decision:
        known = {word: meant for word in log.words(decision) if (meant := meaning(word, DECISIONS))}
        others = len(known) < len(log.words(decision))
        pattern = f"^({'|'.join(map(re.escape, known))})$" if others else None
        decided.append(log.source(decision, pattern=pattern, values=known))
    if vote and votes and all(votes.values()):
        voted.append(log.source(vote, values=votes))
    rows = log.present(MEANING) & ~log.meant("send", "receive", DROP)
    rows |= log.present(decision) | log.present(vote)
    txn = log.take(log.named("commit.txn"))
    if not txn and log.is_table and log.named("raft.term"):
        return None  # Raft commits too.
    txn = txn or (log.take(log.shared_object(rows, rows)) if rows.any() else None)
    if not decided and not (voted and txn):
        return None

    lines = (
        assignment("commit.decision", decided)
        + assignment("commit.vote", voted)
        + log.line("commit.txn", txn)
    )
    rules = []
    if decided:
        rules += ["agreement", "irrevocable"]
    if voted:
        rules.append("one-vote")
    commits = log.meant("commit") | _rows_meaning(log, decision, DECISIONS, "commit")
    refusals = log.meant("no") | _rows_meaning(log, vote, VOTES, "no")
    voters = (
        _voters(log, txn, log.meant("yes", "no") | log.present(vote), commits)
        if txn and voted
        else []
    )
    if txn and voters:
        log.one_recorder = True
        lines += assignment("commit.participants", [{"constant": voters, "when": {txn: "*"}}])
    if voters or refusals.any() or (voted and not log.log.any()):
        rules.append("validity")
    # No field says which of the messages carried a vote.
    run = [PRINTED] if log.label and log.meant("receive").any() else []
    return Fields(lines, rows, tuple(f"atomic-commit.{rule}" for rule in rules), run=run)


def _rows_meaning(log: LogColumns, path: str | None, table: Mapping[str, str], wanted: str) -> Bool:
    """Returns the rows in which a column's value has the wanted meaning."""
    if not path:
        return log.present(None)
    return log.table.column(path).among(
        [word for word in log.words(path) if meaning(word, table) == wanted]
    )


def _voters(log: LogColumns, txn: str, votes: Bool, commits: Bool) -> list[str]:
    """Returns all voters, if a single log shows each of them voting before every commit."""
    who = next(iter(log.actors(votes, "process")), log.file)
    txn_of = log.table.column(txn).codes
    first = min_by_group(
        txn_of[commits], np.flatnonzero(commits), int(txn_of.max()) + 2, len(txn_of)
    )
    early = votes & (np.arange(len(txn_of)) < first[txn_of])
    voters = sorted(log.labels(who, votes))
    committed = log.labels(txn, commits)
    missed = (
        committed - log.labels(txn, early & log.table.column(who).among([voter]))
        for voter in voters
    )
    return [] if log.log.any() or len(voters) > FEW or any(missed) else voters


def lock_mode(log: LogColumns, grants: Bool) -> list[str]:
    """Maps the modes of a read-write lock, if some column identifies readers."""
    for path in log.paths:
        in_name = (
            re.match(rf"(?i)(?:{any_of('@shared').pattern})[_-]?lock[_-]?[a-z]+ed$", w)
            for w in log.words(path)
        )
        if not is_named(path, "lock.mode") and not any(in_name):
            continue
        known = {word: mode for word in log.words(path) if (mode := meaning(word, LOCK_MODES))}
        if "shared" in map(known.get, log.labels(path, grants)):
            return log.line("lock.mode", log.take(path), values=known, keep=True)
    return []


def lock(log: LogColumns) -> Fields | None:
    """Maps grants and releases, as events of the process that decides them."""
    rows = log.present(MEANING)
    grants = log.meant("lock.grant")
    refusals = log.refusals(rows)
    for path, texts in (refusals or {}).items():
        grants &= ~log.table.column(path).among(texts)

    if not grants.any():
        return None
    token = log.take(log.covering(grants, "lock.token"))
    token = token if token and all(text.isdecimal() for text in log.labels(token, grants)) else None
    lease = log.take(log.covering(grants, "lock.lease_ns"))
    mode = lock_mode(log, grants)
    name = log.take(log.covering(rows, "lock.name") or log.covering(grants, "lock.name"))
    if not name and (shared := log.shared_object(grants, rows & ~grants)):
        name = log.take(shared) if not log.is_table or _pairs_holds(log, shared, grants) else None
    lines = log.line("name", MEANING, unless=refusals)
    lines += log.scoped("lock.name", name, carry=bool((rows & ~log.present(name)).any()) or None)
    holder = log.covering(grants, "lock.holder")
    if holder and (
        not log.present(holder)[rows].all() or (holder == "holder" and not log.log.any())
    ):
        lines += log.line("lock.holder", log.take(holder))
    elif holder and holder != log.actors(rows, "client", "process")[0]:
        lines += log.line("lock.holder", holder)

    # A holder that outlives its lease is the bug to find, so leases count only if some locks are
    # never released.
    if lease in log.units and grants.sum() > log.meant("lock.release", "lock.expire").sum():
        if log.has_guessed_unit(lease):  # a lease lasts between a few seconds and a few minutes
            digits = max(len(text.partition(".")[0]) for text in log.labels(lease, grants))
            log.units[lease] = "s" if digits < 4 else "ms"
        lines += log.time("lock.lease_ns", lease)
    claims = ("lock.mutual-exclusion", "lock.fencing") if token else ("lock.mutual-exclusion",)
    return Fields(lines + mode + log.line("lock.token", token), rows, claims, clients=True)


def _pairs_holds(log: LogColumns, path: str, grants: Bool) -> bool:
    """Whether a release mostly follows its process's grant with the same value in a column."""
    releases = log.meant("lock.release")
    who = log.actor(grants, "client", "process")[0]
    holds = combine_codes(*(log.table.column(one).codes + 1 for one in (who, path)))
    rows = np.flatnonzero(grants | releases)
    rows = rows[order_by(holds[rows])]
    is_pair = grants[rows[:-1]] & releases[rows[1:]] & (np.diff(holds[rows]) == 0)
    return bool(is_pair.sum() >= MOST * releases.sum())


def broadcasts(log: LogColumns) -> Fields | None:
    """Maps broadcasts and their deliveries."""
    rows = log.present(MEANING)
    message = log.take(log.covering(rows, "message"))
    if not message or len(log.words(MEANING)) < 2:
        return None
    return Fields(log.line("name", MEANING) + log.line("broadcast.message", message), rows)


def jobs(log: LogColumns) -> Fields | None:
    """Maps jobs to locks, since no two workers may run the same job at once."""
    job = log.take(log.covering(log.present(MEANING), "job", share=0.5))
    if not job or len(log.words(MEANING)) < 2:
        return None
    rows = log.present(MEANING) & log.present(job)
    column = log.table.column(job)
    workers = [log.table.column(path).codes for path in log.actors(rows, "client", "process")]
    pairs = np.unique(np.stack([column.codes, log.log, *workers[:1]])[:, rows], axis=1)
    if len(pairs.T) >= 2 * len(column.labels) and all(
        text.isdecimal() and len(text) < 3 for text in column.labels
    ):
        return None  # small numbers that several workers share may be each worker's own counter
    names = log.line("name", MEANING, when=None if log.present(job).all() else {job: "*"})
    return Fields(
        names + log.line("lock.name", job), rows, ("lock.mutual-exclusion",), clients=True
    )


def replicas(log: LogColumns) -> Fields | None:
    """Maps the updates that replicas deliver, and their resulting states."""
    event = log.of_words(REPLICAS, ("replica.state",), 0.95)
    update = log.named("replica.update")
    if not event or not update:
        return None
    shows = _rows_meaning(log, event, REPLICAS, "replica.state")
    parts = _columns_of_states(log, shows)
    if not parts or (log.table.column(update).present & shows).any():
        return None

    lines = log.translation("name", log.take(event), REPLICAS)
    lines += log.line("replica.update", log.take(update))
    target = "replica.digest"
    key = next((path for path in parts if is_named(path, "key")), None)
    if key and len(parts) > 1:
        parts.remove(key)
        lines += log.line("replica.key", log.take(key))
        target = "replica.value"
    parts = [path for path in parts if is_named(path, "replica.digest")] or parts
    for path in log.paths:
        if any(f"{path}.".startswith(f"{part}.") for part in parts):
            log.take(path)
    state = " ".join(f"{{{path}}}" for path in parts)
    return Fields([*lines, f'"{target}" = {inline(state)}'], log.present(event))


def _columns_of_states(log: LogColumns, is_state: Bool) -> list[str]:
    """Returns the columns that all states have, and no other row. An object counts as a whole."""
    columns = []
    for path in log.free():
        enclosing = accumulate(path.split("."), "{}.{}".format)
        columns += [own for own in enclosing if (log.present(own) == is_state).all()][:1]
    return list(dict.fromkeys(columns))


def spelling_options(log: LogColumns, target: str, path: str) -> Source:
    """Returns options for reading a term such as T3, or a vote for nobody.

    The latter applies only if no process has that name.
    """
    labels = log.table.column(path).labels
    if target == "raft.term" and any(text.startswith(("T", "t")) for text in labels):
        return {"pattern": r"\d+"}
    processes = log.named("process")
    others = set(log.table.column(processes).labels) if processes else set()
    nobody = {
        word: ""
        for word in labels
        if target == "raft.vote" and word in listed("@nobody") and word not in others
    }
    return {"values": nobody, "keep": True} if nobody else {}


def number(log: LogColumns) -> str | None:
    """Returns the only column of unnamed numbers. Next to a role, it is the term."""
    # any other name says what it counts
    counts = (p for p in log.free() if re.fullmatch(r"word\d+|in|t|n", p))
    numeric = [p for p in counts if all(re.fullmatch(r"T?\d+", t) for t in log.examples(p))]
    return numeric[0] if len(numeric) == 1 else None
