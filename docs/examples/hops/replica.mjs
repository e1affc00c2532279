// A replica of server.py's store, in Node: node replica.mjs n2 8002 n1=127.0.0.1:8001

import { once } from "node:events";
import { connect, createServer } from "node:net";
import { createInterface } from "node:readline";
import { Recorder } from "./recorder.mjs";

const [name, port, ...peers] = process.argv.slice(2);
const [primaryHost, primaryPort] = peers.find((peer) => peer.startsWith("n1=")).slice(3).split(":");
const recorder = new Recorder(`${name}.jsonl`, name);
const values = new Map();

function send(socket, message, to) {
  socket.write(`${JSON.stringify({ ...message, context: recorder.send(message.name, to) })}\n`);
}

async function read(socket) {
  const [line] = await once(createInterface({ input: socket }), "line");
  return JSON.parse(line);
}

async function execute(request) {
  if (request.name === "replicate") {
    values.set(request.key, request.value);
    return null;
  }
  const socket = connect(primaryPort, primaryHost);
  send(socket, request, "n1");
  const reply = await read(socket);
  recorder.receive(reply.context, "reply");
  socket.end();
  return reply.value;
}

async function serve(socket) {
  const request = await read(socket);
  await recorder.handle(request.context, request.name, async (sender) => {
    send(socket, { name: "reply", key: request.key, value: await execute(request) }, sender);
  });
}

// If a peer is down, the request gets no reply.
createServer((socket) => serve(socket).catch(() => {}).finally(() => socket.end())).listen(port, "127.0.0.1");
