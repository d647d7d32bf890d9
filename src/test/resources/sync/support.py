"""What the tests of the package's objects share. Each takes the arguments SEED DIRECTORY DIRECTORY [TEST...].

The directories are the same one: on two hosts of a cluster, or on a local filesystem.
"""
import faulthandler
import itertools
import os
import signal
import sys
import time
import traceback
import unittest
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from types import FrameType

SEED, HOME, OTHER = int(sys.argv[1]), sys.argv[2], sys.argv[3]
IS_LOCAL = HOME == OTHER
PATIENCE = 60
_numbers = itertools.count()


def until(condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + PATIENCE
    while not condition():
        assert time.monotonic() < deadline, "it has waited in vain"
        time.sleep(0.005)


def before_step(number: int, action: Callable[[], object]) -> None:
    """Acts before so many system calls of the package that others could notice, in this thread."""
    steps = itertools.count()

    def watch(frame: FrameType, event: str, _: object) -> None:
        is_step = event == "call" and frame.f_code.co_name in ("_attempt", "write", "_lock")
        if is_step and frame.f_globals["__name__"] == "regionfs._files" and next(steps) == number:
            sys.setprofile(None)
            action()

    sys.setprofile(watch)


def die() -> None:
    os.kill(os.getpid(), signal.SIGKILL)


class InDirectory(unittest.TestCase):
    def setUp(self) -> None:
        faulthandler.dump_traceback_later(3 * PATIENCE, exit=True)
        self.threads = ThreadPoolExecutor(16)
        self.addCleanup(self.threads.shutdown, wait=False)
        self.children: set[int] = set()
        self.addCleanup(lambda: [self.kill(child) for child in list(self.children)])
        self.use_new_file()

    def use_new_file(self) -> None:
        name = f"{os.getpid()}-{next(_numbers)}"
        self.here, self.there = Path(HOME, name), Path(OTHER, name)

    def descriptors(self, size: int) -> tuple[int, int]:
        self.here.write_bytes(bytes(size))
        pair = os.open(self.here, os.O_RDWR), os.open(self.there, os.O_RDWR)
        for fd in pair:
            self.addCleanup(os.close, fd)
        return pair

    def fork(self, program: Callable[[], object]) -> int:
        if child := os.fork():
            self.children.add(child)
            return child
        try:
            program()
            os._exit(0)
        except BaseException:
            traceback.print_exc()
        os._exit(1)

    def join(self, child: int) -> int:
        self.children.remove(child)
        return os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])

    def kill(self, child: int) -> int:
        os.kill(child, signal.SIGKILL)
        return self.join(child)

    def stop(self, child: int) -> None:
        os.kill(child, signal.SIGSTOP)
        os.waitpid(child, os.WUNTRACED)

    def each_step(self) -> Iterator[int]:
        """Gives each round a new file, until killed_at() has let a program finish."""
        self.has_finished = False
        for step in itertools.count():
            self.use_new_file()
            yield step
            if self.has_finished:
                return self.assertGreater(step, 1)

    def killed_at(self, step: int, program: Callable[[], object]) -> None:
        code = self.join(self.fork(lambda: (before_step(step, die), program())))
        self.assertIn(code, (0, -signal.SIGKILL))
        self.has_finished = code == 0


def main() -> None:
    unittest.main(argv=[sys.argv[0], *sys.argv[4:]], warnings="ignore")
