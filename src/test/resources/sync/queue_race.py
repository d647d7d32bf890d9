"""Producers and consumers race on a queue, and are killed, until the word STOP of racer.py is set.

    queue_race.py LEDGER-DIRECTORY STOP-FILE QUEUE-FILE...

Each QUEUE-FILE is the same file on another host. The programs of a host are children of one process, and share its Queue.
"""
import collections
import fcntl
import itertools
import os
import queue
import random
import signal
import struct
import sys
import threading
import time
import traceback
from collections.abc import Callable
from pathlib import Path

from regionfs import Queue, Word

SLOTS, ITEM_BYTES = 4, 20_000
LEAST_KILLS = 12
NAME = struct.Struct("QQ")

ledgers, stop = Path(sys.argv[1]), Word(os.open(sys.argv[2], os.O_RDONLY), 8)
files = [os.open(path, os.O_RDWR) for path in sys.argv[3:]]
os.ftruncate(files[0], Queue.size(SLOTS, ITEM_BYTES))
queues = [Queue(fd, 0, SLOTS, ITEM_BYTES) for fd in files]
programs = itertools.count(1)


def item_of(producer: int, number: int) -> bytes:
    return NAME.pack(producer, number) * random.Random(producer + number).choice((1, 5, 300, ITEM_BYTES // NAME.size))


def ledger(name: str) -> int:
    return os.open(ledgers / name, os.O_WRONLY | os.O_CREAT | os.O_APPEND)


def put_all(shared: Queue, producer: int) -> None:
    done = ledger(f"put-{producer}")
    for number in itertools.count():
        shared.put(item_of(producer, number))
        os.write(done, NAME.pack(producer, number))


def produce(shared: Queue, program: int) -> None:
    threading.Thread(target=put_all, args=(shared, 2 * program)).start()
    put_all(shared, 2 * program + 1)


def get_one(shared: Queue, done: int, block: bool) -> None:
    item = shared.get(block)
    assert item == item_of(*NAME.unpack_from(item)), "an item is torn"
    os.write(done, item[:NAME.size])


def consume(shared: Queue, program: int) -> None:
    done = ledger(f"got-{program}")
    while True:
        get_one(shared, done, block=True)


def fail(*_: object) -> None:
    traceback.print_exc()
    os._exit(1)


def start(role: Callable[[Queue, int], None], host: int) -> int:
    program = next(programs)
    if child := os.fork():
        return child
    threading.excepthook = fail
    try:
        role(queues[host], program)
    finally:
        fail()
    return 0


def kill(child: int) -> None:
    os.kill(child, signal.SIGKILL)
    assert os.waitpid(child, 0)[1] == signal.SIGKILL, "a program has failed"


def read(kind: str) -> list[list[tuple[int, ...]]]:
    return [list(NAME.iter_unpack(path.read_bytes())) for path in ledgers.glob(f"{kind}-*")]


def race() -> int:
    """Returns how many consumers it has killed."""
    for shared in queues:  # so the children inherit the descriptor of its lock
        shared.put(b"")
        assert shared.get() == b""
    running = {(role, host): start(role, host) for role in (produce, consume) for host in range(len(queues))}
    killed = []
    try:
        while not stop.load() or len(killed) < LEAST_KILLS:
            gets = Word(files[0], 8)
            gets.wait_at_least(gets.load() + random.randint(5, 40), timeout=120)  # so nobody is blocked
            time.sleep(random.uniform(0, 0.01))
            role, host = random.choices(list(running), [3 if role == produce else 1 for role, _ in running])[0]
            kill(running.pop((role, host)))
            running[role, host] = start(role, host)
            killed.append(role)
    finally:
        for child in running.values():
            os.kill(child, signal.SIGKILL)
    for child in running.values():
        kill(child)
    return killed.count(consume) + len(queues)


def check(killed_consumers: int) -> None:
    for fd in files:  # no lock is left, and no put is under way
        fcntl.lockf(fd, fcntl.LOCK_EX)
        fcntl.lockf(fd, fcntl.LOCK_UN)
    done = ledger("got-0")
    try:
        while True:
            get_one(queues[0], done, block=False)
    except queue.Empty:
        pass
    put, got = {name for names in read("put") for name in names}, [name for names in read("got") for name in names]
    assert len(got) == len(set(got)), "an item was delivered twice"
    for names in read("got"):
        assert sorted(names, key=lambda name: name[0]) == sorted(names), "a producer's items have changed their order"
    counts = collections.Counter(producer for producer, _ in put)
    assert all(number <= counts[producer] for producer, number in got), "an item was never put"
    taken = Word(files[0], 8).load() - len(queues) - len(got)
    assert len(put - set(got)) <= taken <= killed_consumers, f"{len(put - set(got))} items are lost, and {taken} were taken"
    print(f"{len(got)} items; {killed_consumers} killed consumers have taken {taken} more")


check(race())
