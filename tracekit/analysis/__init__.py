"""From files and settings to a result. Every analysis starts in `analyst`.

analyst.py    reads the runs, and decides whether each is checked whole or in parts
request.py    which checks run, and which of them decide
whole.py      runs those checks on a run that fits in memory
weighing.py   how guesses affect a verdict
blame.py      which violation comes first
causes/       what the servers did that led to a violation
result.py     what an analysis returns
parts/        runs that do not fit in memory
follow/       runs that are still being written
"""
