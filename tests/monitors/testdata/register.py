"""A specification of clients' operations."""

from tracekit.monitors import Specification, action, require


class Register(Specification, per="key"):
    """A read returns the latest value written to its key, or 0.

    A cas writes only over the value it expects.
    """

    value: int = 0

    @action("write")
    def write(self, event):
        return self.but(value=event.argument)

    @action("read")
    def read(self, event):
        require(event.answer == self.value)
        return self

    @action("cas")
    def cas(self, event):
        require(self.value == event.expected)
        return self.but(value=event.argument)
