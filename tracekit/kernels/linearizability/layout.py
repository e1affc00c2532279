"""The arrays that the search for a linearization keeps between calls, and its reasons to stop."""

# The entries of `progress`, which lets the sweep stop after any step and resume. First, where it
# is:
KEY = 0
EVENT = 1
STAGE = 2
STEPS = 3
"""The steps that are left for this call."""

# The two sets of configurations. SIDE has COUNT rows, and the other side gets the NEXT ones that
# survive a completion.
SIDE = 4
COUNT = 5
NEXT = 6
GIVEN = 7
"""How many rows SIDE had before the current completion. The later ones are extensions of those."""
QUEUE = 8
"""The next row to extend by operations that have a response."""
RESERVE_QUEUE = 9
"""The next row to extend by operations that have none."""
ROUND_END = 10
"""The row at which the current round of RESERVE_QUEUE ends."""
SPARE_ROUNDS_LEFT = 11
PEAK = 12

# The open operations. `work` lists the PENDING ones, which will complete, from its start and by
# deadline. It lists those of the RESERVE, which never complete, backward from position SLOTS. The
# VACANT slots follow, then the masks of WORDS words that are named below, and then a STAMP for each
# class of equal operations.
PENDING = 13
RESERVE = 14
VACANT = 15
SLOTS = 16
WORDS = 17
STAMP = 18

# The log of steps, and the transition table.
LOGGED = 19
LOOKED = 20
"""1 if some observers need the transition table."""
STATE = 21
ARGUMENT = 22

# How the sweep approximates. It is exact if WIDTH and SPARE_ROUNDS are UNLIMITED and MERGING is 0.
WIDTH = 23
"""How many configurations are kept after a completion."""
SPARE_ROUNDS = 24
"""How many more operations of the reserve are tried in a row once a completion has a survivor."""
MERGING = 25
"""1 if configurations with the same value are merged."""
DROPPED = 26
"""1 if a possible configuration of this key may have been dropped."""
PROGRESS = 27

UNLIMITED = 2**40

# The stages of a key.
NOT_BEGUN, BETWEEN_EVENTS, COMPLETING = range(3)

# The masks in `work`.
PLAIN_WRITES, OBSERVERS, UNANSWERED = range(3)
WORK_MASKS = 3
BITS = 62

# The columns of `keys`, which has one row per key. FINAL is the log entry of one final
# configuration.
FIRST_EVENT, END_EVENT, INITIAL, VERDICT, FAILED_AT, FINAL = range(6)
KEY_COLUMNS = 6

# Why the sweep stops. Only its caller reports OVERFLOW.
HOLDS, STUCK, PAUSED, FULL, MISSING, OVERFLOW = range(1, 7)
