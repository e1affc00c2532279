"""Scripted clients that make one call at a time."""

from collections.abc import Callable
from contextlib import ExitStack, closing
from functools import partial
from pathlib import Path
from typing import Any

from tracekit.record.clients import Target
from tracekit.record.cluster import WAIT_LIMIT_S, Cluster
from tracekit.record.demos import prepare_to_save
from tracekit.record.history import History, Session
from tracekit.record.nemesis import Nemesis
from tracekit.record.recording import name_nodes
from tracekit.record.systems import System
from tracekit.record.workloads import Call
from tracekit.trace.run import Run


class Stage(ExitStack):
    """Records one history on a running cluster, and writes it to `path` when the `with` ends."""

    def __init__(
        self,
        system: System,
        cluster: Cluster,
        workload: str,
        path: Path,
        say: Callable[[str], None],
    ) -> None:
        super().__init__()
        self._system = system
        self._cluster = cluster
        self._say = say
        self._history = History(
            Run(system=system.name, n=len(cluster.nodes), model=system.workloads[workload].model)
        )
        self._history.name_server = name_nodes(cluster)
        self.nemesis = Nemesis(cluster, self._history, say)
        save = prepare_to_save(path)
        self.callback(lambda: save(self._history.trace()))

    def client(self, name: str, node: str, **options: str) -> Callable[..., Any]:
        """Returns ``call(method, key, *arguments)``, which calls this node.

        That function returns the outcome's value.
        """
        target = Target(self._cluster.endpoint(node), WAIT_LIMIT_S, options)
        connect = partial(self._system.connect, target)
        session = self.enter_context(
            closing(Session(name, self._history, connect, target.endpoint))
        )

        def call(method: str, key: str, *arguments: Any) -> Any:
            outcome = session.perform(Call(method, key, *arguments))
            result = outcome.error or (outcome.kind if arguments else outcome.value)
            self._say(
                f"{name} at {node}: {' '.join(map(str, (method, key, *arguments)))} -> {result}"
            )
            return outcome.value

        return call
