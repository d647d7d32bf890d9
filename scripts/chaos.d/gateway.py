"""Stands between the nodes of scripts/chaos --bucket and their S3 server, and behaves as a bad gateway.

usage: gateway.py ADDRESS PORT SERVER-PORT HOSTS SEED

Some answers are late, slow, cut off, or a passing error. In turn, each host gets no object for a while. Faults are printed.
"""

import contextlib
import http.client
import random
import sys
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

TURN_SECONDS = 10
FAULTS = ("late", "slow", "cut off", "error")

address = sys.argv[1]
port, server_port, hosts, seed = map(int, sys.argv[2:])
random.seed(seed)


class Gateway(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def choose_fault(self) -> str:
        host = int(self.client_address[0].rpartition(".")[2])
        if "Range" in self.headers and host == time.monotonic() // TURN_SECONDS % (hosts + 1):
            return "no way"
        return random.choice(FAULTS) if random.random() < 0.2 else ""

    def fetch(self) -> tuple[int, list[tuple[str, str]], bytes]:
        with contextlib.closing(http.client.HTTPConnection(address, server_port, timeout=60)) as server:
            server.request("GET", self.path, headers=dict(self.headers.items()))
            answer = server.getresponse()
            return answer.status, answer.getheaders(), answer.read()

    def do_GET(self) -> None:
        fault = self.choose_fault()
        if fault:
            print(time.monotonic_ns(), self.client_address[0], self.path, fault, flush=True)
        self.close_connection = fault in ("no way", "cut off")
        if fault == "no way":
            return
        if fault == "late":
            time.sleep(random.uniform(0, 3))
        status, headers, body = (random.choice((429, 499, 503, 520, 524)), [], b"") if fault == "error" else self.fetch()
        self.send_response_only(status)
        for name, value in headers:
            if name.lower() not in ("content-length", "transfer-encoding"):
                self.send_header(name, value)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        step = len(body) // 10 + 1
        for start in range(0, len(body) // 2 if fault == "cut off" else len(body), step):
            self.wfile.write(body[start:start + step])
            if fault == "slow":
                time.sleep(0.2)

    def handle(self) -> None:
        with contextlib.suppress(OSError):  # nodes are killed
            super().handle()


with ThreadingHTTPServer((address, port), Gateway) as gateway:
    print("listening", flush=True)
    gateway.serve_forever()
