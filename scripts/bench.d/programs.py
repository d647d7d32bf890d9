"""What scripts/bench measures ordinary programs with. ONE and TWO are the same directory on host 1 and on host 2.

    programs.py prepare INPUTS          adds a text, a file to map, a database and numpy to INPUTS, which has a tree
    programs.py set-up INPUTS ONE TWO   copies them to ONE, and prints the names of the programs
    programs.py run INPUTS ONE TWO NAME prints the seconds of that program in TWO as JSON
    programs.py follow ONE TWO SCRATCH  prints a writer's appends per second, alone and beside tail -f, as JSON

Each program gets a copy of its own, so that its first run finds nothing in a cache of host 2. A program has to print what it
prints in INPUTS.
"""
import json
import os
import random
import shutil
import sqlite3
import statistics
import subprocess
import sys
import time
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path
from typing import NamedTuple

ROWS = 200_000
# Longer than a peer trusts attributes without asking, and than a filesystem works in the background after a change.
PAUSE_SECONDS = 3
TIMEOUT_SECONDS = 300

MAP = """
import mmap, sys, zlib
with open(sys.argv[1], "rb") as file:
    print(zlib.crc32(mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ)))
"""
LOOK_UP = f"""
import random, sqlite3, sys
database, chance = sqlite3.connect(sys.argv[1]), random.Random(1)
database.execute("begin")  # else each lookup takes locks, which then is all that is measured
print(sum(database.execute("select value from items where id = ?", (chance.randrange({ROWS}),)).fetchone()[0][0]
          for _ in range(20000)))
"""
IMPORT = """
import os, sys
sys.path.insert(0, os.path.abspath(sys.argv[1]))
import numpy
print(os.path.relpath(numpy.__file__), numpy.arange(100).sum())
"""


class Program(NamedTuple):
    name: str
    input: str
    command: list[str]  # the input is its last argument
    again_after: float | None = None  # seconds between the first run and a second one


PROGRAMS = [
    Program("sed", "text", ["sed", "-n", "$p"]),
    Program("gawk", "text", ["gawk", "{ sum += $2 } END { print NR, sum }"], 0),
    Program("mapping", "mapped", [sys.executable, "-c", MAP], 0),
    Program("sqlite", "database", [sys.executable, "-c", LOOK_UP]),
    Program("list", "tree", ["ls", "-lR"]),
    Program("grep", "tree", ["grep", "-r", "refile unmap innode"], PAUSE_SECONDS),
    Program("numpy", "packages", [sys.executable, "-B", "-c", IMPORT], 0),
]


def run_program(program: Program, directory: Path) -> tuple[float, list[str]]:
    """Returns its seconds, and the part of its output that is the same on every filesystem."""
    begin = time.perf_counter()
    output = subprocess.run(
        [*program.command, program.input], cwd=directory, check=True, stdout=subprocess.PIPE, text=True,
        timeout=TIMEOUT_SECONDS).stdout
    seconds = time.perf_counter() - begin
    lines = output.splitlines()
    if program.name == "list":  # the size and name of each file
        lines = [f"{line.split()[4]} {line.split()[-1]}" for line in lines if line.startswith("-")]
    return seconds, sorted(lines)


def prepare(inputs: Path) -> None:
    chance = random.Random(33)
    block = "".join(f"{i:09d} {chance.randrange(10**6):06d} {chance.randbytes(41).hex()}\n" for i in range(10_000))
    (inputs / "text").write_text(block * 100)
    (inputs / "mapped").write_bytes(chance.randbytes(1_000_000) * 256)
    database = sqlite3.connect(inputs / "database")
    with database:
        database.execute("create table items (id integer primary key, value blob)")
        database.executemany("insert into items values (?, ?)", ((i, chance.randbytes(200)) for i in range(ROWS)))
    database.close()
    shutil.copytree("/usr/lib/python3/dist-packages/numpy", inputs / "packages/numpy", ignore=shutil.ignore_patterns("tests"))
    # Compiles what is imported, if the package came without that.
    subprocess.run([sys.executable, "-c", IMPORT, "packages"], cwd=inputs, check=True, stdout=subprocess.DEVNULL)
    (inputs / "expected").write_text(json.dumps({program.name: run_program(program, inputs)[1] for program in PROGRAMS}))


