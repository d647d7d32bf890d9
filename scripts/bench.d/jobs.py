"""What the ranks of a parallel job do in one directory at the same time. Each job checks what it reads.

    jobs.py [--metrics COMMAND] [--only JOB,...] DIRECTORY...

Each DIRECTORY is the same new directory, in the mount of another host. Prints JSON with the seconds of each job, or with its
error; the exit code is then 1. COMMAND prints the leader's metrics, from which calls and commits are counted.
"""

import argparse
import fcntl
import json
import multiprocessing
import os
import random
import re
import shlex
import subprocess
import sys
import time
from collections.abc import Callable
from dataclasses import dataclass
from multiprocessing.synchronize import Barrier
from pathlib import Path
from queue import Empty

DEADLINE_SECONDS = 60
# For commits that no program waits for.
SETTLE_SECONDS = 0.1
TASKS = 160


@dataclass(frozen=True)
class Rank:
    number: int
    ranks: int
    barrier: Barrier

    def share(self, total: int, shift: int = 0) -> range:
        """The items of this rank, or of a later one. The total does not depend on the number of ranks."""
        return range((self.number + shift) % self.ranks, total, self.ranks)

    def meet(self) -> None:
        self.barrier.wait()


def content(item: int, size: int) -> bytes:
    return b"%7d\n" % item * (size // 8)


def expect(found: object, wanted: object, what: str) -> None:
    if found != wanted:
        raise ValueError(f"{what}: {found!r:.40} instead of {wanted!r:.40}")


def expect_file(name: str, wanted: bytes) -> None:
    expect(Path(name).read_bytes(), wanted, name)


def directory(rank: Rank) -> None:
    for item in rank.share(320):
        Path(f"part-{item}").write_bytes(content(item, 3000))
    rank.meet()
    for item in rank.share(320, 1):
        expect_file(f"part-{item}", content(item, 3000))
        os.unlink(f"part-{item}")


def fill_queue(top: Path) -> None:
    for name in "waiting", "running", "results":
        (top / name).mkdir()
    for task in range(TASKS):
        (top / f"waiting/{task}").write_bytes(content(task, 64))


def queue(rank: Rank) -> None:
    claimed = f"running/{rank.number}"
    for task in random.Random(rank.number).sample(range(TASKS), TASKS):
        try:
            os.rename(f"waiting/{task}", claimed)
        except FileNotFoundError:
            continue
        expect_file(claimed, content(task, 64))
        with open(f"results/{task}", "xb") as result:
            result.write(content(task, 256))
        os.unlink(claimed)
    rank.meet()
    expect(len(os.listdir("results")), TASKS, "results")


def rendezvous(rank: Rank) -> None:
    for key in rank.share(200):
        with open("shared", "ab", buffering=0) as store:
            fcntl.flock(store, fcntl.LOCK_EX)
            store.write(content(key, 16))
            os.fsync(store)
        with open("shared", "rb", buffering=0) as store:
            fcntl.flock(store, fcntl.LOCK_SH)
            expect(store.readall().count(content(key, 16)), 1, f"entries of key {key}")


def counter(rank: Rank) -> None:
    for _ in rank.share(240):
        with open("shared", "r+b", buffering=0) as file:
            fcntl.lockf(file, fcntl.LOCK_EX)
            os.pwrite(file.fileno(), content(int(file.read(8) or 0) + 1, 8), 0)
    rank.meet()
    expect_file("shared", content(240, 8))


def races(rank: Rank) -> None:
    names, won = 640 // rank.ranks, []
    for name in map(str, range(names)):
        try:
            with open(name, "xb") as file:
                file.write(content(rank.number, 8))
        except FileExistsError:
            continue
        won.append(name)
    rank.meet()
    for name in won:
        expect_file(name, content(rank.number, 8))
    expect(len(set(os.listdir()) - {"shared"}), names, "names")


def publish(rank: Rank) -> None:
    files = 400 // rank.ranks
    for item in rank.share(files):
        Path(f"{item}.new").write_bytes(content(item, 16_000))
        os.rename(f"{item}.new", str(item))
    rank.meet()
    for item in range(files):
        expect_file(str(item), content(item, 16_000))


def steps(rank: Rank) -> None:
    for step in range(160 // rank.ranks):
        os.makedirs(f"step-{step}", exist_ok=True)
        Path(f"step-{step}/{rank.number}").write_bytes(content(step, 200))
        rank.meet()
        expect([entry.stat().st_size for entry in os.scandir(f"step-{step}")], [200] * rank.ranks, f"sizes of step {step}")


def records(rank: Rank) -> None:
    count, size = 640, 50_000
    with open("shared", "r+b", buffering=0) as file:
        for record in rank.share(count):
            os.pwrite(file.fileno(), content(record, size), record * size)
        os.fsync(file)
    rank.meet()
    with open("shared", "rb", buffering=0) as file:
        for record in rank.share(count, 1):
            expect(os.pread(file.fileno(), size, record * size), content(record, size), f"record {record}")


def log(rank: Rank) -> None:
    lines = [b"%79d\n" % line for line in range(2400)]
    with open("shared", "ab", buffering=0) as file:
        for line in rank.share(len(lines)):
            file.write(lines[line])
    rank.meet()
    expect(sorted(Path("shared").read_bytes().splitlines(keepends=True)), lines, "lines")


def checkpoint(rank: Rank) -> None:
    blocks, size = 64, 1 << 20
    with open(f"shard-{rank.number}.new", "wb") as shard:
        shard.writelines(content(block, size) for block in rank.share(blocks))
        shard.flush()
        os.fsync(shard)
    os.rename(shard.name, f"shard-{rank.number}")
    rank.meet()
    with open(f"shard-{(rank.number + 1) % rank.ranks}", "rb") as other:
        for block in rank.share(blocks, 1):
            expect(other.read(size), content(block, size), f"block {block}")


Job = Callable[[Rank], None]
JOBS: dict[str, Job] = {
    job.__name__: job for job in (directory, queue, rendezvous, counter, races, publish, steps, records, log, checkpoint)}


def run_ranks(job: Job, places: list[Path]) -> float:
    """Seconds from the start of the first rank to the end of the last."""
    context = multiprocessing.get_context("fork")
    barrier, outcomes = context.Barrier(len(places)), context.Queue()

    def run_rank(rank: Rank) -> None:
        try:
            os.chdir(places[rank.number])
            rank.meet()
            start = time.monotonic()
            job(rank)
            outcomes.put((start, time.monotonic()))
        except (OSError, ValueError) as error:
            outcomes.put(error)

    processes = [context.Process(target=run_rank, args=(Rank(n, len(places), barrier),)) for n in range(len(places))]
    for process in processes:
        process.start()
    times: list[float] = []
    try:
        for _ in processes:
            outcome = outcomes.get(timeout=DEADLINE_SECONDS)
            if isinstance(outcome, Exception):
                raise outcome
            times += outcome
    except Empty:
        raise TimeoutError(f"not done after {DEADLINE_SECONDS} s") from None
    finally:
        for process in processes:
            process.kill()
            process.join(DEADLINE_SECONDS)
    return max(times) - min(times)


def counts(command: str | None) -> dict[str, float]:
    if not command:
        return {}
    time.sleep(SETTLE_SECONDS)
    metrics = subprocess.check_output(shlex.split(command), text=True, timeout=DEADLINE_SECONDS)
    return {
        kind: sum(map(float, re.findall(rf"^regionfs_meta_{kind}_seconds_count\S* (\S+)", metrics, re.MULTILINE)))
        for kind in ("calls", "commits")}


def measure(job: Job, places: list[Path], metrics: str | None) -> dict[str, float | str]:
    places[0].mkdir(parents=True)
    (places[0] / "shared").touch()
    if job is queue:
        fill_queue(places[0])
    before = counts(metrics)
    try:
        seconds = run_ranks(job, places)
    except (OSError, ValueError) as error:
        print(f"{places[0]}: {error}", file=sys.stderr)
        return {"error": str(error)}
    after = counts(metrics)
    for large in places[0] / "shared", *places[0].glob("shard-*"):
        large.unlink()
    return {"s": seconds, **{kind: after[kind] - before[kind] for kind in after}}


def main() -> None:
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("--metrics")
    parser.add_argument("--only")
    parser.add_argument("directories", nargs="+", type=Path)
    options = parser.parse_args()
    names = options.only.split(",") if options.only else list(JOBS)
    if not set(names) <= set(JOBS):
        parser.error(f"the jobs are {', '.join(JOBS)}")
    results = {name: measure(JOBS[name], [top / name for top in options.directories], options.metrics) for name in names}
    print(json.dumps(results))
    sys.exit(any("error" in result for result in results.values()))


if __name__ == "__main__":
    main()
