"""Generates the log of a busy Consul server."""

from datetime import datetime, timedelta

START = datetime.fromisoformat("2026-03-04T10:00:00")


def consul(node, elections, draw, seconds=28):
    """A busy server's log. elections: the term that it wins in some seconds."""
    lines = []
    for tick in range(100 * seconds):
        # Threads log out of order.
        at = START + timedelta(milliseconds=10 * tick + draw.randrange(-30, 30))
        stamp = f"{at.isoformat(timespec='milliseconds')}Z [INFO]  agent"
        if term := tick % 100 == 50 and elections.get(tick // 100):
            name = (
                f'"Node at 10.0.0.{node}:8300 [Candidate]"'
                if node
                else '"Node at 0.0.0.0:8300 [Candidate]"'
            )
            lines.append(f"{stamp}.server.raft: entering candidate state: node={name} term={term}")
            lines.append(f"{stamp}.server.raft: election won: term={term} tally=2")
        lines += draw.choices(
            [[f"{stamp}.http: request {tick}"], ["", "\tat a stack frame"]], [20, 1]
        )[0]
    return "".join(f"{line}\n" for line in lines)
