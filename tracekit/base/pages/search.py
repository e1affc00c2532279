"""Finds the pages of the manual that mention a word or a phrase."""

import math
import re

from tracekit.base.pages.manual import LINK, manual, read_page


def search(phrase: str, width: int) -> dict[str, str]:
    """Maps each page that has the phrase to a quotation of about this width, best page first.

    Only whole words and their plurals match, so that a name with a letter missing finds nothing.
    Case does not matter, and a hyphen counts as a space.
    """
    if not re.search(r"\w", phrase):
        return {}
    words = map(re.escape, phrase.replace("-", " ").split())
    pattern = re.compile(rf"(?<!\w){'[ -]'.join(words)}(?:e?s)?(?!\w)", re.IGNORECASE)

    ranks = {}
    quotations = {}
    for page in manual():
        if page == "manual":  # The index only repeats the other pages' titles.
            continue
        text = LINK.sub(r"\1", read_page(page))
        lines = [" ".join(line.split()) for line in text.splitlines()]
        if matches := [match for line in lines if (match := pattern.search(line))]:
            ranks[page] = _rank(page, matches, len(text))
            # Prefer a sentence to a heading, a table's row or a command.
            sentences = (match for match in matches if match.string[0] not in "#|$")
            quotations[page] = _quote(next(sentences, matches[0]), width)
    return {page: quotations[page] for page in sorted(ranks, key=ranks.__getitem__, reverse=True)}


def _rank(page: str, matches: list[re.Match[str]], length: int) -> tuple[bool, bool, float]:
    """Returns a key that is larger for a page that is more likely to help a user."""
    is_for_users = not page.startswith("development/")
    is_in_heading = any(match.string.startswith("#") for match in matches)
    # A plain count would favor the longest pages, and a density the shortest.
    frequency = len(matches) / math.sqrt(length)
    return is_for_users, is_in_heading, frequency


def _quote(match: re.Match[str], width: int) -> str:
    """Returns the line of a match, shortened by dropping the words that are farthest from it."""
    before = match.string[: match.start()]
    after = match.string[match.end() :]
    opening = closing = ""
    while (before or after) and len(opening + before + match[0] + after + closing) > width:
        if len(before) > len(after):
            before = before.partition(" ")[2]
            opening = "... "
        else:
            after = after.rpartition(" ")[0]
            closing = " ..."
    return opening + before + match[0] + after + closing
