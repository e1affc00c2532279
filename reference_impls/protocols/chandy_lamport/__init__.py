"""The snapshot algorithm of Chandy & Lamport.

See "Distributed Snapshots: Determining Global States of Distributed Systems", ACM TOCS 1985.

Comments name the paper's rules. As the paper assumes, channels are reliable and FIFO, and processes
do not crash. Snapshots are taken repeatedly. Several may be in progress, each with its own markers,
and one may have several initiators.

Not implemented: collecting the recorded states at one process. The trace does that here.
"""
