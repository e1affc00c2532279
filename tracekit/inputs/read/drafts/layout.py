"""Infers the shape of a text log's lines, as a regular expression whose groups are the columns."""

import re
from collections import Counter
from collections.abc import Collection, Iterable, Sequence
from itertools import pairwise

from tracekit.inputs.parse.times.looks import DATES
from tracekit.inputs.parse.times.spellings import TIMES
from tracekit.inputs.read.drafts.guesses import (
    any_of,
    has_word,
    is_named,
    is_plural,
    outcome_of,
    printed_structures,
)
from tracekit.inputs.read.mappings.rows.table import PAIRS

PROCESS = r"[A-Za-z]+[-_]?\d{1,3}"
"""Matches typical names of processes: n1, node-2."""

MIN_SHARE = 0.7
"""The share of lines that must have a part."""
# The limits on lines examined, on characters per line, and on characters in which the next part
# must end.
SAMPLE = 2000
MAX_LINE = 1000
MAX_PART = 200
LEVELS = any_of("@levels").pattern
PARTS = (
    *((rf"(?:{expression})(?!\d)", "time", r"\S+") for expression, _ in TIMES),
    *(
        (rf"\[{expression}: [^\]]*\]", "time", rf"\[(?<>{expression}): [^\]]*\]")
        for expression, _ in TIMES
        if ":" in expression
    ),
    *(
        (rf"\[{expression} +[A-Z][^\]]*\]", "time", rf"\[(?<>{expression}) [^\]]*\]")
        for expression, _ in TIMES
        if ":" in expression
    ),
    *((rf"(?:[A-Z][a-z]{{2}},? )?{expression}(?!\d)", "time", r"\S+") for expression in DATES),
    (r"\d\d?[:h]\d\d[m.,][\d.]+s?(?= )", "time", r"\S+"),  # Even if unread, it names no process.
    (r"[A-Z], \[\S+(?= #\d+\])", "time", r"\w, \[(?<>[^ ]+)"),  # Ruby's format, followed by the pid
    (r"#\d+\]", "pid", r"#(?<>\d+)\]"),
    (r"\[(?:t|ts|time)= *[\d.]+\w*\]", "time", r"\[\w+= *(?<>[^\]]*)\]"),
    (r"\[ *(?:[\d.]+ ?[mu]?s|\d+\.\d+)\]", "time", r"\[ *(?<>[^\]]*)\]"),
    (r"\[?[\w/.-]+\.[a-z]+:\d+\]?:?(?= )", "code", r"(?<>\S+)"),
    (r"\[[^\]]*\d:\d\d:\d[^\]]*\]", "time", r"\[(?<>[^\]]*)\]"),
    (rf"(?i:\[?(?:{LEVELS})\b(?: *\])?:?)", "level", r"\[?(?<>\w+)(?: *\])?:?"),
    (r"[IWEF](?=\d{4} \d\d:)", "level", r"(?<>[IWEF])"),  # Kubernetes
    (r"(?:\d+(?:\.\d+)?|\[\d+(?:\.\d+)?\])(?= )", "number", r"\[?(?<>[\d.]+)\]?"),
    (rf"(?i:{any_of('@speaker').pattern}) (?:\d+:?|\w+:)(?= )", "node", r"(?<>\w+ \w+):?"),
    (rf"\[?{PROCESS}\]?(?::(?!\d)|(?= ))", "node", r"\[?(?<>[\w-]*\d)\]?:?"),
    (r"[a-z]\w*(?:(?:\.|::)[A-Za-z][\w$]*)+:?(?= )", "logger", r"(?<>\S+)"),
    (rf"[\w.-]+(?= +(?:- )?\[?(?i:{LEVELS})\b)", "logger", r"(?<>[\w.-]+)"),
    (r"\[(?!\"|[^\]]*(?:=|\d, ?\d|(?i:term)|\bT\d))[^\]]*\]:?", "bracket", r"\[(?<>[^\]]*)\]:?"),
    (r"[A-Za-z][\w.-]* ?[:|](?![\d/])", "logger", r"(?<>[\w.-]+) ?[:|]"),
    (r"[A-Z][A-Z\d]{3}(?= (?:S\d|\d{10}))", "topic", r"(?<>\w+)"),
    (r"\S+(?= \[?\d\S*(?: \w+ \d+)?[ T]\d\d:\d\d:)", "logger", r"(?<>\S+)"),
)
"""The parts that may precede the message, most certain first: a pattern, a name, and a short
pattern for the draft."""
GAPS = (" +-- : ", r" +(?:-+|[|:]) +", r"\s+", r"\s*")
LOOKS = (
    *((expression, "time") for expression, _ in TIMES),
    (r"/\S*", "path"),
    (r"[1-5]\d\d", "status"),
    (r"\d+(?:\.\d+)?(?:ns|us|µs|ms|s)", "took"),
)
"""Words whose form shows what they are."""
WORD = re.compile(r"\[[^\]]*\]|\S+")
OPENING = "\"'([{<"
CLOSING = "\"')]}>,;:."
KEYED = re.compile(r"([A-Za-z][\w.-]{0,60})'?(=|: ?)(\"[^\"]*\"|\[[^\]]*\]|[^\s,;]*)")
TOOK = re.compile(rf"\b({any_of('@duration').pattern}) \d+(?:\.\d+)?[mnuµ]?s\b")
MAX_KEYS = 60
SAYING = ("f", "name", "raft.role", "raft.vote", "commit.vote")
"""The roles of columns that say what happened."""
TEXT = "(?<text>.*)"
ACCESS = (
    r'^(?<client>\S+) \S+ \S+ \[(?<time>[^\]]*)\] "(?<method>\w+) (?<path>\S+)[^"]*" (?<status>\d+)'
)
"""The Common Log Format of web servers."""
JSON = r'(?<text>[^{]*)(?<json>\{".*\})?'


