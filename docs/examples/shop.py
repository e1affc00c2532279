"""A shop and its stock service: two processes that talk HTTP, instrumented with the OpenTelemetry SDK.

It knows nothing of tracekit. With --cache, the stock service has a cache that it never invalidates.
"""

import logging
import multiprocessing
import sys
import time
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, HTTPServer

from opentelemetry import propagate, trace
from opentelemetry.exporter.otlp.proto.http.trace_exporter import OTLPSpanExporter
from opentelemetry.sdk.resources import Resource
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import BatchSpanProcessor
from opentelemetry.trace import SpanKind, StatusCode

span = trace.get_tracer("example").start_as_current_span
stored, cached = {}, {}


def instrument(service):
    logging.basicConfig(filename=f"{service}.log", filemode="w", format="%(asctime)s %(message)s", level=logging.INFO)
    provider = TracerProvider(resource=Resource.create({"service.name": service}))
    provider.add_span_processor(BatchSpanProcessor(OTLPSpanExporter()))
    trace.set_tracer_provider(provider)
    return provider


class Stock(BaseHTTPRequestHandler):
    def do_POST(self):
        _, operation, item, amount = self.path.split("/")
        logging.info("handling %s %s traceparent=%s", operation, item, self.headers["traceparent"])
        with span(operation, propagate.extract(self.headers), SpanKind.SERVER) as current:
            if operation == "SET":
                with span("write to disk"):
                    time.sleep(0.02)
                    stored[item] = amount
            elif item not in stored:
                current.set_status(StatusCode.ERROR, "no such item")
            else:
                amount = cached.setdefault(item, stored[item]) if "--cache" in sys.argv else stored[item]
        self.send_response_only(200 if item in stored else 500)
        self.end_headers()
        self.wfile.write(amount.encode())


def serve(pipe):
    provider = instrument("stock")
    with HTTPServer(("127.0.0.1", 0), Stock) as server:
        server.timeout = 0.05
        pipe.send(server.server_port)
        while not pipe.poll():
            server.handle_request()
    provider.shutdown()


def call(port, operation, item, amount=""):
    """The amount in stock; None if two attempts have failed."""
    named = {"db.operation.name": operation, "db.query.text": f"{operation} {item} {amount}".strip(), "db.key": item}
    for _ in range(2):
        with span(operation, kind=SpanKind.CLIENT, attributes=named) as current:
            if operation == "SET":
                current.set_attribute("db.value", amount)
            headers, connection = {}, HTTPConnection("127.0.0.1", port)
            propagate.inject(headers)
            logging.info("calling %s %s traceparent=%s", operation, item, headers["traceparent"])
            connection.request("POST", f"/{operation}/{item}/{amount}", headers=headers)
            with connection.getresponse() as response:
                if response.status == 200:
                    current.set_attribute("db.result", answer := int(response.read()))
                    return answer
            current.set_status(StatusCode.ERROR, "HTTP 500")
    return None


def main():
    pipe, other_end = multiprocessing.Pipe()
    stock = multiprocessing.Process(target=serve, args=(other_end,), daemon=True)
    stock.start()
    port, provider = pipe.recv(), instrument("shop")
    with span("restock"):
        call(port, "SET", "tea", 10)
    for item in ("tea", "tea", "cake"):
        with span("buy") as current:
            if call(port, "GET", item):
                call(port, "SET", item, call(port, "GET", item) - 1)
            else:
                current.set_status(StatusCode.ERROR, "not in stock")
    pipe.send("stop")
    stock.join()
    provider.shutdown()


if __name__ == "__main__":
    main()
