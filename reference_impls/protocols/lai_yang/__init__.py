"""Snapshots without FIFO channels.

See Lai & Yang, "On Distributed Snapshots", Information Processing Letters 25, 1987.

A process is white until it records its state, and red afterward. A message has its sender's color.
A white process records its state before it accepts a red message. A channel's state is the white
messages that a red process receives.

Snapshots are taken repeatedly, so a color is the number of the latest snapshot that the process has
recorded. It is red for that snapshot and all earlier ones.

In the paper, processes keep the histories of the white messages sent and received on each channel.
The channel's state is their difference, and no control messages are needed. Here, a process that
has recorded its state instead tells each receiver how many white messages it sent, so the receiver
knows when it has them all. That message is red too, so every process eventually records its state.
"""
