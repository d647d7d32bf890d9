"""A program of scripts/chaos: reads the files of a cache, and now and then replaces its own at the origin.

usage: origin.py KIND DIRECTORY HOST HOSTS SEED PAUSE ORIGIN

ORIGIN is a directory, or the URL of a prefix in a bucket.
The first arguments and the ledger are those of worker.py. The files are named HOST-0 and HOST-1; the second has several pieces.
Each repeats a line with its name and version. The calls are
  replace NAME VERSION   at the origin
  read NAME              in the cache; the answer is the version, or 'torn'
"""

import contextlib
import errno
import http.client
import os
import random
import select
import signal
import sys
import time

LINES = (1000, 300_000)

kind, top, origin = sys.argv[1], sys.argv[2], sys.argv[7]
host, hosts, pause = int(sys.argv[3]), int(sys.argv[4]), float(sys.argv[6])
random.seed(f"{sys.argv[5]} {kind} {top} {host}")


def say(*words: object) -> None:
    os.write(1, (" ".join(str(word) for word in words) + "\n").encode())


def content(name: str, version: int) -> bytes:
    return f"{name} {version:09}\n".encode() * LINES[int(name[-1])]


def put(url: str, data: bytes) -> None:
    _, _, server, path = url.split("/", 3)
    with contextlib.closing(http.client.HTTPConnection(server, timeout=60)) as connection:
        connection.request("PUT", "/" + path, data)
        answer = connection.getresponse()
        if answer.status != http.client.OK:
            sys.exit(f"PUT {url}: {answer.read()!r}")


def replace(name: str, version: int) -> None:
    say("begin", time.monotonic_ns(), "replace", name, version)
    if origin.startswith("http://"):
        put(f"{origin}/{name}", content(name, version))
    else:
        new = f"{origin}.{name}"
        with open(new, "wb") as file:
            file.write(content(name, version))
        os.rename(new, os.path.join(origin, name))
    say("end", time.monotonic_ns(), "done")


def read(name: str) -> None:
    say("begin", time.monotonic_ns(), "read", name)
    try:
        if random.random() < 0.3:
            os.listdir(os.path.join(top, kind))  # packs the files, under the lease of their range
        with open(os.path.join(top, kind, name), "rb") as file:
            data = file.read()
    except OSError as error:
        say("end", time.monotonic_ns(), "refused", errno.errorcode.get(error.errno or 0, error.errno))
        return
    number = data[len(name) + 1:len(name) + 10]
    whole = number.isdigit() and data == content(name, int(number))
    say("end", time.monotonic_ns(), "done", int(number) if whole else "torn")


def main() -> None:
    signal.signal(signal.SIGALRM, lambda *_: None)
    signal.setitimer(signal.ITIMER_REAL, 0.7, 0.7)  # as in worker.py
    version = 0
    while not select.select([0], [], [], random.uniform(0.1 * pause, pause))[0]:
        if random.random() < 0.2:
            version += 1
            replace(f"{host}-{random.randrange(len(LINES))}", version)
        read(f"{random.randint(1, hosts)}-{random.randrange(len(LINES))}")
    os._exit(0)


main()
