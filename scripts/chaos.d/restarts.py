#!/usr/bin/env python3
"""Kills and restarts a node under its own programs, which must see no error and lose nothing.

Starts two nodes on the loopback address. The node of host A is the victim.
Programs of host B share files with those of A. Prints what was checked, and the pauses.
"""

import argparse
import contextlib
import fcntl
import json
import mmap
import multiprocessing
import os
import random
import shutil
import signal
import socket
import statistics
import subprocess
import sys
import tempfile
import threading
import time
import traceback
from collections.abc import Callable, Iterator
from pathlib import Path

REGIONFS = str(Path(__file__).resolve().parents[1] / "regionfs")
PATIENCE = 120
PAGE = 4096
LARGE = 1 << 20
LISTED = [f"{number:0200}" for number in range(400)]

# A program prepares, and then yields after each step. It gets its own host's mount, and the other's.
Program = Callable[[Path, Path], Iterator[None]]


def expect(found: object, wanted: object) -> None:
    if found != wanted:
        raise AssertionError(f"found {found!r:.200}, wanted {wanted!r:.200}")


def made_at(mount: Path, name: str, content: bytes) -> str:
    """Makes a file whose home is the host of this mount."""
    (mount / name).write_bytes(content)
    return name


def names(directory: str) -> Program:
    """Each step fails if the one before was carried out twice, or not at all."""

    def program(here: Path, _: Path) -> Iterator[None]:
        (here / directory).mkdir(exist_ok=True)
        os.chdir(here / directory)
        while True:
            os.mkdir("d")
            file = os.open("f", os.O_CREAT | os.O_EXCL | os.O_WRONLY)
            os.write(file, b"bytes")
            os.close(file)
            os.setxattr("f", "user.a", b"1", os.XATTR_CREATE)
            os.removexattr("f", "user.a")
            os.rename("f", "g")
            os.symlink("g", "s")
            expect(Path("s").read_bytes(), b"bytes")
            if directory == ".":  # a second name would end a delegation
                os.link("g", "h")
                os.unlink("h")
            os.unlink("s")
            os.unlink("g")
            os.rmdir("d")
            yield

    return program


