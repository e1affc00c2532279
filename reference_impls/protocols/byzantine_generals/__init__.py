"""Byzantine generals with oral messages.

This is OM(m) of Lamport, Shostak & Pease, "The Byzantine Generals Problem" (1982).

Numbers in comments refer to the paper's sections. A different general commands each battle.

The assumptions about oral messages (3) are met as follows:

* A1, every message that is sent is delivered correctly: the network loses nothing, and no fault is
  tolerated.
* A2, the receiver knows who sent it: the runtime provides the sender.
* A3, the absence of a message can be detected: delays are bounded, and all generals start their
  rounds at the same time, on clocks that differ by less than a round.

OM(m) tolerates m traitors among more than 3m generals. With ``--faulty f+1`` there is one more
traitor, and OM(m) is run
for that many. With three generals, this is the paper's example of two loyal generals and one
traitor (2).

Not implemented: signed messages (4), and generals that cannot all reach each other (5).
"""
