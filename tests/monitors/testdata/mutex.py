"""A specification that depends on the order of events at different processes."""

from tracekit.monitors import Specification, action, require


class Mutex(Specification):
    """At most one process is in the critical section."""

    holder: str = ""

    @action("enter")
    def enter(self, event):
        require(not self.holder)
        return self.but(holder=event.process)

    @action("leave")
    def leave(self, event):
        require(self.holder == event.process)
        return self.but(holder="")
