"""When the calls of concurrent clients begin, take effect and end."""

from dataclasses import dataclass

import numpy as np
import pyarrow as pa

from benchmarks.workloads.writing import NOTHING, named
from tracekit.base.arrays import Bool, Int64


@dataclass(frozen=True)
class Schedule:
    """Calls of clients that wait for each response, in the order in which they take effect.

    All times differ.
    """

    client: Int64
    start: Int64
    end: Int64

    @staticmethod
    def draw(random: np.random.Generator, calls: int, clients: int) -> Schedule:
        """Durations are log-normal around a millisecond; a call takes effect anywhere within its
        duration.
        """
        shape = (clients, -(-calls // clients))
        duration = random.lognormal(np.log(1e6), 0.5, shape) + 100
        end = np.cumsum(duration + random.exponential(2e5, shape) + 100, axis=1)
        effect = end - duration * random.uniform(0.01, 0.99, shape)
        order = np.argsort(effect, axis=None)[:calls]
        times = np.concatenate([(end - duration).ravel()[order], end.ravel()[order]]).astype(
            np.int64
        )
        times[np.argsort(times, kind="stable")] += np.arange(2 * calls)
        return Schedule(order // shape[1], times[:calls], times[calls:])

    def events(self) -> tuple[Int64, Bool, Int64]:
        """For each event in the order of time: its call, whether it is the completion, its time."""
        times = np.concatenate([self.start, self.end])
        order = np.argsort(times)
        return order % self.start.size, order >= self.start.size, times[order]

    def processes(self, call: Int64) -> pa.Array:
        """The names of the clients of these calls."""
        return named(self.client[call], [f"c{client}" for client in range(self.client.max() + 1)])


def latest_writes(key: Int64, writes: Bool, value: Int64) -> Int64:
    """For steps that run one after the other: the value of each step's key just after the step."""
    order = np.argsort(key, kind="stable")
    latest = order[np.maximum.accumulate(np.where(writes[order], np.arange(key.size), 0))]
    result = np.empty_like(value)
    result[order] = np.where(writes[latest] & (key[latest] == key[order]), value[latest], NOTHING)
    return result
