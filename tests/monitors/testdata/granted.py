"""A rule whose violation a missing event could explain."""

from tracekit.monitors import Broken, rule


@rule("grant", "use", per="lock")
def granted(events):
    """A lock is granted before it is used."""
    if events[0].name == "use":
        yield Broken(f"{events[0].process} used the lock without a grant", events[0])
