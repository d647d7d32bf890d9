"""A program of SyncRace, under a hail of signals: racer.py COMMAND FILE PARTIES [NUMBER]

count     prints the tickets that it takes, until the word STOP is set
rounds    prints its index in each round of a barrier, until STOP is set
verdicts  prints whether it has passed, in NUMBER rounds of a barrier that all try to break
once      waits NUMBER seconds at the barrier at offset 0; the exit code is 3 if it is broken
reset     resets that barrier
"""
import itertools
import os
import random
import signal
import sys
import time

from regionfs import Barrier, BrokenBarrierError, Word

COUNTER, STOP, BARRIER, ARRIVALS, LAST_ROUND, RISKY, SAFE = range(0, 56, 8)

fd, parties = os.open(sys.argv[2], os.O_RDWR), int(sys.argv[3])
stop = Word(fd, STOP)


def passes(barrier: Barrier, seconds: float) -> bool:
    try:
        return barrier.wait(seconds) in range(parties)
    except BrokenBarrierError:
        return False


def count() -> None:
    counter = Word(fd, COUNTER)
    while not stop.load():
        for _ in range(10):
            print(ticket := counter.add(1))
        if counter.compare_and_swap(ticket + 1, ticket + 2) == ticket + 1:
            print(ticket + 1)


def rounds() -> None:
    barrier, arrivals, last = Barrier(fd, BARRIER, parties), Word(fd, ARRIVALS), Word(fd, LAST_ROUND)
    for number in itertools.count(1):
        if stop.load():
            last.compare_and_swap(0, number)
        arrivals.add(1)
        print(barrier.wait())
        assert arrivals.load() >= number * parties, f"round {number} has passed too early"
        if last.load() == number:
            return


def verdicts(trials: str) -> None:
    risky, safe = Barrier(fd, RISKY, parties), Barrier(fd, SAFE, parties)
    for _ in range(int(trials)):
        safe.wait()
        time.sleep(random.uniform(0, 0.005))
        passed = passes(risky, random.uniform(0, 0.02))
        print("passed" if passed else "broken")
        if passed:  # the others may not have woken yet
            risky.abort()
        if passed and random.random() < 0.5:
            risky.reset()
        if safe.wait() == 0:
            risky.reset()


def once(seconds: str) -> None:
    sys.exit(0 if passes(Barrier(fd, 0, parties), float(seconds)) else 3)


def reset() -> None:
    Barrier(fd, 0, parties).reset()


signal.signal(signal.SIGALRM, lambda *_: None)
signal.setitimer(signal.ITIMER_REAL, 0.007, 0.007)
try:
    globals()[sys.argv[1]](*sys.argv[4:])
finally:
    signal.setitimer(signal.ITIMER_REAL, 0)
