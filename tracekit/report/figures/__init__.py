"""A result as pandas frames and Plotly figures, behind the methods of `tracekit.Result`.

subjects.py     finds the events, the violation or the cut that a caller means
frames.py       the events, a witness and the state, as frames
scene.py        chooses what a space-time diagram shows
diagram.py      draws it
"""
