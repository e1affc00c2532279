"""The Recorder names each event's cause, although requests interleave."""

import asyncio
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from contextvars import Context

import pytest

import tracekit
from tracekit import Recorder


@pytest.fixture
def recorders(tmp_path):
    with ExitStack() as stack:
        names = ("c1", "c2", "n1", "n2", "n3")
        yield [stack.enter_context(Recorder(tmp_path / f"{name}.jsonl", name)) for name in names]


def path_of(folder, call):
    return tracekit.analyze(sorted(folder.iterdir())).critical_path(call)


def messages_of(folder, call):
    path = path_of(folder, call)
    assert not path["inferred"].any()
    assert (path["call"] == call).all()
    return path[path["kind"] == "message"]["text"].tolist()


def serve(server, request, to):
    """Answers at once, as another program would: in a context of its own."""

    def handle():
        server.receive(request)
        return server.send("ack", to=to)

    return Context().run(handle)


def test_a_quorums_path_goes_through_the_reply_that_completed_it(recorders, tmp_path):
    c1, c2, n1, n2, n3 = recorders

    async def replicate(backup, turns):
        request = n1.send("copy", to=backup.process)
        for _ in range(turns):
            await asyncio.sleep(0)
        n1.receive(serve(backup, request, "n1"))

    async def handle(request, delays):
        client = n1.receive(request)
        await asyncio.gather(replicate(n2, delays[0]), replicate(n3, delays[1]))
        return n1.send("done", to=client)

    async def call(client, delays):
        op = client.invoke("write", "x", delays[0])
        request = client.send("put", to="n1")
        client.receive(await asyncio.create_task(handle(request, delays), context=Context()))
        client.ok(op)

    async def main():
        await asyncio.gather(call(c1, (5, 1)), call(c2, (2, 6)))

    asyncio.run(main())
    assert messages_of(tmp_path, "c1:0")[1:3] == ["n1 → n2 copy", "n2 → n1 ack"]
    assert messages_of(tmp_path, "c2:0")[1:3] == ["n1 → n3 copy", "n3 → n1 ack"]


def test_queued_work_keeps_its_cause_and_a_shared_reader_returns_each_reply(recorders, tmp_path):
    c1, c2, n1, n2, n3 = recorders
    clients = (c1, c2)
    ops = [client.invoke("write", "x", 1) for client in clients]
    handlers = [Context(), Context()]
    queue = []
    for client, handler, backup in zip(clients, handlers, (n2, n3), strict=True):
        handler.run(n1.receive, client.send("put", to="n1"))
        queue.append((backup, handler.run(lambda: n1.cause)))

    def work(backup, cause):
        return serve(backup, n1.send("copy", to=backup.process, cause=cause), "n1")

    with ThreadPoolExecutor(1) as worker:
        replies = [worker.submit(work, *job).result() for job in queue]
    for reply in reversed(replies):
        n1.receive(reply)
    for client, handler, op in zip(clients, handlers, ops, strict=True):
        client.receive(handler.run(n1.send, "done", to=client.process))
        client.ok(op)

    assert messages_of(tmp_path, "c1:0")[1:3] == ["n1 → n2 copy", "n2 → n1 ack"]
    assert messages_of(tmp_path, "c2:0")[1:3] == ["n1 → n3 copy", "n3 → n1 ack"]


def test_a_server_that_is_called_back_answers_both_requests(recorders, tmp_path):
    c1, _, n1, n2, _ = recorders
    at_n1 = Context()
    at_n2 = Context()
    op = c1.invoke("write", "x", 1)
    at_n1.run(n1.receive, c1.send("put", to="n1"))
    at_n2.run(n2.receive, at_n1.run(n1.send, "forward", to="n2"))
    child = at_n2.copy()
    child.run(n2.receive, serve(n1, child.run(n2.send, "copy", to="n1"), "n2"))
    at_n1.run(n1.receive, at_n2.run(n2.send, "done", to="n1"))
    c1.receive(at_n1.run(n1.send, "done", to="c1"))
    c1.ok(op)
    hops = ["n1 → n2 forward", "n2 → n1 copy", "n1 → n2 ack", "n2 → n1 done"]
    assert messages_of(tmp_path, "c1:0")[1:-1] == hops


