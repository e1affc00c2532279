"""Takes a second look at finished results.

Start with `continuations.py`: two runs may really be one. `unused_templates.py` deals with a
template that has matched no line.
"""
