"""The ``broadcast.*`` checks, of messages that a process sends to a whole group.

`rules` reads the broadcasts and deliveries, and checks integrity and total order. `causal` checks
causal order.
"""
