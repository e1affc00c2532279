"""Lamport's mutual exclusion.

See Lamport, "Time, Clocks, and the Ordering of Events in a Distributed System", CACM 21(7), 1978.

Comments name the five rules of the section "Ordering the Events Totally", and the two rules for
logical clocks. As the paper assumes, channels are reliable and FIFO, and processes do not fail. It
notes that one failure halts all processes.

Every request is acknowledged, although that is unnecessary if a message with a later timestamp was
already sent to the requester (footnote to rule 2). Equal timestamps are ordered by the processes'
indexes. In the paper one process starts with the resource, but here none does.
"""
