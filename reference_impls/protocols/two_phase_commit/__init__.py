"""Two-phase commit with the cooperative termination protocol.

It follows Bernstein, Hadzilacos & Goodman, "Concurrency Control and Recovery in Database Systems",
1987, sections 7.3 and 7.4. See also Gray & Lamport, "Consensus on Transaction Commit", 2006,
section 3. Numbers in comments refer to the book's sections, and AC1 to AC5 are its rules for atomic
commitment.

Not implemented:

* Decentralized and linear 2PC, which use other message patterns (7.4, evaluation and variations).
* Log truncation (7.4). The acknowledgements that it needs do exist: a coordinator that has them all
  writes an end record, and does not resend its decision after a crash.

Unlike in the book, a coordinator that lacks a vote asks twice more before it aborts, so that one
lost message does not abort a transaction. It also sends ABORT to sites whose vote it does not know,
not only to those that voted yes.
"""
