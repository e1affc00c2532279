"""One server of a replicated key-value store. It records each message that it sends or receives.

    python server.py n1 8001 n2=127.0.0.1:8002 n3=127.0.0.1:8003

A message is a line of JSON that carries its sender's context. n2 and n3 forward their clients'
requests to the primary, n1. It sends a write to both at once, and responds when both have it.
"""

import argparse
import asyncio
import json
from contextlib import closing, suppress
from pathlib import Path

from tracekit import Recorder

PRIMARY = "n1"

parser = argparse.ArgumentParser()
parser.add_argument("name")
parser.add_argument("port", type=int)
parser.add_argument("peers", nargs="*", metavar="NAME=HOST:PORT")
parser.add_argument("--delay-ms", type=float, default=0, help="receive replicated writes late")
parser.add_argument("--stale", action="store_true", help="a bug: replicas lag, yet serve reads")
options = parser.parse_args()

recorder = Recorder(f"{options.name}.jsonl", options.name)
peers = dict(peer.split("=") for peer in options.peers)
journal = Path(f"{options.name}.journal")  # It keeps the values across a kill.
journal.touch()
values = dict(map(json.loads, journal.read_text().splitlines()))


def send(writer, name, to, key, value):
    context = recorder.send(name, to=to)
    message = {"name": name, "key": key, "value": value, "context": context}
    writer.write(json.dumps(message).encode() + b"\n")


async def receive(reader):
    message = json.loads(await reader.readuntil())
    if message["name"] == "replicate" and options.delay_ms:
        # Until the receive is recorded, the message counts as being in the network.
        await asyncio.sleep(options.delay_ms / 1000)
    sender = recorder.receive(message.get("context"), message["name"])
    return sender, message


async def ask(peer, name, key, value):
    reader, writer = await asyncio.open_connection(*peers[peer].split(":"))
    with closing(writer):
        send(writer, name, peer, key, value)
        _, reply = await receive(reader)
        return reply["value"]


async def execute(name, key, value):
    if name == "get" and (options.name == PRIMARY or options.stale):
        return values.get(key)
    if name != "replicate" and options.name != PRIMARY:
        return await ask(PRIMARY, name, key, value)
    with journal.open("a") as file:
        print(json.dumps([key, value]), file=file)
    if name == "replicate" and options.stale:
        asyncio.get_running_loop().call_later(0.1, values.update, {key: value})
        return None
    values[key] = value
    if options.name == PRIMARY:
        await asyncio.gather(*(ask(peer, "replicate", key, value) for peer in peers))
    return None


async def serve(reader, writer):
    # If a peer is down, the request gets no reply.
    with closing(writer), suppress(ConnectionError, asyncio.IncompleteReadError):
        sender, request = await receive(reader)
        value = await execute(request["name"], request["key"], request["value"])
        send(writer, "reply", sender, request["key"], value)


async def main():
    server = await asyncio.start_server(serve, "127.0.0.1", options.port)
    await server.serve_forever()


asyncio.run(main())
