"""Reference protocols, which write traces of correct runs and of runs with a known bug.

Each protocol in `protocols/` runs on the `runtime/`, with clients from `workloads/`. Start with
`runtime/process.py`. `own/` runs your own protocols there, and `search/` looks for their bugs.
"""
