#!/usr/bin/env python3
"""usage: upgrade_locks.py CHECKOUT

Upgrades a cluster from the built CHECKOUT: its replica, and then host by host with 'regionfs restart'. Locks stay held
meanwhile, waiters keep their order, and all hosts count under one lock. Called by scripts/test.d/upgrade.
"""
import fcntl
import itertools
import os
import subprocess
import sys
import threading
import time
from pathlib import Path

SCRIPTS = Path(__file__).resolve().parent.parent
HOSTS = (1, 2, 3)
STEPS = ("meta1", *HOSTS)
PATIENCE_SECONDS = 60
NAMES = (f"lock-{number}" for number in itertools.count())


def cluster(*words: object, scripts: Path = SCRIPTS) -> None:
    subprocess.run([scripts / "cluster", *map(str, words)], check=True, timeout=300)


def mount_of(host: int) -> Path:
    return Path(os.environ["REGIONFS_CLUSTER_DIR"], f"host-{host}", "mnt")


def open_at(host: int, name: str) -> int:
    return os.open(mount_of(host) / name, os.O_RDWR | os.O_CREAT, 0o644)


class HeldLock:
    """An exclusive lock, and the hosts that wait for it."""

    def __init__(self, host: int, name: str) -> None:
        self.name = name
        self.descriptor = open_at(host, name)
        self.waiters: list[threading.Thread] = []
        self.asked: list[int] = []
        self.granted: list[int] = []
        fcntl.flock(self.descriptor, fcntl.LOCK_EX)

    def add_waiter(self, host: int) -> None:
        descriptor = open_at(host, self.name)

        def wait() -> None:
            fcntl.flock(descriptor, fcntl.LOCK_EX)
            self.granted.append(host)
            os.close(descriptor)

        self.asked.append(host)
        self.waiters.append(threading.Thread(target=wait, daemon=True))
        self.waiters[-1].start()

    def check_and_release(self) -> None:
        for host in HOSTS:
            with os.fdopen(open_at(host, self.name)) as other:
                try:
                    fcntl.flock(other, fcntl.LOCK_SH | fcntl.LOCK_NB)
                except BlockingIOError:
                    continue
            raise AssertionError(f"host {host} has got {self.name}, which is held")
        assert not self.granted, f"hosts {self.granted} have got {self.name}, which is held"
        os.write(self.descriptor, b"a lost lock gives EIO")
        os.close(self.descriptor)
        for waiter in self.waiters:
            waiter.join(PATIENCE_SECONDS)
        assert self.granted == self.asked, f"hosts {self.asked} asked for {self.name}, and {self.granted} got it"


def hold_locks() -> list[HeldLock]:
    """Each host locks a file that all wait for, one that it is alone with, and one in a directory of its own."""
    locks = [HeldLock(host, next(NAMES)) for host in HOSTS]
    for turn in HOSTS:
        for host, lock in zip(HOSTS, locks):
            lock.add_waiter(HOSTS[(host - turn - 1) % len(HOSTS)])
        time.sleep(2)
    for host in HOSTS:
        directory = next(NAMES)
        (mount_of(host) / directory).mkdir()
        locks += [HeldLock(host, next(NAMES)), HeldLock(host, f"{directory}/lock")]
    return locks


def count(host: int, end: threading.Event, totals: list[int]) -> None:
    turns = 0
    while not end.wait(0.05):
        descriptor = open_at(host, "counter")
        fcntl.lockf(descriptor, fcntl.LOCK_EX)
        value = int(os.pread(descriptor, 20, 0) or 0)
        time.sleep(0.02)
        os.pwrite(descriptor, str(value + 1).encode(), 0)
        os.close(descriptor)
        turns += 1
    totals.append(turns)


def upgrade() -> None:
    throughout = hold_locks()
    end = threading.Event()
    totals: list[int] = []
    counters = [threading.Thread(target=count, args=(host, end, totals), daemon=True) for host in HOSTS]
    for counter in counters:
        counter.start()
    for step in STEPS:
        locks = hold_locks()
        if isinstance(step, int):
            cluster("exec", step, "--", SCRIPTS / "regionfs", "restart", mount_of(step))
        else:
            cluster("kill", step)
            cluster("start", step)
        for lock in locks:
            lock.check_and_release()
    for lock in throughout:
        lock.check_and_release()
    end.set()
    for counter in counters:
        counter.join(PATIENCE_SECONDS)
    counted = int((mount_of(1) / "counter").read_text())
    assert len(totals) == len(HOSTS) and sum(totals) == counted, f"{totals} turns have counted to {counted}"
    print(f"all locks were kept, and {totals} turns have counted to {counted}")


if __name__ == "__main__":
    try:
        cluster("up", len(HOSTS), "--memory", "64M", scripts=Path(sys.argv[1], "scripts"))
        upgrade()
    finally:
        cluster("down")
