"""A specification with a hidden action, whose state the events record."""

from tracekit.monitors import Specification, action, hidden


class Membership(Specification):
    """Nodes join a group, and may time out without leaving an event."""

    members: frozenset[str] = frozenset()

    @action("join")
    def join(self, event):
        return self.but(members=self.members | {event.node})

    @hidden
    def time_out(self):
        for node in sorted(self.members):
            yield self.but(members=self.members - {node})

    def recorded(self, event):
        return {"members": self.members, "size": len(self.members)}
