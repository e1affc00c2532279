"""A custom model of a lease, which has at most one holder and may expire at any time."""

from tracekit.history.models import Refused


class Lease:
    """At most one holder."""

    init = None
    observers = ("holder",)

    def step(self, state, f, argument, answer):
        if f == "take":  # takes the client's name, and returns the holder's
            after = argument if state is None else state
            possible = {after, argument}  # the old lease may just have expired
            return [holder for holder in possible if holder == answer] or Refused(f"{state} held it")
        if f == "give":
            return None if state == argument else Refused(f"{state} held it, not {argument}")
        return state if answer == state else Refused(f"the holder was {state}")

    def describe(self, state):
        return "nobody's" if state is None else f"{state}'s"
