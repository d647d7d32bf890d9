"""Everyday work for scripts/bench programs. Host 1 prepares a directory, and host 2 works in it.

    workloads.py prepare INPUTS              adds headers, a repository, samples and a text to INPUTS, which has a tree
    workloads.py set-up INPUTS ONE TWO       prepares a directory for each workload, and prints their names
    workloads.py run INPUTS ONE TWO NAME     prints the seconds of that workload as JSON

ONE and TWO are the same directory on both hosts. A wrong result ends the run.
"""
import fcntl
import json
import os
import random
import shutil
import sqlite3
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from contextlib import closing
from pathlib import Path
from typing import NamedTuple

from programs import PAUSE_SECONDS, TIMEOUT_SECONDS

SAMPLES, SAMPLE_BYTES = 3000, 64 << 10
GIT = ["git", "-c", "user.name=bench", "-c", "user.email=bench@example.org", "-c", "gc.auto=0", "-c", "maintenance.auto=false"]


class Place(NamedTuple):
    inputs: Path
    one: Path
    two: Path


def call(directory: Path, *command: str | Path) -> bytes:
    return subprocess.run(command, cwd=directory, check=True, stdout=subprocess.PIPE, timeout=TIMEOUT_SECONDS).stdout


def require(condition: bool, at: Place) -> None:
    if not condition:
        sys.exit(f"workloads.py: a wrong result in {at.two}")


def commit_all(directory: Path) -> None:
    for words in ("init", "-q", "-b", "main"), ("add", "."), ("commit", "-qm", "all"):
        call(directory, *GIT, *words)


