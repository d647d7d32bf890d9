"""A host is cut off for longer than its lease: lost_host.py home|lost DIRECTORY SIGNALS

The programs and the test tell each other their progress by files in the local directory SIGNALS.
"""
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from regionfs import Barrier, BrokenBarrierError, Lock, Queue, follow, publish

directory, signals, check = Path(sys.argv[2]), Path(sys.argv[3]), unittest.TestCase()


def await_signal(name: str) -> None:
    while not (signals / name).exists():
        time.sleep(0.02)


def publish_next() -> None:
    with publish(directory / "policy", keep=1) as draft:
        (draft / "weights").touch()


if sys.argv[1] == "lost":
    await_signal("created")
barrier, lock, tasks = Barrier(directory / "barrier", 3), Lock(directory / "lock"), Queue(directory / "tasks")

if sys.argv[1] == "home":
    publish_next()
    tasks.put("task")
    (signals / "created").touch()
    while barrier.n_waiting == 0:
        time.sleep(0.02)
    (signals / "ready").touch()
    check.assertRaises(BrokenBarrierError, barrier.wait)
    check.assertEqual([sorted([tasks.get(), tasks.get()]), lock.acquire()], [["first", "task"], True])
    publish_next()
    check.assertFalse((directory / "policy/1").exists())
    (signals / "replaced").touch()
    check.assertEqual([tasks.get(), tasks.empty()], ["second", True])
else:
    version = next(follow(directory / "policy"))
    lock.acquire()
    tasks.put("first")
    with check.assertRaisesRegex(OSError, "lost the task's claim"), tasks.task():
        party = ThreadPoolExecutor().submit(barrier.wait)
        await_signal("healed")
        barrier_after = Barrier(directory / "barrier", 3)  # waits until the host has joined again
        check.assertTrue(barrier_after.broken)
    check.assertRaises((BrokenBarrierError, OSError), party.result)
    check.assertRaisesRegex(OSError, "lost the lock", lock.release)
    tasks.put("second")
