"""The command line. Each command has a file of its name, which is imported only when it is needed.

Start with `main.py`, which also lists the files that are not commands. `checking.py` does the work
of ``tracekit analyze``, and everything is printed through `output.py`.
"""