def patterns_of(lines: Sequence[str]) -> list[str]:
    """Returns patterns that match most lines, most likely first.

    Groups are named after the log's words if possible.

    A pattern matches the prefix (time, level, name) and then the message. The message is
    ``key=value`` pairs, one string, or separate words if most messages have the same number of
    them.
    """
    sample = [line[:MAX_LINE] for line in lines[:SAMPLE] if line.strip()]
    if _share(re.sub(r"\?<\w+>", "", ACCESS), sample) >= MIN_SHARE:
        if _share(r".* \w+=", sample) >= MIN_SHARE:
            return [ACCESS + f"(?<{PAIRS}>.*)"]
        return [ACCESS + r"(?:.* (?<took>\d+\.\d+))?"]

    # If enough lines have a time, the others are banners and stack traces.
    stamped = [line for line in sample if re.search(r"\d\d:\d\d:\d\d", line[:MAX_PART])]
    if len(stamped) * 5 > len(sample):
        sample = stamped

    names = Counter[str]()
    prefix, messages, fallbacks = _prefix_pattern(sample, names)
    patterns = [prefix + message for message in _message_patterns(messages, names) if message]
    return [pattern for pattern in patterns if "(?<" in pattern] + fallbacks


def _prefix_pattern(rests: list[str], names: Counter[str]) -> tuple[str, list[str], list[str]]:
    """Matches one part of the prefix after another, and counts their groups in `names`.

    Returns the pattern, the messages that follow it, and whole patterns with a shorter prefix.
    """
    pattern = "^"
    fallbacks = []
    while names.total() < 10:
        part = _next_part(rests, has_time=bool(names["time"]))
        if part is None:
            break
        look, name, short = part
        # The other lines may name their process further on.
        if name == "node" and _share(look, rests) < 1:
            fallbacks.append(pattern + TEXT)
        if name == "time":
            short = _widen_time(look, short, rests)
        if name == "number" and not names["time"] and _grows(look, rests):
            name = "time"

        group = f"(?<{_name(name, names)}>"
        pattern += short.replace("(?<>", group) if "(?<>" in short else f"{group}{short})"
        gap = _gap_after(look, rests)
        pattern += gap

        expression = re.compile(look + gap)
        rests = [line[match.end() :] for line in rests if (match := expression.match(line))]
    return pattern, rests, fallbacks


def _next_part(rests: Sequence[str], has_time: bool) -> tuple[str, str, str] | None:
    """Returns the first of `PARTS` that enough lines start with."""
    # Every line with a time is an event, so later parts must match all of them.
    min_share = 1 if has_time else MIN_SHARE
    for look, name, short in PARTS:
        if name == "time" and has_time:
            continue
        if _has_share(look, rests, min_share):
            return look, name, short
    return None


def _widen_time(look: str, short: str, rests: Sequence[str]) -> str:
    """Makes the short pattern of a time match as many words as the log's times have."""
    times = [match[0] for line in rests if (match := re.match(look, line))]
    words = max(len(time.split()) for time in times)
    last_word = "[AP]M" if times[0].endswith((" AM", " PM")) else r"\S*\d\S*"
    return short.replace(r"\S+", r"\S+ +" * (words - 1) + last_word)


