"""Checks of transaction isolation levels. Read the files in this order:

1. `levels` defines the levels, `checks` registers them, and `verdicts` picks the method for each.
2. `transactions` holds the recorded micro-operations, or *steps*, as columns. `rewriting` and
   `scans` reduce the other kinds to reads and writes, and `initial` infers what the store held at
   first.
3. `versions` says which write each read saw. `registers`, `lists` and `counters` infer that, as
   `relations`.
4. `graph` has the dependencies between transactions, and finds their cycles.
5. `weak` decides read committed, read atomic and causal in polynomial time.
6. `strong` decides snapshot isolation and serializability. It guesses an order, and `replay` turns
   its errors into `choices`. Forced choices become dependencies, `repair` makes the rest, and
   `solver` steps in if that fails.
7. `cycles` finds the shortest cycle of each kind, and `explanation` puts anomalies and cycles into
   words.
"""