def prepare(inputs: Path) -> None:
    chance = random.Random(46)
    version = call(inputs, "g++", "-dumpversion").decode().strip()
    shutil.copytree(f"/usr/include/c++/{version}", inputs / "headers")
    (inputs / "source.cc").write_text("".join(f"#include <{name}>\n" for name in ("iostream", "map", "regex", "thread")))
    call(inputs, "tar", "-cf", "tree.tar", "tree")
    commit_all(shutil.copytree(inputs / "tree", inputs / "repository"))
    call(inputs / "repository", *GIT, "gc", "-q")
    shutil.copytree(
        inputs / "tree", inputs / "directories/tree",
        ignore=lambda directory, names: [name for name in names if Path(directory, name).is_file()])
    (inputs / "samples").mkdir()
    for i in range(SAMPLES):
        (inputs / f"samples/{i}").write_bytes(i.to_bytes(4, "little") * (SAMPLE_BYTES // 4))
    (inputs / "unsorted").write_text("".join(f"{chance.randbytes(49).hex()}.\n" for _ in range(300_000)))
    (inputs / "log").write_text("first line\n")


def far(name: str) -> Callable[[Place], object]:
    return lambda at: call(at.one, "cp", "-r", at.inputs / name, ".")


def clone(at: Place, directory: Path) -> None:
    call(directory, *GIT, "clone", "-q", "--no-hardlinks", at.inputs / "repository")


def read_samples(at: Place) -> None:
    for i in random.Random(1).sample(range(SAMPLES), SAMPLES):
        require((at.two / f"samples/{i}").read_bytes()[SAMPLE_BYTES - 4:] == i.to_bytes(4, "little"), at)


def append_lines(at: Place, flags: int, lines: int) -> None:
    with open(os.open(at.two / "log", os.O_WRONLY | os.O_APPEND | flags), "wb", buffering=0) as log:
        for _ in range(lines):
            log.write(b"x" * 39 + b"\n")
    require((at.two / "log").read_bytes().count(b"\n") == lines + 1, at)


def lock_often(at: Place) -> None:
    for _ in range(2000):
        with open(at.two / "log", "rb") as file:
            fcntl.flock(file, fcntl.LOCK_EX)


def count_in_turn(at: Place) -> None:
    for i in range(1000):
        with open((at.one, at.two)[i % 2] / "log", "r+b", buffering=0) as file:
            fcntl.flock(file, fcntl.LOCK_EX)
            file.read(8)  # not checked: some peers answer from a stale cache
            os.pwrite(file.fileno(), b"%8d" % i, 0)


def rewrite_often(at: Place) -> None:
    for i in range(1000):
        (at.two / "log").write_text(str(i))
        (at.two / "log").chmod(0o640 + i % 2)
        if i % 10 == 0:
            (at.one / str(i)).mkdir()


def commit_rows(at: Place) -> None:
    with closing(sqlite3.connect(at.two / "database", isolation_level=None)) as database:
        database.execute("create table items (value)")
        for i in range(300):
            database.execute("insert into items values (?)", (i,))
        require(database.execute("select count(*) from items").fetchone() == (300,), at)


def publish_watched(at: Place) -> None:
    done = threading.Event()

    def watch() -> None:
        while not done.wait(0.5):
            call(at.inputs, "ls", at.one)

    watcher = threading.Thread(target=watch)
    watcher.start()
    try:
        for i in range(1000):
            (at.two / "part").write_bytes(bytes(4096))
            (at.two / "part").rename(at.two / f"result{i}")
    finally:
        done.set()
        watcher.join()


class Workload(NamedTuple):
    work: Callable[[Place], object]
    set_up: Callable[[Place], object] = lambda at: None
    again_after: float | None = None  # seconds between the first run and a second one


WORKLOADS = {
    "compile": Workload(
        lambda at: call(at.two, "g++", "-fsyntax-only", "-isystem", "headers", at.inputs / "source.cc"), far("headers"), 0),
    "status": Workload(
        lambda at: require(not call(at.two / "repository", *GIT, "status", "--short"), at), lambda at: clone(at, at.one), 0),
    "clone": Workload(lambda at: clone(at, at.two)),
    "commit": Workload(lambda at: commit_all(at.two / "tree"), lambda at: call(at.two, "cp", "-r", at.inputs / "tree", ".")),
    "samples": Workload(read_samples, far("samples"), PAUSE_SECONDS),
    "pack": Workload(
        lambda at: require(len(call(at.two, "tar", "-c", "tree")) == (at.inputs / "tree.tar").stat().st_size, at), far("tree")),
    "remove": Workload(lambda at: call(at.two, "rm", "-r", "tree"), far("tree")),
    "unpack": Workload(lambda at: call(at.two, "tar", "-xf", at.inputs / "tree.tar"), far("directories/tree")),
    "sort": Workload(lambda at: call(at.two, "sort", "-S", "4M", "-T", ".", "-o", "sorted", "unsorted"), far("unsorted")),
    "append": Workload(lambda at: append_lines(at, 0, 20_000), far("log")),
    "append_sync": Workload(lambda at: append_lines(at, os.O_SYNC, 5000), far("log")),
    "flock": Workload(lock_often, far("log")),
    "transactions": Workload(commit_rows),
    "watched": Workload(publish_watched),
    "turns": Workload(count_in_turn, far("log")),
    "rewrite": Workload(rewrite_often, far("log")),
}


def seconds_of(workload: Workload, at: Place) -> float:
    begin = time.perf_counter()
    workload.work(at)
    return time.perf_counter() - begin


def set_up(inputs: Path, one: Path, two: Path) -> None:
    places = {name: Place(inputs, one / name, two / name) for name in WORKLOADS}
    for at in places.values():
        at.one.mkdir(parents=True)
    for name, at in places.items():
        WORKLOADS[name].set_up(at)


def run(name: str, at: Place) -> dict[str, float]:
    workload = WORKLOADS[name]
    figures = {name: seconds_of(workload, at)}
    if workload.again_after is not None:
        time.sleep(workload.again_after)
        figures[f"{name}_again"] = seconds_of(workload, at)
    return figures


def main() -> None:
    match sys.argv[1:]:
        case ["prepare", inputs]:
            prepare(Path(inputs))
        case ["set-up", inputs, one, two]:
            set_up(Path(inputs), Path(one), Path(two))
            print(*WORKLOADS)
        case ["run", inputs, one, two, name]:
            print(json.dumps(run(name, Place(Path(inputs), Path(one, name), Path(two, name)))))
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    main()