def test_a_reply_after_the_quorum_does_not_count_once_an_event_marks_that(recorders, tmp_path):
    c1, _, n1, n2, n3 = recorders
    op = c1.invoke("write", "x", 1)
    n1.receive(c1.send("put", to="n1"))
    replies = [serve(one, n1.send("copy", to=one.process), "n1") for one in (n2, n3)]
    Context().run(n1.receive, replies[0])
    n1.event("quorum")
    Context().run(n1.receive, replies[1])
    c1.receive(n1.send("done", to="c1"))
    c1.ok(op)
    assert messages_of(tmp_path, "c1:0")[1:3] == ["n1 → n2 copy", "n2 → n1 ack"]


def test_what_a_client_does_after_another_has_released_it_is_its_own(recorders, tmp_path):
    c1, c2, locks, store, _ = recorders
    waiter = c1.invoke("write", "x", 1)
    locks.receive(c1.send("acquire", to="n1"))
    holder = c2.invoke("write", "x", 2)
    locks.receive(c2.send("release", to="n1"), "release")
    c2.ok(holder)
    c1.receive(locks.send("grant", to="c1"))
    c1.receive(serve(store, c1.send("put", to="n2"), "c1"))
    c1.ok(waiter)

    path = path_of(tmp_path, "n2:0")
    assert path["since"].iloc[0] == "c1:0"
    assert path.loc["n1:1", "text"] == "n1 waits for release from c2"
    assert path.loc[["n1:2", "n2:0"], "call"].tolist() == ["c2:0", "c1:0"]


def test_two_open_calls_of_one_thread_keep_their_own_responses(recorders, tmp_path):
    c1, _, n1, n2, _ = recorders
    first = c1.invoke("read", "x")
    to_n1 = c1.send("get", to="n1")
    second = c1.invoke("read", "y")
    to_n2 = c1.send("get", to="n2")
    c1.receive(serve(n1, to_n1, "c1"))
    c1.receive(serve(n2, to_n2, "c1"))
    c1.ok(first)
    c1.ok(second)

    assert messages_of(tmp_path, "c1:0") == ["c1 → n1 get", "n1 → c1 ack"]
    assert messages_of(tmp_path, "c1:2") == ["c1 → n2 get", "n2 → c1 ack"]


def test_lookups_at_one_server_are_not_retries(recorders, tmp_path):
    c1, _, n1, *_ = recorders
    op = c1.invoke("read", "x")
    for request in [c1.send("get", to="n1"), c1.send("get", to="n1")]:
        c1.receive(serve(n1, request, "c1"))
    c1.ok(op)
    assert path_of(tmp_path, "c1:0").loc["c1:2", "text"] == "in c1"


def test_a_slow_first_attempt_is_not_answered_because_of_the_second(recorders, tmp_path):
    c1, _, n1, *_ = recorders
    op = c1.invoke("read", "x")
    handler = Context()
    handler.run(n1.receive, c1.send("get", to="n1"))
    Context().run(n1.receive, c1.send("get", to="n1"))
    c1.receive(handler.run(n1.send, "ack", to="c1"))
    c1.ok(op)
    assert path_of(tmp_path, "c1:0").index.tolist() == ["c1:1", "n1:0", "n1:2", "c1:3", "c1:4"]


def test_a_second_attempt_is_a_retry(recorders, tmp_path):
    c1, _, n1, *_ = recorders
    op = c1.invoke("read", "x")
    c1.send("get", to="n1")
    c1.receive(serve(n1, c1.send("get", to="n1"), "c1"))
    c1.ok(op)
    assert path_of(tmp_path, "c1:0")["text"].iloc[0] == "c1 waits, then retries"


def test_a_cause_that_is_not_an_earlier_event_is_refused(recorders):
    c1, _, n1, *_ = recorders
    c1.invoke("read", "x")
    with pytest.raises(ValueError, match="n1's recorder"):
        n1.send(cause=c1.cause)
    assert n1.events == 0
