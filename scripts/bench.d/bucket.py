"""Servers and readers for the benchmarks of buckets. The servers listen on the loopback address.

usage: bucket.py delay PORT HOST HOST-PORT MS   relays TCP, and delays what clients send by MS milliseconds
       bucket.py list PORT                      lists N made-up objects as the bucket keys-N, after 30 ms for each page
       bucket.py read THREADS DIRECTORY         reads all files, and prints the MB/s; listing them is not timed
"""

import contextlib
import fcntl
import os
import queue
import socket
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Thread
from urllib.parse import parse_qsl, urlsplit

PAGE_SECONDS = 0.03
BLOCK_BYTES = 1 << 20
splice = getattr(os, "splice")  # older versions of mypy do not know it


def relay(client: socket.socket, server: socket.socket, seconds: float) -> None:
    delayed: queue.SimpleQueue[tuple[float, bytes]] = queue.SimpleQueue()

    def receive() -> None:
        with contextlib.suppress(OSError):
            while data := client.recv(1 << 16):
                delayed.put((time.monotonic() + seconds, data))
        delayed.put((0, b""))

    def send() -> None:
        with contextlib.suppress(OSError):
            for due, data in iter(delayed.get, (0, b"")):
                time.sleep(max(0, due - time.monotonic()))
                server.sendall(data)
            server.shutdown(socket.SHUT_WR)

    for end, task in (client, receive), (server, send):
        end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        Thread(target=task, daemon=True).start()
    outlet, inlet = os.pipe()
    fcntl.fcntl(inlet, fcntl.F_SETPIPE_SZ, BLOCK_BYTES)
    with client, server, open(outlet), open(inlet, "w"), contextlib.suppress(OSError):
        while count := splice(server.fileno(), inlet, BLOCK_BYTES):
            while count:
                count -= splice(outlet, client.fileno(), count)
        client.shutdown(socket.SHUT_RDWR)


def delay(port: int, server: tuple[str, int], seconds: float) -> None:
    with socket.create_server(("127.0.0.1", port)) as listener:
        while True:
            Thread(target=relay, args=(listener.accept()[0], socket.create_connection(server), seconds), daemon=True).start()


class Listing(BaseHTTPRequestHandler):
    """Filling a real server with a million objects would take far longer than the benchmark."""

    def do_GET(self) -> None:
        url = urlsplit(self.path)
        query, total = dict(parse_qsl(url.query)), int(url.path.removeprefix("/keys-"))
        first = int(query.get("continuation-token", 0))
        end = min(total, first + int(query["max-keys"]))
        objects = "".join(
            f"<Contents><Key>train/n{i // 1000:08}/image-{i:09}.jpeg</Key><Size>100000</Size><ETag>{i:032x}</ETag>"
            "<LastModified>2026-01-01T00:00:00.000Z</LastModified></Contents>" for i in range(first, end))
        page = (f"<ListBucketResult><IsTruncated>{str(end < total).lower()}</IsTruncated>"
                f"<NextContinuationToken>{end}</NextContinuationToken>{objects}</ListBucketResult>")
        time.sleep(PAGE_SECONDS)
        self.wfile.write(f"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: {len(page)}\r\n\r\n{page}".encode())


def read_file(path: Path) -> int:
    with open(path, "rb", buffering=0) as file:
        return sum(map(len, iter(lambda: file.read(BLOCK_BYTES), b"")))


def read(threads: int, directory: Path) -> float:
    paths = sorted(directory.iterdir())
    total = sum(path.stat().st_size for path in paths)
    start = time.monotonic()
    with ThreadPoolExecutor(threads) as readers:
        if sum(readers.map(read_file, paths)) != total:
            sys.exit(f"the files of {directory} are shorter than their sizes")
    return total / (time.monotonic() - start) / 1e6


if __name__ == "__main__":
    mode, number, *rest = sys.argv[1:]
    if mode == "delay":
        delay(int(number), (rest[0], int(rest[1])), int(rest[2]) / 1000)
    elif mode == "list":
        ThreadingHTTPServer(("127.0.0.1", int(number)), Listing).serve_forever()
    else:
        print(read(int(number), Path(rest[0])))