def _gap_after(look: str, rests: Sequence[str]) -> str:
    """Returns the first of `GAPS` that follows a part wherever it occurs."""
    share = _share(look, rests)
    for gap in GAPS:
        if _has_share(f"{look}{gap}(?! )", rests, share):
            return gap
    return ""


def _message_patterns(messages: Sequence[str], names: Counter[str]) -> list[str]:
    """Returns the patterns for messages, most likely first. One that does not fit is empty."""
    keyed = _pairs_pattern(messages, names.copy())
    worded = _words_pattern(messages, names.copy())
    patterns = [keyed, TEXT, worded] if keyed.startswith(f"(?<{PAIRS}>") else [TEXT, keyed, worded]
    if _share(r'[^{]*\{"', messages) >= MIN_SHARE:
        patterns.insert(0, JSON)
    return patterns


def columns_of(rows: Sequence[Sequence[str]]) -> list[str]:
    """Names the columns of a table without a header, by the form of their cells."""
    columns = [set(cells) - {""} for cells in zip(*rows, strict=True)]
    looks = (*LOOKS, (rf"(?i)(?:[cptw]|{any_of('@caller').pattern})[-_]?\d+", "client"))

    guessed = []
    for cells in columns:
        name = _look_of(cells, looks) if cells else ""
        if name in ("", "status"):
            holds_outcomes = 0 < len(cells) < 6 and all(map(outcome_of, cells))
            name = "status" if holds_outcomes else "column"
        guessed.append(name)

    times = [position for position, name in enumerate(guessed) if name == "time"]
    if len(times) == 2:
        guessed[times[0]] = "start"
        guessed[times[1]] = "end"

    names = Counter[str]()
    return [_name(name, names) for name in guessed]


def _grows(expression: str, lines: Sequence[str]) -> bool:
    """Whether the numbers that start the lines never decrease, like a clock or a line counter."""
    numbers = [
        float(match[0].strip("[]")) for line in lines if (match := re.match(expression, line))
    ]
    return numbers == sorted(numbers) and len(set(numbers)) > 1


def _share(expression: str, lines: Sequence[str]) -> float:
    """Returns the share of lines that start with a match."""
    compiled = re.compile(expression)
    return sum(compiled.match(line, 0, MAX_PART) is not None for line in lines) / max(len(lines), 1)


def _has_share(expression: str, lines: Sequence[str], least: float) -> bool:
    """Whether `_share` is at least some number. It stops once too many lines have not matched."""
    compiled = re.compile(expression)
    possible = len(lines)
    for line in lines:
        if not compiled.match(line, 0, MAX_PART):
            possible -= 1
            if possible / len(lines) < least:
                return False
    return bool(lines)


def keys_of(lines: Sequence[str]) -> list[str]:
    """Returns the keys of ``key=value`` pairs, most frequent first.

    A key that says what happened is left out if any line has it first inside a printed structure.
    """
    counts = Counter[str]()
    printed: set[str] = set()
    for line in lines[:SAMPLE]:
        pairs = list(KEYED.finditer(line[:MAX_LINE]))
        structures = printed_structures(line[:MAX_LINE])
        counts.update(match[1] for match in pairs)
        first = {match[1]: match.start() for match in reversed(pairs)} if structures else {}
        printed.update(
            key
            for key, start in first.items()
            if any(start in structure for structure in structures)
        )
    for key in printed:
        if is_named(key, *SAYING):
            del counts[key]
    counts.update(match[1] for line in lines[:SAMPLE] for match in TOOK.finditer(line[:MAX_LINE]))
    return [key for key, _ in counts.most_common(MAX_KEYS)]


def _pairs_pattern(rests: Sequence[str], names: Counter[str]) -> str:
    """Returns a pattern for messages with leading words and then pairs.

    An example is ``vote granted term=3 from=n2``.
    """
    for sign in ("=", ":"):
        # Counting the signs is much faster than finding the pairs.
        if sum(rest.count(sign) >= 2 for rest in rests) < MIN_SHARE * len(rests):
            continue
        pair_starts = [
            [match.start() for match in KEYED.finditer(rest) if match[2][0] == sign]
            for rest in rests
        ]
        with_pairs = sum(len(starts) >= 2 for starts in pair_starts)
        if not rests or with_pairs < MIN_SHARE * len(rests):
            continue

        prefixes = [
            rest[: starts[0]].strip() if starts else rest
            for rest, starts in zip(rests, pair_starts, strict=True)
        ]
        word_counts = {len(WORD.findall(prefix)) for prefix in prefixes}
        words = _words_pattern(prefixes, names) if len(word_counts) == 1 else ""
        if not words:
            words = r"(?<text>(?:[^\s=:]+ +)*)"

        pairs = f"(?<{PAIRS}>.*)"
        has_words = any(re.search(r"\w", prefix) for prefix in prefixes)
        return words + pairs if has_words else pairs
    return ""


