"""A plugin for a service that hands out numbered tickets: a check, a model, a format and a protocol."""

import re
from random import Random

from tracekit import Run
from tracekit.history.models import Refused
from tracekit.monitors import Broken, rule
from tracekit.protocols import Mutant, Protocol
from tracekit.registry import Format
from tracekit.trace.builder import TraceBuilder
from tracekit.trace.trace import SetAside, SetAsides


@rule("ticket", kind="ok", per="answer")
def unique(tickets):
    """No ticket is handed out twice."""
    first, *others = tickets
    for other in others:
        yield Broken(f"{first.process} and {other.process} both got ticket {first.answer}", first, other, certain=True)


class Dispenser:
    """Hands out 1, 2, 3, and so on."""

    init = 1

    def step(self, state, f, argument, answer):
        return state + 1 if answer == state else Refused(f"the next ticket was {state}")


LINE = re.compile(r"(\w+) (?:asks for a ticket|gets ticket (\d+))")


def operation(client, ticket=None):
    return {"process": client, "kind": "invoke" if ticket is None else "ok", "f": "ticket", "value": ticket}


def read(path):
    builder, unusable = TraceBuilder(run=Run(model="dispenser")), []
    for number, line in enumerate(path.read_text("utf-8", "replace").splitlines(), 1):
        if found := LINE.fullmatch(line):
            place = {"index": number, "source": path.name, "line": number}
            builder.add(operation(found[1], found[2] and int(found[2])) | place)
        else:
            unusable.append(SetAside(f"{path.name}:{number}", "not a line of a ticket log", line[:80]))
    return [builder.build(path=str(path), set_aside=SetAsides.of(unusable))]


TICKET_LOG = Format(
    name="ticket-log",
    summary="The log of a ticket office",
    can_read=lambda path, head: bool(LINE.match(head.decode(errors="replace"))),
    read=read,
    example="ann asks for a ticket\nann gets ticket 1",
)


def simulate(simulation, progress):
    """Clients take turns at random. Each reads the counter, and later tries to replace it by the next number."""
    builder = TraceBuilder(run=Run(protocol="ticket-office", seed=simulation.seed, model="dispenser"))
    random, counter, seen, done = Random(simulation.seed), 0, {}, 0
    while done < simulation.operations:
        client = f"c{random.randint(1, simulation.clients)}"
        if client not in seen:
            builder.add(operation(client) | {"index": len(builder)})
            seen[client] = counter
        elif seen[client] == counter or simulation.mutant == "blind-write":
            counter, done = seen.pop(client) + 1, done + 1
            builder.add(operation(client, counter) | {"index": len(builder)})
        else:
            seen[client] = counter
    return builder.build()


TICKET_OFFICE = Protocol(
    name="ticket-office",
    summary="Tickets from a shared counter, by compare-and-set",
    reference="Herlihy 1991",
    claims=("tickets.unique", "consistency.linearizable"),
    mutants=(Mutant("blind-write", "the counter is written only if it has not changed", "tickets.unique"),),
    faults={},
    simulate=simulate,
    default_nodes=1,
)
