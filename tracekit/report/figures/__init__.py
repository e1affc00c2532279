"""A result as pandas frames and Plotly figures, behind the methods of `tracekit.Result`.

subjects.py         finds the events, the violation or the cut that a caller means
frames.py           the events, a witness and the state, as frames
linearization.py    one key's calls in order, as a frame
scene.py            chooses what a space-time diagram shows
diagram.py          draws it
labels.py           names its terms, calls and clocks
"""
