"""A program of scripts/chaos: reads the files of a writable cache, and now and then changes its own at the origin.

usage: origin.py KIND DIRECTORY HOST HOSTS SEED PAUSE ORIGIN

ORIGIN is a directory, or the URL of a prefix in a bucket.
The first arguments and the ledger are those of worker.py. The files are named HOST-0 to HOST-2; the second has several pieces.
Each repeats a line with its name and version. The third keeps version 0 there, and grows by a line for each later one.
The cache excludes *.tmp. The calls are
  replace NAME VERSION   at the origin; it appends to the third file
  chmod NAME             at the origin
  read NAME              in the cache; the answer is the version, or 'torn'
  list NAME              of the cache; the answer has the origin's names that are missing, and the excluded ones that are there
  make NAME              a symlink in the cache, and a file that is removed at once; the answer is 'torn' if that has other bytes
  change NAME            appends to an origin's file old-HOST-N in the cache and removes it; 'torn' if it had other bytes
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
from typing import Callable, List

LINES = (1000, 300_000, 140_000)
GROWING = 2
MOST_MADE = 200
OLD_FILES = 20
OLD_LINES = 1000

kind, top, origin = sys.argv[1], sys.argv[2], sys.argv[7]
host, hosts, pause = int(sys.argv[3]), int(sys.argv[4]), float(sys.argv[6])
random.seed(f"{sys.argv[5]} {kind} {top} {host}")


def say(*words: object) -> None:
    os.write(1, (" ".join(str(word) for word in words) + "\n").encode())


def line(name: str, version: int) -> bytes:
    return f"{name} {version:09}\n".encode()


def grows(name: str) -> bool:
    return int(name[-1]) == GROWING


def content(name: str, version: int) -> bytes:
    if grows(name):
        return line(name, 0) * LINES[GROWING] + b"".join(line(name, later + 1) for later in range(version))
    return line(name, version) * LINES[int(name[-1])]


def version_in(name: str, data: bytes) -> object:
    if grows(name):
        version = len(data) // len(line(name, 0)) - LINES[GROWING]  # the origin may show a part of an append
        return version if version >= 0 and content(name, version + 1).startswith(data) else "torn"
    number = data[len(name) + 1:len(name) + 10]
    return int(number) if number.isdigit() and data == content(name, int(number)) else "torn"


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
    elif grows(name):
        with open(os.path.join(origin, name), "ab") as file:
            file.write(line(name, version))
    else:
        new = os.path.join(origin, name + ".tmp")
        with open(new, "wb") as file:
            file.write(content(name, version))
        os.rename(new, os.path.join(origin, name))
    say("end", time.monotonic_ns(), "done")


def call(action: Callable[[str], List[object]], word: str, name: str, failure: str = "refused") -> None:
    say("begin", time.monotonic_ns(), word, name)
    try:
        answer = action(name)
    except OSError as error:
        say("end", time.monotonic_ns(), failure, errno.errorcode.get(error.errno or 0, error.errno))
        return
    say("end", time.monotonic_ns(), "done", *answer)


def chmod(name: str) -> List[object]:
    os.chmod(os.path.join(origin, name), random.choice((0o644, 0o664, 0o755)))
    return []


def read(name: str) -> List[object]:
    with open(os.path.join(top, kind, name), "rb") as file:
        return [version_in(name, file.read())]


def wrongly_listed(_: str) -> List[object]:
    names = set(os.listdir(os.path.join(top, kind)))  # packs the files, under the lease of their range
    expected = {f"{one + 1}-{number}" for one in range(hosts) for number in range(len(LINES))}
    return [*(expected - names), *(name for name in names if name.endswith(".tmp"))]


def sync_names() -> None:
    directory = os.open(os.path.join(top, kind), os.O_RDONLY)
    try:
        os.fsync(directory)
    finally:
        os.close(directory)


def make(name: str) -> List[object]:
    path = os.path.join(top, kind, name)
    os.symlink("nowhere", path)
    sync_names()
    with open(path + ".index", "xb+", buffering=0) as file:
        os.unlink(path + ".index")  # so a loss of power leaves no unreadable file
        written = file.write(name.encode())
        return [] if os.pread(file.fileno(), 100, 0) == name.encode()[:written] else ["torn"]


def change(name: str) -> List[object]:
    path = os.path.join(top, kind, name)
    with open(os.open(path, os.O_RDWR | os.O_APPEND), "ab+", buffering=0) as file:
        os.unlink(path)
        sync_names()
        expected = line(name, 0) * OLD_LINES + b"+"[:file.write(b"+")]
        file.seek(0)
        return [] if file.readall() == expected else ["torn"]


def main() -> None:
    signal.signal(signal.SIGALRM, lambda *_: None)
    signal.setitimer(signal.ITIMER_REAL, 0.7, 0.7)  # as in worker.py
    versions, made = [0] * len(LINES), 0
    while not select.select([0], [], [], random.uniform(0.1 * pause, pause))[0]:
        choice, number = random.random(), random.randrange(len(LINES))
        if choice < 0.2:
            versions[number] += 1
            replace(f"{host}-{number}", versions[number])
        elif choice < 0.3 and not origin.startswith("http://"):
            call(chmod, "chmod", f"{host}-{number}")
        elif choice < 0.35 and made < MOST_MADE:
            made += 1
            call(make, "make", f"new-{host}-{made}", failure="unknown")
        elif choice < 0.42:
            call(change, "change", f"old-{random.randint(1, hosts)}-{random.randrange(OLD_FILES)}", failure="unknown")
        elif choice < 0.6:
            call(wrongly_listed, "list", ".")
        call(read, "read", f"{random.randint(1, hosts)}-{random.randrange(len(LINES))}")
    os._exit(0)


main()