def _words_pattern(rests: Sequence[str], names: Counter[str]) -> str:
    """Returns a pattern for messages with equally many words, with a group per varying word."""
    split = [WORD.findall(rest) for rest in rests]
    length, number = Counter(map(len, split)).most_common(1)[0] if split else (0, 0)
    if number < MIN_SHARE * len(rests) or not 0 < length <= 20:
        return ""
    alike = [tokens for tokens in split if len(tokens) == length]
    columns = [[tokens[position] for tokens in alike] for position in range(length)]
    if not all(map(_is_regular, columns)):  # the messages are of different kinds
        return ""
    for word, following in pairwise(alike[0]):
        if word.isdecimal() and is_plural(following) and has_word(rests[0], "@calls"):
            return ""  # As a column, the count in "wrote 3 rows" would pass for a value.

    written = []
    before = ""
    known = len(names)
    for position, tokens in enumerate(columns):
        if len(set(tokens)) == 1 and re.fullmatch(r"\W*([A-Za-z]{2,})?\W*", tokens[0]):
            written.append(re.escape(tokens[0]))
            before = tokens[0].strip(OPENING + CLOSING + "=")
        else:
            written.append(_slot(tokens, before if before.isalpha() else "", position, names))
            before = ""
    if number < len(rests) and all(name.startswith("word") for name in list(names)[known:]):
        return ""  # the remaining messages say something else
    return " +".join(written) + r"(?:\s|$)"


def _is_regular(tokens: Sequence[str]) -> bool:
    """Whether the words at one position are data, or come from a small recurring set."""
    few = set(tokens)
    return few != {"to", "from"} and (
        len(few) <= max(1, len(tokens) // 2) or all(re.search(r"\d", t) for t in few)
    )


def _slot(tokens: Sequence[str], before: str, position: int, names: Counter[str]) -> str:
    """Returns a group for a varying word, without its surrounding punctuation.

    ``id=7`` is named id.
    """
    key = re.match(r"[A-Za-z][\w.-]*=", tokens[0])
    label = key[0] if key and all(token.startswith(key[0]) for token in tokens) else ""
    cores = [token.removeprefix(label).lstrip(OPENING).rstrip(CLOSING) for token in tokens]

    look = _look_of(cores, LOOKS)
    if not look and names["status"] and all(re.fullmatch(r"\d+\.\d+", core) for core in cores):
        look = "took"  # as in the logs of web servers
    name = _name(label.removesuffix("=") or before or look or f"word{position + 1}", names)
    if any(" " in core for core in cores):
        return rf"{re.escape(label)}\[(?<{name}>[^\]]*)\]"

    opening_marks: set[str] = set()
    closing_marks: set[str] = set()
    for token, core in zip(tokens, cores, strict=True):
        if core:
            opening, _, closing = token.removeprefix(label).partition(core)
            opening_marks.update(opening)
            closing_marks.update(closing)

    begin = _run_of(opening_marks)
    end = _run_of(closing_marks)
    word = r"\S+?" if end else r"\S+"
    return f"{re.escape(label)}{begin}(?<{name}>{word}){end}"


def _look_of(values: Collection[str], looks: Iterable[tuple[str, str]]) -> str:
    """Returns the name that goes with the first expression that matches all values, or ""."""
    for expression, name in looks:
        if all(re.fullmatch(expression, value) for value in values):
            return name
    return ""


def _run_of(marks: set[str]) -> str:
    """Returns a pattern for any number of these characters."""
    if not marks:
        return ""
    characters = re.escape("".join(sorted(marks)))
    return f"[{characters}]*"


def _name(text: str, names: Counter[str]) -> str:
    """Returns a unique group name made of letters, digits and underscores."""
    name = re.sub(r"\W+", "_", text).strip("_") or "column"
    name = f"_{name}" if name[0].isdigit() else name
    names[name] += 1
    return name if names[name] == 1 else f"{name}_{names[name]}"
