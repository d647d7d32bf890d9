"""Runs the flows of 'scripts/bench ceilings', and prints as JSON what each round of each row has cost.

    ceilings.py SCRIPTS WORK-DIRECTORY MIB ROUNDS FLOW...

A thread whose work no other thread can take is a ceiling: the flow cannot be faster than its work divided by that thread's
processor time. A lock, or a role that passes from thread to thread, does not show here.
"""
import json
import re
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

import free_memory
from thread_times import Thread, Times, java_below, seconds_so_far, since

SCRIPTS, WORK, MIB, ROUNDS = Path(sys.argv[1]), Path(sys.argv[2]), int(sys.argv[3]), int(sys.argv[4])
MEGABYTES = (MIB << 20) / 1e6
FILES = 2000
HOSTS = (1, 2, 3)
PATIENCE_SECONDS = 300
# These pools grow with the processors, and any of their threads takes the next task.
POOLS = re.compile(r"(fuse|worker)-\d")

Command = list[str]


def cluster(*words: object) -> str:
    return subprocess.check_output([SCRIPTS / "cluster", *map(str, words)], text=True, stdin=subprocess.DEVNULL).strip()


def on(host: int, *words: object) -> Command:
    return [str(word) for word in (SCRIPTS / "cluster", "exec", host, "--", "timeout", PATIENCE_SECONDS, *words)]


def load(host: int, step: str, directory: Path) -> Command:
    return on(host, "/usr/bin/python3", "-B", SCRIPTS / "bench.d/ceilings_load.py", step, directory, MIB, FILES)


def regionfs(host: int, *words: object) -> Command:
    return on(host, SCRIPTS / "regionfs", *words)


def run(command: Command) -> None:
    subprocess.run(command, check=True, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)


def is_alone(thread: Thread) -> bool:
    """A command's first thread, java, starts the JVM, which takes as long for any amount of data."""
    return not POOLS.match(thread.name) and (thread.owner, thread.name) != ("command", "java")


class Meter:
    """Notes the costs of flows. Compilers, and what the threads of an idle cluster use, are left out."""

    def __init__(self) -> None:
        self.daemons = {f"host {host}": int(cluster("pid", host)) for host in HOSTS} | {"service": int(cluster("pid", "meta"))}
        self.mounts = [Path(cluster("mount-dir", host)) for host in HOSTS]
        self.idle_shares: Times = {}
        self.rows: dict[str, list[dict[str, float | str]]] = {}

    def times(self) -> Times:
        return {thread: seconds for owner, pid in self.daemons.items() for thread, seconds in seconds_so_far(owner, pid).items()}

    def shares_during(self, seconds: float) -> Times:
        before = self.times()
        time.sleep(seconds)
        return {thread: used / seconds for thread, used in since(before, self.times()).items()}

    def await_rest(self) -> None:
        """A node frees the memory of removed files a second or two later."""
        time.sleep(2)
        for _ in range(10):
            if sum(self.shares_during(0.5).values()) < 0.1:
                return

    def measure(self, row: str, amount: float, *commands: Command, in_command: bool = False) -> None:
        """The amount is in MB or in files. With in_command, the first command's own threads count too."""
        free_memory.warm(3 * MIB)
        before, began = self.times(), time.monotonic()
        seen, looked = dict(before), began
        running = [subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL) for command in commands]
        while any(process.poll() is None for process in running):  # a thread's time is gone when it ends
            for pid in java_below(running[0].pid) if in_command else []:
                seen |= seconds_so_far("command", pid)
            if time.monotonic() - looked > 1:
                seen, looked = seen | self.times(), time.monotonic()
            time.sleep(0.02)
        if any(process.returncode for process in running):
            sys.exit(f"the flow '{row}' has failed: see above")
        self.note(row, amount, since(before, seen | self.times()), time.monotonic() - began)

    def note(self, row: str, amount: float, times: Times, elapsed: float) -> None:
        used = {thread: max(0, seconds - self.idle_shares.get(thread, 0) * elapsed)
                for thread, seconds in times.items() if "Compiler" not in thread.name}
        busiest = max(filter(is_alone, used), key=used.__getitem__)
        self.rows.setdefault(row, []).append({
            "rate": amount / used[busiest], "share": used[busiest] / sum(used.values()),
            "thread": f"{busiest.owner}: {re.sub(r'[-0-9]+$', '', busiest.name)}"})


def transfers(meter: Meter, one: Path, two: Path, three: Path) -> None:
    run(load(1, "create_shards", one))
    meter.measure("write", MEGABYTES, load(2, "write_shards", two))
    meter.measure("read", MEGABYTES, load(3, "read_shards", three))
    run(on(3, "rm", "-r", three))


def weights(meter: Meter, one: Path, two: Path, three: Path) -> None:
    run(load(1, "write_one_file", one))
    run(regionfs(1, "seal", one))
    meter.measure("weights", MEGABYTES, regionfs(2, "prefetch", two), regionfs(3, "prefetch", three))
    run(on(1, "rm", "-r", one))


def checkpoint(meter: Meter, one: Path, two: Path, three: Path) -> None:
    target, restored = WORK / "target", one.with_name(f"{one.name}-restored")
    run(load(1, "write_one_file", one))
    meter.measure("persist", MEGABYTES, regionfs(1, "persist", one, target), in_command=True)
    run(on(1, "mkdir", restored))
    meter.measure("restore", MEGABYTES, regionfs(1, "load", target, restored), in_command=True)
    run(on(1, "rm", "-r", one, restored, target))


def samples(meter: Meter, one: Path, two: Path, three: Path) -> None:
    origin = WORK / "origin"
    if not origin.exists():
        run(load(1, "write_samples", origin))
    run(regionfs(1, "cache", "add", origin, one))
    meter.measure("first_load", FILES, load(2, "read_samples", two))
    meter.measure("loaded", FILES, load(3, "read_samples", three))
    run(regionfs(1, "cache", "remove", one))


FLOWS: dict[str, Callable[[Meter, Path, Path, Path], None]] = {
    flow.__name__: flow for flow in (transfers, weights, checkpoint, samples)}


def main() -> None:
    meter = Meter()
    for number in range(ROUNDS + 1):
        print(f"== round {number} of {ROUNDS}" if number else "== a round for the compilers", file=sys.stderr)
        if number == 1:
            meter.await_rest()
            meter.idle_shares = {thread: share for thread, share in meter.shares_during(2).items() if is_alone(thread)}
            meter.rows.clear()
        for name in sys.argv[5:]:
            FLOWS[name](meter, *(mount / f"{name}-{number}" for mount in meter.mounts))
            if number:
                meter.await_rest()
    json.dump(meter.rows, sys.stdout)


if __name__ == "__main__":
    main()
