"""A NATS key-value bucket serves stale reads, because any replica may respond to a direct get."""

import asyncio
import logging
from contextlib import closing

import nats
from nats.js.errors import NotFoundError

from tracekit.record.cluster import Cluster

BUCKET = "registers"
STREAM = f"KV_{BUCKET}"
STREAM_NOT_FOUND = 10059

logging.getLogger("nats").setLevel(logging.CRITICAL)  # The history already has every error.


class Servers(Cluster):
    replicas = 3
    direct = True

    def command(self, node: str) -> list[str]:
        routes = ",".join(f"nats://{self.proxy(other)}" for other in self.others(node))
        return [
            "nats-server",
            f"--name={node}",
            "--addr=127.0.0.1",
            f"--port={self.port(node)}",
            "--jetstream",
            "--store_dir=data",
            "--cluster_name=tracekit",
            f"--cluster=nats://{self.address(node, 'peer')}",
            f"--cluster_advertise={self.proxy(node)}",
            f"--routes={routes}",
        ]

    def is_ready(self, node: str) -> bool:
        with closing(Connection(self.address(node))) as client:
            return bool(client.run(client.jetstream.account_info()))

    def is_leader(self, node: str) -> bool:
        with closing(Connection(self.address(node))) as client:
            stream = client.run(client.jetstream.stream_info(STREAM))
        return stream.cluster.leader == node

    def set_up(self) -> None:
        self.wait_for("the bucket", self.create_bucket)

    def create_bucket(self) -> bool:
        # This fails until the leader has heard from enough servers.
        with closing(Connection(self.address("n1"))) as client:
            client.run(client.jetstream.create_key_value(bucket=BUCKET, replicas=self.replicas, direct=self.direct))
        return True


class Connection:
    """A blocking wrapper around the official client, which is asynchronous."""

    served_by = None  # A response does not say which replica sent it.

    def __init__(self, endpoint: str) -> None:
        self.runner = asyncio.Runner()
        self.run = self.runner.run
        self.connection = self.run(
            nats.connect(
                endpoint, allow_reconnect=False, max_reconnect_attempts=1, reconnect_time_wait=0, connect_timeout=1
            )
        )
        self.jetstream = self.connection.jetstream(timeout=1)

    def close(self) -> None:
        with self.runner:
            self.run(self.connection.close())


class DirectGets(Connection):
    direct = True

    def write(self, key: str, value: int) -> None:
        self.run(self.jetstream.publish(f"$KV.{BUCKET}.{key}", str(value).encode()))

    def read(self, key: str) -> int | None:
        # This is the request that KeyValue.get sends.
        try:
            message = self.run(self.jetstream.get_last_msg(STREAM, f"$KV.{BUCKET}.{key}", direct=self.direct))
        except NotFoundError as error:
            if error.err_code == STREAM_NOT_FOUND:
                raise
            return None
        return int(message.data)


class LeaderGets(DirectGets):
    """The control: only the stream's leader responds. That is enough as long as the leader does not change."""

    direct = False
