"""Bills twenty orders: ``python run.py FOLDER [--repaired]`` writes the logs to that folder.

It starts its own Redis on loopback and two Celery workers, and stops them at the end. It needs
``redis-server`` on the path, and the packages ``celery`` and ``redis``.
"""

import argparse
import logging
import os
import socket
import subprocess
import sys
import tempfile
import time
import uuid
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

ORDERS = [f"ord-{number}" for number in range(1000, 1020)]
WORKER = "-m celery --quiet --app tasks worker --concurrency 1 --loglevel info --without-mingle"


@contextmanager
def running(*command: str | Path) -> Iterator[None]:
    with subprocess.Popen(command, cwd=Path(__file__).parent) as process:
        try:
            yield
        finally:
            process.terminate()


def wait_for(text: str, times: int, logs: list[Path]) -> None:
    """Waits until the logs have a text this many times."""
    for _ in range(1200):
        if sum(log.read_text().count(text) for log in logs if log.exists()) >= times:
            return
        time.sleep(0.1)
    raise TimeoutError(f"{text!r} is missing from the logs in {logs[0].parent}")


@contextmanager
def redis_server() -> Iterator[str]:
    """Runs an empty Redis, and yields its URL."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        port = str(listener.getsockname()[1])
    with tempfile.TemporaryDirectory() as folder:
        log = Path(folder, "redis.log")
        address = ["--bind", "127.0.0.1", "--port", port]
        with running("redis-server", *address, "--dir", folder, "--logfile", log):
            wait_for("Ready to accept connections", 1, [log])
            yield f"redis://127.0.0.1:{port}"


def queue_orders(log: Path) -> None:
    from tasks import bill  # It needs the URL of Redis.

    layout = "[%(asctime)s: %(levelname)s] %(message)s"
    logging.basicConfig(filename=log, filemode="w", level=logging.INFO, format=layout)
    for order in ORDERS:
        # Log first, so that no worker's line can precede this one.
        task_id = str(uuid.uuid4())
        logging.info("queued %s as task %s", order, task_id)
        bill.apply_async([order], task_id=task_id)


def main(folder: Path, repaired: bool) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    logs = [folder / "worker1.log", folder / "worker2.log"]
    with redis_server() as url, ExitStack() as workers:
        # Celery's variables could point to a real broker.
        for name in [name for name in os.environ if name.startswith("CELERY_")]:
            del os.environ[name]
        os.environ["CELERY_BROKER_URL"] = url
        os.environ["BILLING_REPAIRED"] = "yes" if repaired else "no"

        for log in logs:
            log.write_text("")
            options = ["--hostname", log.stem, "--logfile", str(log)]
            workers.enter_context(running(sys.executable, *WORKER.split(), *options))
        wait_for(" ready.", len(logs), logs)
        queue_orders(folder / "shop.log")
        wait_for(" succeeded in ", len(ORDERS), logs)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path)
    parser.add_argument("--repaired", action="store_true")
    arguments = parser.parse_args()
    main(arguments.folder.absolute(), arguments.repaired)
