"""The ``channel.*`` checks, of point-to-point messages.

`rules` reads the sends and receives, for other families too, and checks delivery and FIFO order.
`causal` checks causal order.
"""
