"""One module or folder for each file format.

A reader's module defines ``FORMAT`` or ``FORMATS``, and is listed in `recognize/signatures.py`.
`checkers/plume.py` is a small example.
"""
