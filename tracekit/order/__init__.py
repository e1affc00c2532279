"""Which event happened before which. Start with `happens_before.py`.

program.py          the order within each process
messages/           which send each receive belongs to
vector_clocks/      the same, from recorded vector clocks
happens_before.py   the partial order that these give
precedence/         which event came first in real time
physical_clocks/    how far the clocks of different processes agree
faults/             when a run was under faults
spans.py            the tree of tracing spans
cuts.py             consistent global states
predicates.py       whether a condition possibly or definitely held in one
global_states/      the language and the searches for such questions
"""
