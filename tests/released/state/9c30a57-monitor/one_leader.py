from tracekit.monitors import Broken, rule


@rule("raft.become_leader", per="term")
def one_leader(elections):
    """A term has one leader."""
    first, *others = elections
    for other in others:
        if other.process != first.process:
            yield Broken(f"{first.process} and {other.process} both led term {first.term}", first, other)
