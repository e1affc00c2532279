"""Runs tracekit with other words for every statement, guess and reading.

Each Latin letter becomes a Cyrillic one, so code that looks for a wording finds nothing, and yet
`unscramble` can restore the output. Options, placeholders and places are data, and stay.

As a program, it reads a folder and arguments from each line, and prints the exit code and output.
"""

import json
import re
import sys
from string import ascii_letters

CYRILLIC = "".join(chr(start + number) for start in (0x430, 0x410) for number in range(26))
TO_CYRILLIC = str.maketrans(ascii_letters, CYRILLIC)
TO_LATIN = str.maketrans(CYRILLIC, ascii_letters)
DATA = re.compile(r"(^--.*|--[\w-]+|\{\w+\}|\S+:\d+)")
WORDINGS = ("plain", "again", "step", "cause", "caveat", "subject")


def scramble(text):
    if type(text) is not str:  # A statement has been scrambled already.
        return text
    parts = DATA.split(text)
    parts[::2] = (part.translate(TO_CYRILLIC) for part in parts[::2])
    return "".join(parts)


def unscramble(text):
    return text.translate(TO_LATIN)


def install():
    """Call this before other modules are imported, since they build statements as constants."""
    from tracekit.base.statements import Statement

    new_statement = Statement.__new__

    def statement(cls, code, sentence, /, **facts):
        facts |= {name: scramble(facts[name]) for name in WORDINGS if name in facts}
        return new_statement(cls, code, scramble(sentence), **facts)

    Statement.__new__ = statement

    from tracekit.trace.provenance.guesses import Alternative, Guess

    new_guess = Guess.__new__
    init_alternative = Alternative.__init__

    def guess(cls, code, *arguments, **facts):
        return new_guess(cls, code, *map(scramble, arguments), **facts)

    def alternative(self, *arguments, **fields):
        scrambled = {name: scramble(value) for name, value in fields.items()}
        init_alternative(self, *map(scramble, arguments), **scrambled)

    Guess.__new__ = guess
    Alternative.__init__ = alternative


if __name__ == "__main__":
    install()
    from tests.support.commands import run_here
    from tests.support.guesses import accepting

    for line in sys.stdin:
        folder, arguments, is_accepted = json.loads(line)
        with accepting(is_accepted):
            done = run_here(["analyze", *arguments], folder)
        sys.stdout.write(json.dumps([done.returncode, done.stdout, done.stderr]) + "\n")
        sys.stdout.flush()
