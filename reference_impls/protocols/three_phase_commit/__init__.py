"""Three-phase commit, after Skeen, "Nonblocking Commit Protocols", SIGMOD 1981.

It has the form given by Bernstein, Hadzilacos & Goodman, "Concurrency Control and Recovery in
Database Systems", 1987, section 7.5, and comments name that book's rules. Between the votes and the
commit is a phase in which everybody learns that all have voted yes. No process can therefore have
committed while an operational one is still uncertain. Operational processes never wait for a failed
one: they elect a new coordinator, which decides from their states.

Correctness depends on the book's assumptions. Sites fail only by crashing, there is no message loss
or partition, and delays have a known bound, so that a timeout means a failure. If an assumption is
broken, two sites may decide differently. The runs show this, and the output lists the broken
assumption.

A process that has crashed since it voted takes no further part in elections. It asks the others
until one of them knows the decision. After a total failure, the last process to fail must be among
those that decide. Instead of finding out which one that was, processes wait until all are back and
then decide from the states in their logs. This is why pre-commits are logged.

Not implemented: the majority-based protocol of 7.5 that also survives communication failures, and
log truncation (7.4).
"""
