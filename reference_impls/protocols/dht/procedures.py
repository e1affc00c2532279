"""Procedures that ask other hosts and wait for the responses.

They let the code read like the papers' pseudocode.

A procedure is a generator. It yields a request, and is resumed with the result::

    links = yield Ask(successor, AskLinks(successor.position))  # None means that the host has failed
"""

from collections.abc import Generator
from typing import Any, NamedTuple, TypeVar

from reference_impls.protocols.dht.messages import Answer, Asked, Dropped, Notify, Question
from reference_impls.runtime.effects import CancelTimer, Effect, Reply, Send, SetTimer

T = TypeVar("T")


class Ask(NamedTuple):
    """Ask a host. The result is its answer, or None after a timeout."""

    host: str
    asked: Asked


class Tell(NamedTuple):
    """Send a host a message that has no answer."""

    host: str
    message: Notify | Dropped


class Wait(NamedTuple):
    """Sleep for some time."""

    time_ns: int


Procedure = Generator[Ask | Tell | Wait, Any, T]


class Procedures:
    """Runs any number of concurrent procedures on one host.

    Parameters
    ----------
    timeout: a host is considered failed after this many ns without an answer.

    Attributes
    ----------
    number: the number of the last question.
    """

    def __init__(self, name: str, timeout: int) -> None:
        self.name = name
        self.timeout = timeout
        self.effects: list[Effect] = []
        self._waiting: dict[str, Procedure[None]] = {}
        self.number = 0

    def answer(self, asked: Asked) -> Any:
        """This host's answer to a question, or None to stay silent."""
        raise NotImplementedError

    def on_notice(self, message: Notify | Dropped) -> None:
        """Handles a one-way message from another host, or from another node of this one."""
        raise NotImplementedError

    def run(self, procedure: Procedure[None], answer: Any = None) -> None:
        """Runs a procedure until it has to wait."""
        while True:
            try:
                request = procedure.send(answer)
            except StopIteration:
                return
            if isinstance(request, Tell):
                answer = None
                if request.host == self.name:
                    self.on_notice(request.message)
                else:
                    self.effects.append(Send(request.host, request.message))
            elif isinstance(request, Ask) and request.host == self.name:
                answer = self.answer(request.asked)
            else:
                self._await(procedure, request)
                return

    def _await(self, procedure: Procedure[None], request: Ask | Wait) -> None:
        self.number += 1
        self._waiting[str(self.number)] = procedure
        if isinstance(request, Ask):
            self.effects.append(Send(request.host, Question(self.number, request.asked)))
        time = self.timeout if isinstance(request, Ask) else request.time_ns
        self.effects.append(SetTimer(str(self.number), time))

    def on_question(self, sender: str, question: Question) -> None:
        """Sends the answer, if there is one."""
        answer = self.answer(question.asked)
        if answer is not None:
            self.effects.append(Reply(sender, Answer(question.number, answer)))

    def resume(self, name: str, answer: Any = None) -> None:
        """Resumes a procedure with an answer or after its timeout.

        Anything that arrives later is ignored.
        """
        procedure = self._waiting.pop(name, None)
        if procedure is not None:
            self.effects.append(CancelTimer(name))
            self.run(procedure, answer)
