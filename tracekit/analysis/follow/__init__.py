"""Checks logs while they grow.

`sources` reads new bytes, and `inputs` turns them into rows. `logs` keeps the rows that have not
been judged, and `backlog` puts those of all logs in order. `groups` judges them in the windows of
`tracekit.analysis.parts`, and `checker` decides which violations are certain. `follower` is the
loop around all this, and `checkpoint` lets it resume. `stalls` searches the lines and events that
`recent` keeps.

Read `state` first. It has the state machine that the others report to.
"""
