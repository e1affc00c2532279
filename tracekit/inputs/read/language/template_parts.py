"""Translates the parts of a template into regular expressions, for ``--line`` and ``[templates]``.

RE2 matches them, so no template can take more than linear time.
"""

import re
from collections.abc import Mapping

from tracekit.english.outcomes import PHRASES, stands_for_outcome

Part = re.Match[str]
MAX_PLACEHOLDERS = 30
_SLOT = r"\{(?P<slot>[A-Za-z_](?:[\w-]|\.\w)*|)(?P<many>,?\.\.\.)?\}"
_FEED = r"(?:\s*\.\.\.)?[ \t]*(?:\\n|\n)\s*(?:\.\.\.\s*)?"
_OTHERS = r"(?P<gap>(?:\s*\.\.\.)+\s*)|(?P<blank>\s+)|(?P<text>.)"
PART = re.compile(f"{_SLOT}|(?P<feed>{_FEED})|{_OTHERS}")
"""Matches one part of a template: a placeholder, a line break, ``...``, blanks, or a character of
fixed text."""
MESSAGE_PART = re.compile(f"{_SLOT}|(?P<feed>(?!))|{_OTHERS}")
"""Does the same for the template of a single message, in which ``\\n`` is fixed text."""


def _nested(opening: str, closing: str, depth: int) -> str:
    plain = rf"[^\{opening}\{closing}\n]*"
    inner = f"(?:{_nested(opening, closing, depth - 1)}{plain})*" if depth > 1 else ""
    return rf"\{opening}{plain}{inner}\{closing}"


JOINT = "[,.'_\xa0\u2009\u202f\u2019]"
"""Matches what joins the digits of a number, as in ``1,250`` or ``9,5``."""
_EXPONENT = r"[eE][-+]?\d+"
NUMERAL = rf"(?:\d+(?:(?:{JOINT}\d+)+(?:{_EXPONENT}|[A-Za-z]*?)|{_EXPONENT})?|0[xX][\da-fA-F]+)"
"""Matches all that may belong to a number. It is then read as a whole, or not at all."""
_THOUSANDS = JOINT.replace(".", "")
GROUPED = rf"[1-9]\d{{0,2}}(?:{_THOUSANDS}\d\d)*(?:{_THOUSANDS}\d{{3}})+(?:\.\d+)?"
"""Matches a number with thousands separators other than points."""
DURATION = rf"\d+(?:{JOINT}\d+)* ?(?:ns|us|µs|ms|s)\b"
BLANK = r"[ \t\xa0]"
_NARROW_MARKS = r"""\s,;=()\[\]{}<>"'|#→"""
MARKS = _NARROW_MARKS + "\u3000，；＝（）［］｛｝＜＞＂＇｜＃、。"
"""The characters that end a value, and their full-width forms."""
WORD = rf"[^{MARKS}]*[^{MARKS}．：！？－.:!?-]"
MORE_WORDS = rf"(?:[,，、] ?{WORD})*"
PHRASE = rf"[^{_NARROW_MARKS}]*[^{_NARROW_MARKS}.:!?-]"
"""Matches a value with full-width punctuation in it. It is for templates that say where it ends."""
_BRACKETS = list(map(_nested, "[{(<", "]})>", (3, 3, 2, 1), strict=True))
BRACKETED = "|".join(_BRACKETS)
QUOTED = r""""[^"\\\n]*(?:\\.[^"\\\n]*)*"|'[^'\n]*'"""
FULL_WIDTH_BRACKETED = r"（[^）\n]*）|［[^］\n]*］|｛[^｝\n]*｝|＜[^＞\n]*＞|＂[^＂\n]*＂"
_LONG_NUMBER = rf"[-+$€£]?\d+(?:{JOINT}\d+)+(?:{WORD})?"
VALUE = f"{DURATION}|{_LONG_NUMBER}|{WORD}|{QUOTED}|{BRACKETED}|{FULL_WIDTH_BRACKETED}"
ENCLOSED_VALUE = f"{VALUE}|{PHRASE}"
"""Matches a value whose start and end the template shows."""
VALUE_OR_NOTHING = f"{VALUE}|$"
UP_TO_QUOTE = r"""[^"'\\\n]*"""
STATE = (
    rf"[\w.#%]*(?:\(\d+\) )?(?:{_nested('{', '}', 5)}|{_nested('[', ']', 5)}|{BRACKETED})|{VALUE}"
)
"""Matches a replica's state, whose brackets may follow a name, as in ``map[k:v]`` or ``set()``."""
EDGE = r"(?:\b|[^\w\n])"
GAP = rf"{EDGE}(?:|.*?{EDGE})"
"""Matches any text that neither begins nor ends inside a word."""
_JSON_KEY = re.compile(r'(,\s*)?"[\w@.-]+"(\s*:\s*)')


