"""What a trace remembers about how it was read, so that a verdict can be weighed against it.

Start with `accounts.py`, which says what became of each line. `guesses.py` holds what was assumed,
and `marks.py` what sort of run it is.
"""