def appends(name: str, size: int, at_home: bool) -> Program:
    def program(here: Path, other: Path) -> Iterator[None]:
        if "/" in name:
            (other / name).parent.mkdir()
            os.setxattr((other / name).parent, "user.regionfs.replicas", b"2")
        file = os.open(here / made_at(here if at_home else other, name, b""), os.O_RDWR | os.O_APPEND)
        while True:
            for number in range(100):
                record = number.to_bytes(2, "big") * (size // 2)
                expect(os.write(file, record), size)
                expect(os.pread(file, 2 * size, number * size), record)
                yield
            os.ftruncate(file, 0)

    return program


def buffered_appends(name: str) -> Program:
    """Reads its records only at the end, so that they are buffered."""

    def program(here: Path, other: Path) -> Iterator[None]:
        file = os.open(here / made_at(other, name, b""), os.O_WRONLY | os.O_APPEND)
        records = [number.to_bytes(2, "big") * 50 for number in range(5000)]
        while True:
            for number, record in enumerate(records):
                expect(os.write(file, record), len(record))
                if number % 250 == 0:
                    yield
            expect((other / name).read_bytes(), b"".join(records))
            os.ftruncate(file, 0)

    return program


def removed_files(here: Path, other: Path) -> Iterator[None]:
    files = [os.open(here / made_at(home, f"removed-{home.name}", b"kept"), os.O_RDWR) for home in (here, other)]
    for home in (here, other):
        (other / f"removed-{home.name}").unlink()
    while True:
        unnamed = os.open(here, os.O_TMPFILE | os.O_RDWR)
        os.write(unnamed, b"kept")
        for file in [*files, unnamed]:
            expect((os.pread(file, 9, 0), os.fstat(file).st_nlink), (b"kept", 0))
        os.close(unnamed)
        yield


def directory_stream(here: Path, _: Path) -> Iterator[None]:
    while True:
        found = []
        for entry in os.scandir(here / "listed"):
            found.append(entry.name)
            yield
        expect(sorted(found), LISTED)


def mapping(here: Path, other: Path) -> Iterator[None]:
    """Stores into a page in which the other host changes another byte. Neither change may undo the other."""
    name = made_at(other, "mapped", bytes(PAGE))
    theirs = os.open(other / name, os.O_RDWR)
    memory = mmap.mmap(os.open(here / name, os.O_RDWR), PAGE)
    while True:
        for value in range(1, 256):
            memory[0] = value
            os.pwrite(theirs, bytes([value]), 1)
            time.sleep(0.05)
            memory.flush()
            expect(os.pread(theirs, 2, 0), bytes([value, value]))
            yield


def held_lock(here: Path, other: Path) -> Iterator[None]:
    name = made_at(other, "locked", b"x")
    mine, theirs = (os.open(mount / name, os.O_RDWR) for mount in (here, other))
    fcntl.flock(mine, fcntl.LOCK_EX)
    while True:
        os.pwrite(mine, b"y", 0)
        try:
            fcntl.flock(theirs, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            yield
        else:
            raise AssertionError("two hosts hold the lock")


def taking_turns(here: Path, _: Path) -> Iterator[None]:
    """Runs on both hosts, with a mapping that the lock refreshes."""
    file = os.open(here / "turns", os.O_RDWR)
    memory = mmap.mmap(file, PAGE)
    own = 1 if here.name == "a" else 2
    while True:
        fcntl.lockf(file, fcntl.LOCK_EX)
        expect(memory[0], (memory[1] + memory[2]) % 256)
        memory[0], memory[own] = (memory[0] + 1) % 256, (memory[own] + 1) % 256
        fcntl.lockf(file, fcntl.LOCK_UN)
        yield


def cached_reads(here: Path, other: Path) -> Iterator[None]:
    name = made_at(other, "cached", b"0")
    time.sleep(0.5)
    os.stat(here / name)
    file = os.open(here / name, os.O_RDONLY)
    while True:
        content = random.randbytes(random.randrange(1, 50_000))
        made_at(other, name, content)
        for _ in range(40):
            expect((os.pread(file, 60_000, 0), os.stat(here / name).st_size), (content, len(content)))
            yield


def shortened_unseen(here: Path, other: Path) -> Iterator[None]:
    """The first read under a process corrects the kernel's size. Otherwise a later one may end in zeros."""
    size = 1 << 30
    name = made_at(other, "shortened", b"x")
    os.truncate(other / name, size)

    def excess_after_shortening(file: int) -> int:
        nonlocal size
        size -= 1
        os.truncate(other / name, size)
        time.sleep(0.5)  # until the file gets a lease again
        expect(os.pread(file, 1, 0), b"x")
        return int(run("stat", "--cached=always", "-Lc%s", f"/proc/{os.getpid()}/fd/{file}")) - size

    # Only an open under a lease reads through the kernel's pages.
    while excess_after_shortening(file := os.open(here / name, os.O_RDONLY)):
        os.close(file)
        os.stat(here / name)
    process = here.parent / f"state-{here.name}" / "lock"
    reader = process.read_text()
    while True:
        if (now := process.read_text()) != reader:
            reader = now
            expect([excess_after_shortening(file) for _ in range(3)], [0, 0, 0])
        time.sleep(0.05)
        yield


ON_A: dict[str, Program] = {
    "names at the service": names("."),
    "names in a delegated directory": names("own"),
    "small appends": appends("small", 100, False),
    "large appends": appends("large", 40_000, False),
    "appends by passthrough": appends("passed", 100, True),
    "appends to a replicated file": appends("replicated/file", 100, False),
    "buffered appends": buffered_appends("buffered"),
    "removed files": removed_files,
    "a directory stream": directory_stream,
    "a mapping": mapping,
    "a held lock": held_lock,
    "turns under a lock": taking_turns,
    "cached reads": cached_reads,
    "a shortened file": shortened_unseen,
}
ON_B: dict[str, Program] = {
    "small appends of another host": appends("to-a", 100, False),
    "large appends of another host": appends("large-to-a", 40_000, False),
    "buffered appends of another host": buffered_appends("buffered-to-a"),
    "turns of another host": taking_turns,
}


class Worker:
    """Runs a program in a process of its own, and counts its steps."""

    def __init__(self, name: str, program: Program, mounts: tuple[Path, Path], rest: float) -> None:
        self.name = name
        self.steps = multiprocessing.RawValue("q", 0)
        self.stopped = multiprocessing.RawValue("b", 0)
        self.process = multiprocessing.get_context("fork").Process(target=self.work, args=(program, mounts, rest))
        self.process.start()

    def work(self, program: Program, mounts: tuple[Path, Path], rest: float) -> None:
        try:
            for _ in program(*mounts):
                self.steps.value += 1
                if self.stopped.value:
                    return
                time.sleep(rest)
        except (OSError, AssertionError):
            sys.exit(f"WRONG: {self.name}: {traceback.format_exc(limit=-2)}")


def await_steps(workers: list[Worker]) -> None:
    """Returns when each program has finished a step that it began after this call."""
    deadline = time.monotonic() + PATIENCE
    for worker, before in [(worker, worker.steps.value) for worker in workers]:
        while worker.steps.value < before + 2:
            if not worker.process.is_alive():
                raise AssertionError(f"{worker.name} has failed")
            if time.monotonic() > deadline:
                raise TimeoutError(f"{worker.name} has not gone on within {PATIENCE} s")
            time.sleep(0.02)


def free_address() -> str:
    while True:
        with socket.socket() as first, socket.socket() as second:
            first.bind(("127.0.0.1", 0))
            port = first.getsockname()[1]
            try:
                second.bind(("127.0.0.1", port + 1))
            except (OSError, OverflowError):
                continue
            return f"127.0.0.1:{port}"


def run(program: str, *words: object) -> str:
    command = [program, *map(str, words)]
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=PATIENCE)
    if done.returncode != 0:
        raise AssertionError(done.stderr.strip())
    return done.stdout


@contextlib.contextmanager
def mounts() -> Iterator[Path]:
    """A directory for mounts, of which nothing is left afterwards."""
    work = Path(tempfile.mkdtemp(prefix="regionfs-restarts."))
    os.environ["REGIONFS_RUNTIME_DIR"] = str(work / "run")
    os.environ["REGIONFS_CONFIG_DIR"] = str(work / "config")
    try:
        yield work
    finally:
        # The host with the metadata service comes last.
        for state in sorted(work.glob("state-*"), key=lambda one: (one / "metadata").exists()):
            point = work / state.name.removeprefix("state-")
            subprocess.run(["umount", "-c", "-f", point], stderr=subprocess.DEVNULL)
            subprocess.run(["umount", "-c", "-l", point], stderr=subprocess.DEVNULL)
            subprocess.run([REGIONFS, "umount", "--discard", point, "--state-dir", state], capture_output=True)
        shutil.rmtree(work, ignore_errors=True)


def arguments(work: Path, host: str, address: str, service: str | None) -> list[str]:
    own = [str(work / host), "--listen", address, "--name", host, "--memory", "128M", "--state-dir", str(work / f"state-{host}")]
    return own + (["--meta", service] if service else [])


def mount(work: Path, host: str, service: str | None, options: str, launcher: str = REGIONFS) -> str:
    """Returns the host's address. Without a service, the host runs one."""
    address = free_address()
    run(launcher, "mount", *arguments(work, host, address, service), "-o", options)
    return address


@contextlib.contextmanager
def supervised(work: Path, host: str, service: str) -> Iterator[None]:
    """Mounts as the node's pod of Kubernetes does."""
    command = [REGIONFS, "csi", "mount", "--standalone", "--", *arguments(work, host, free_address(), service)]
    with (work / "supervisor.log").open("w") as log, subprocess.Popen(command, stdout=log, stderr=log) as supervisor:
        try:
            deadline = time.monotonic() + PATIENCE
            while not any(work.glob("run/*.supervisor")):
                expect((supervisor.poll(), time.monotonic() < deadline), (None, True))
                time.sleep(0.1)
            yield
        finally:
            supervisor.kill()


def node_of(work: Path, mount: Path) -> int:
    return int((work / f"state-{mount.name}" / "lock").read_text())


def pause_of(work: Path, mount: Path, restart: Callable[[], object]) -> float:
    """The longest time without an answer until another process serves the mount."""
    longest = multiprocessing.RawValue("d", 0)
    before = node_of(work, mount)

    def ask() -> None:
        while True:
            last = (work / f"state-{mount.name}" / "lock").read_text() not in ("", str(before))
            start = time.monotonic()
            os.close(os.open(mount, os.O_RDONLY))
            longest.value = max(longest.value, time.monotonic() - start)
            if last:
                return
            time.sleep(0.005)

    asker = multiprocessing.get_context("fork").Process(target=ask, daemon=True)
    asker.start()
    restart()
    asker.join(PATIENCE)
    expect(asker.exitcode, 0)
    return float(longest.value)


def kill_during_large_write(node: int, file: int) -> None:
    """No other program writes as much at once, so the kernel copies to memory that the node has not used yet."""
    block = random.randbytes(LARGE)
    killer = threading.Timer(random.uniform(0.0001, 0.0003), os.kill, (node, signal.SIGKILL))
    killer.start()
    expect(os.pwrite(file, block, 0), LARGE)
    killer.join()
    expect(os.pread(file, LARGE, 0), block)


def starve_successor(work: Path, seconds: float) -> None:
    """Kills the node, and stops the next one before it can make a call."""
    note = next(work.glob("run/*.holder"))
    node = node_of(work, work / "a")
    os.kill(node, signal.SIGKILL)
    deadline = time.monotonic() + PATIENCE
    while (successor := int(note.read_text().split()[1])) == node:
        expect(time.monotonic() < deadline, True)
        time.sleep(0.005)
    os.kill(successor, signal.SIGSTOP)
    try:
        time.sleep(seconds)
    finally:
        os.kill(successor, signal.SIGCONT)


def hurt(options: argparse.Namespace, work: Path, workers: list[Worker]) -> None:
    a, b = work / "a", work / "b"
    # Before the programs start: beside them, so many calls in a row take most of a short run.
    (a / "listed").mkdir()
    for name in LISTED:
        os.mkfifo(a / "listed" / name)
    made_at(b, "turns", bytes(PAGE))
    overwritten = os.open(a / made_at(b, "overwritten", bytes(LARGE)), os.O_RDWR | os.O_DIRECT)
    workers += [Worker(name, program, (a, b), options.rest) for name, program in ON_A.items()]
    workers += [Worker(name, program, (b, a), options.rest) for name, program in ON_B.items()]
    await_steps(workers)
    faults = ["kill"] * options.kills + ["restart"] * options.restarts
    random.shuffle(faults)
    pauses: dict[str, list[float]] = {}
    for fault in faults:
        time.sleep(random.uniform(1, 1.5))
        if fault == "kill" and options.starve:
            pause = pause_of(work, a, lambda: starve_successor(work, options.starve))
        elif fault == "kill":
            pause = pause_of(work, a, lambda: kill_during_large_write(node_of(work, a), overwritten))
        else:
            pause = pause_of(work, a, lambda: run(REGIONFS, "restart", a))
        print(f"{fault}: a pause of {pause:.2f} s", flush=True)
        pauses.setdefault(fault, []).append(pause)
        await_steps(workers)
    for worker in workers:
        worker.stopped.value = 1
        worker.process.join(PATIENCE)
        expect((worker.name, worker.process.exitcode), (worker.name, 0))
        print(f"{worker.name}: {worker.steps.value} steps")
    running = json.loads(run(REGIONFS, "status", "--json", a))["restarts"]
    expect((running["crashes"], running["planned"]), (options.kills, options.restarts))
    medians = [f"{fault} {statistics.median(times):.2f} s" for fault, times in pauses.items()]
    print("All is well. Median pauses: " + ", ".join(medians))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--kills", type=int, default=10)
    parser.add_argument("--restarts", type=int, default=2, help="planned ones")
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 30))
    parser.add_argument("--rest", type=float, default=0.002, help="seconds between two steps of a program")
    parser.add_argument("--victim-has-metadata", action="store_true", help="instead of host B")
    parser.add_argument("--starve", type=float, help="A gets a supervisor, and each successor of a kill stops for so long")
    parser.add_argument("--first", default=REGIONFS, help="the launcher of the release that mounts A")
    parser.add_argument("-o", default="restart", help="mount options of A")
    options = parser.parse_args()
    print(f"seed {options.seed}")
    random.seed(options.seed)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    workers: list[Worker] = []
    supervisor = contextlib.ExitStack()
    with mounts() as work:
        try:
            if options.starve:
                supervisor.enter_context(supervised(work, "a", mount(work, "b", None, "")))
            elif options.victim_has_metadata:
                mount(work, "b", mount(work, "a", None, options.o, options.first), "")
            else:
                mount(work, "a", mount(work, "b", None, "", options.first), options.o, options.first)
            hurt(options, work, workers)
            return 0
        except (AssertionError, OSError, subprocess.TimeoutExpired) as failure:
            print(f"FAILED: {failure}", flush=True)
            for log in [*sorted(work.glob("state-*/*.log")), *work.glob("*.log")]:
                print(f"--- {log}", *log.read_text().splitlines()[-25:], sep="\n", flush=True)
            return 3 if isinstance(failure, (TimeoutError, subprocess.TimeoutExpired)) else 1
        finally:
            for worker in workers:
                worker.process.kill()
            supervisor.close()


if __name__ == "__main__":
    sys.exit(main())
