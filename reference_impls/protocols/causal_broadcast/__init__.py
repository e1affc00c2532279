"""Causal broadcast.

It follows Birman, Schiper & Stephenson, "Lightweight Causal and Atomic Group Multicast", TOCS 9(3),
1991.

This is CBCAST for a single group with fixed members. Every message carries its sender's vector,
which counts the broadcasts that the sender has delivered from each process. A receiver holds the
message back until it has delivered as many. Channels are reliable but need not be FIFO, and
processes do not fail.
"""
