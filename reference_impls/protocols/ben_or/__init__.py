"""Ben-Or's randomized binary consensus for crash failures, and a variant without the coin.

It follows protocol A of Ben-Or, "Another Advantage of Free Choice: Completely Asynchronous
Agreement Protocols", PODC 1983. In every round, each process reports its estimate, and proposes a
value that more than half of all processes have reported. With enough proposals it decides, and
without any it flips a coin. The protocol therefore decides with probability one, although no
deterministic protocol can guarantee a decision (Fischer, Lynch & Paterson, "Impossibility of
Distributed Consensus with One Faulty Process", 1985).

With ``--coin coordinator`` there is no coin. Instead, a round starts with its coordinator's
estimate, and every process that receives it in time adopts it (like the leader in Aguilera & Toueg,
"Failure Detection and Randomization", 1998). This is deterministic and equally safe. It decides
once messages arrive in time (Dwork, Lynch & Stockmeyer 1988), but until then an adversary can
prevent a decision: ``--scheduler undecided``.

In addition to the paper, processes decide one instance after another. They persist their messages
and resend them on request, so that they tolerate message loss and restarts.
"""