def create_files(directory: Path, prefix: str, begin: float, seconds: float) -> tuple[int, float]:
    """Makes files of 4 KiB. Returns how many, and when the last one was closed."""
    time.sleep(max(0, begin - time.monotonic()))
    count, content = 0, bytes(4096)
    while time.monotonic() < begin + seconds:
        file = os.open(f"{directory}/{prefix}{count}", os.O_CREAT | os.O_EXCL | os.O_WRONLY, 0o644)
        os.write(file, content)
        os.close(file)
        count += 1
    return count, time.monotonic()


def shared_creates(one: Path, two: Path) -> float:
    """Files per second that both hosts together make in one directory."""
    one.mkdir()
    with ProcessPoolExecutor(2) as pool:
        begin = time.monotonic() + 0.5
        hosts = [pool.submit(create_files, directory, prefix, begin, 2) for directory, prefix in ((one, "a"), (two, "b"))]
        counts, ends = zip(*(host.result(TIMEOUT_SECONDS) for host in hosts))
    return float(sum(counts) / (max(ends) - begin))


def set_up(inputs: Path, one: Path) -> None:
    for program in PROGRAMS:
        (one / program.name).mkdir(parents=True)
        # With the times, which Python compares with those in its compiled files.
        subprocess.run(["cp", "-r", "--preserve=timestamps", inputs / program.input, one / program.name], check=True)


def run(inputs: Path, one: Path, two: Path, name: str) -> dict[str, float]:
    if name == "shared_creates":
        return {name: shared_creates(one / "shared", two / "shared")}
    expected = json.loads((inputs / "expected").read_text())

    def seconds_of(program: Program) -> float:
        seconds, output = run_program(program, two / program.name)
        if output != expected[program.name]:
            sys.exit(f"programs.py: {program.name} prints something else in {two} than in {inputs}")
        return seconds

    program = next(each for each in PROGRAMS if each.name == name)
    figures = {name: seconds_of(program)}
    if program.again_after is not None:
        time.sleep(program.again_after)
        figures[f"{name}_again"] = seconds_of(program)
    return figures


def append(path: Path, seconds: float) -> float:
    """Appends lines of 100 bytes, and returns how many per second."""
    line, count = b"x" * 99 + b"\n", 0
    with open(path, "ab", buffering=0) as file:
        begin = time.perf_counter()
        while (elapsed := time.perf_counter() - begin) < seconds:
            file.write(line)
            count += 1
    return count / elapsed


def append_beside_tail(written: Path, followed: Path, seconds: float, scratch: Path) -> float:
    def await_tail() -> None:
        size, deadline = written.stat().st_size, time.monotonic() + TIMEOUT_SECONDS
        while scratch.stat().st_size != size:
            if tail.poll() is not None or time.monotonic() > deadline:
                sys.exit(f"programs.py: tail -f has printed {scratch.stat().st_size} of the {size} bytes of {followed}")
            time.sleep(0.01)

    command = ["tail", "-c", "+1", "-s", "0.1", "-f", str(followed)]
    with open(scratch, "wb") as output, subprocess.Popen(command, stdout=output) as tail:
        try:
            await_tail()
            rate = append(written, seconds)
            await_tail()
            return rate
        finally:
            tail.kill()


def follow(one: Path, two: Path, scratch: Path) -> dict[str, float]:
    """The home of the file is host 1. The writer runs alone and beside tail in turn."""
    figures = {}
    for name, writer, reader in (("home", one, two), ("far", two, one)):
        rates: dict[bool, list[float]] = {False: [], True: []}
        for beside in (False, True) * 3:
            (one / "log").write_text("first line\n")
            rates[beside].append(
                append_beside_tail(writer / "log", reader / "log", 1, scratch) if beside else append(writer / "log", 1))
            (one / "log").unlink()
        figures[f"{name}_alone"], figures[f"{name}_beside"] = statistics.median(rates[False]), statistics.median(rates[True])
    return figures


def main() -> None:
    match sys.argv[1:]:
        case ["prepare", inputs]:
            prepare(Path(inputs))
        case ["set-up", inputs, one, _]:
            set_up(Path(inputs), Path(one))
            print(*(program.name for program in PROGRAMS), "shared_creates")
        case ["run", inputs, one, two, name]:
            print(json.dumps(run(Path(inputs), Path(one), Path(two), name)))
        case ["follow", one, two, scratch]:
            print(json.dumps(follow(Path(one), Path(two), Path(scratch))))
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    main()
