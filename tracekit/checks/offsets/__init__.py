"""What differences between clocks mean for the verdict of any check that compares real time.

judging.py       Convicts across sources only what no offsets explain. Start here.
bounds.py        How large can the offsets be, and what do messages say about them?
wording.py       Explains the outcome.
needed_skew.py   Does a pass depend on the skew that the user has allowed?
"""
