"""From files and settings to a result. Every analysis starts in `analyst.py`.

analyst.py       reads the runs, and decides whether each is checked whole or in parts
batch.py         checks the many runs of one command
config_file.py   reads the settings
request.py       which checks run, and which of them decide
whole.py         runs those checks on a run that fits in memory
parts/           runs that do not fit in memory
follow/          runs that are still being written
ids/             rules about each order, job or other id
verdicts/        how guesses and unread lines affect a verdict
rechecks/        a second look at finished results
blame/           which violation comes first
causes/          what the servers did that led to a violation
progress/        where a run got stuck, which `stall.py` holds
summary/         what the logs say, without any check
result.py        what an analysis returns
converting/      saves runs without hiding a doubt, for ``convert`` and `write_parquet`
"""
