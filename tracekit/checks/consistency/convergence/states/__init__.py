"""Compares the states that replicas record.

`replicas` reads them, and `differences` says how two differ. `divergence` finds the key and the
updates behind that, which `update_names` names.
`last_states` judges the end of a run, and asks `settling` which states are final, and `silent`
whose are missing.
"""