def translate_part(parts: list[Part], position: int, forms: Mapping[str, str]) -> str:
    """Returns the expression for one of the parts."""
    part = parts[position]
    neighbors = parts[max(position - 1, 0) : position + 2]
    if part["slot"] is not None:
        is_last = part is parts[-1] or bool(neighbors[-1]["feed"])
        if is_last and position and part[0] == "{...}" and neighbors[0]["slot"]:
            return ".*"  # In `{value}{...}`, the value keeps its last letter if nothing follows.
        placeholder = _placeholder(part, forms, is_first=position == 0, is_last=is_last)
        return without_joints(placeholder, _separators_around(part))
    if part["feed"]:
        return rf"(?:{EDGE}.*|)\n(?:|.*?{EDGE})"
    if part["gap"]:
        return _gap(neighbors[0], neighbors[-1])
    if _is_json_separator(part):
        return "" if part["blank"] else f"{BLANK}*{escape(part)}{BLANK}*"
    return f"{BLANK}+" if part["blank"] else escape(part)


def without_joints(expression: str, separators: str) -> str:
    """Returns an expression in which some characters end a number."""
    others = "".join(mark for mark in JOINT[1:-1] if mark not in separators)
    return expression.replace(JOINT, f"[{others}]")


def narrow_to_ascii(expression: str, text: bytes) -> str:
    """Returns an expression without the forms of `ENCLOSED_VALUE` that some ASCII does not need."""
    forms = zip(b"[{(<\"'", (*_BRACKETS, *QUOTED.split("|")), strict=True)
    unused = [form for mark, form in forms if mark not in text]
    for form in (*unused, FULL_WIDTH_BRACKETED, PHRASE):
        expression = expression.replace(f"|{form}", "")
    # What remains beyond ASCII is in sets, or the µ of a unit that is valid without it.
    return expression.encode("ascii", "ignore").decode()


def _separators_around(slot: Part) -> str:
    """Returns the characters that a template puts between a value and others, as in ``{a},{b}``."""
    before = "," if slot.string.endswith(",", 0, slot.start()) else ""
    after = re.match(r".(?=[{\d])|,(?=\.\.\.)", slot.string[slot.end() :])
    return before + after[0] if after else before


def _is_json_separator(part: Part) -> bool:
    """Whether a part is the comma or colon beside a quoted key, or a blank around them."""
    if '"' not in part.string:
        return False
    spans = (key.span(side) for key in _JSON_KEY.finditer(part.string) for side in (1, 2))
    return any(start <= part.start() < end for start, end in spans)


def _gap(previous: Part, following: Part) -> str:
    gap = EDGE + up_to(following) if following["text"] else GAP
    may_be_empty = any(part["text"] and not is_word(part) for part in (previous, following))
    return f"(?:|{gap})" if may_be_empty else gap


def up_to(character: Part) -> str:
    """Returns the same as ``.*?`` before a character, in a form that jumps between occurrences."""
    others = rf"[^{escape(character)}\n]*"
    boundary = r"\b" if is_word(character) else ""
    return f"{others}(?:{escape(character)}{others})*?{boundary}"


def _placeholder(part: Part, forms: Mapping[str, str], *, is_first: bool, is_last: bool) -> str:
    form = forms.get(part["slot"], VALUE)
    if part["many"] == "..." and form != UP_TO_QUOTE:
        form = r"\S.*" if is_last and form != ENCLOSED_VALUE else ".+?"
    elif part["many"] == ",...":
        form = f"(?:{form if form == ENCLOSED_VALUE else VALUE}){MORE_WORDS}"
    elif form in (VALUE, STATE) and not is_first and not is_last:
        form = f"{form}|{PHRASE}"
    elif form == VALUE_OR_NOTHING and not is_last:
        form = f"{VALUE}|{PHRASE}|"
    elif form == VALUE and is_last and stands_for_outcome(part["slot"]):
        form = f"{PHRASES}|{VALUE}"
    return f"(?P<_{list(forms).index(part['slot'])}>{form})" if part["slot"] else f"(?:{form})"


def is_word(part: Part) -> bool:
    """Whether a part is a character of a word, as RE2 defines them."""
    return re.fullmatch(r"\w", part["text"] or "", re.ASCII) is not None


def escape(part: Part) -> str:
    """Returns the expression for a character of fixed text."""
    return part[0] if is_word(part) else rf"\x{{{ord(part[0]):x}}}"
