"""A program of scripts/chaos: rotates checkpoints. On host 1 it also runs 'regionfs persist', and checks the generations.
Host 2 assists, and is killed now and then; the other hosts do not.

usage: persisted.py KIND DIRECTORY HOST HOSTS SEED PAUSE TARGET

The arguments and the ledger are those of sealed.py. The calls are
  rotate STEP     writes a checkpoint, completes it by a marker or a rename, and removes the host's older ones
  look STEP       lists the directory, while all hosts compute
  verify NUMBER   reads a generation: each checkpoint that looks complete is, and no host has gone back.
                  The link to the newest generation at rest leads to no pruned one
"""

import contextlib
import errno
import glob
import itertools
import json
import os
import random
import select
import shutil
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

REGIONFS = Path(__file__).resolve().parent.parent / "regionfs"
SHARDS = {"small": 100, "large": 70_000}
# As the ranks of a job, all hosts write at the same time, and then pause.
WRITING_SECONDS, PERIOD_SECONDS = 3, 10

directory, target = Path(sys.argv[2], sys.argv[1]), Path(sys.argv[7])
host, pause = sys.argv[3], max(0.5, float(sys.argv[6]))
random.seed(f"{sys.argv[5]} {host}")
newest_steps: dict[str, int] = {}


def call(action: Callable[[int], str], number: int) -> None:
    print("begin", time.monotonic_ns(), action.__name__, number, flush=True)
    try:
        answer = "done " + action(number)
    except OSError as error:
        answer = f"unknown {errno.errorcode.get(error.errno or 0)}"
    print("end", time.monotonic_ns(), answer, flush=True)


def content(checkpoint: str, shard: str) -> bytes:
    return random.Random(checkpoint + shard).randbytes(SHARDS[shard])


def rotate(step: int) -> str:
    name = f"{host}-{step}"
    new = directory / (name + (".new" if step % 2 else ""))
    new.mkdir()
    for shard in SHARDS:
        (new / shard).write_bytes(content(name, shard))
    if step % 2:
        new.rename(directory / name)
    else:
        (new / "done").touch()
    for old in os.listdir(directory):
        if old.startswith(host + "-") and old != name:
            shutil.rmtree((directory / old).rename((directory / old).with_suffix(".old")))
    return "rotated"


def look(_: int) -> str:
    return str(len(os.listdir(directory)))


def verify(generation: int) -> str:
    manifest = target / f"manifests/{generation:08d}.jsonl"
    entries = {entry.get("path", ""): entry for entry in map(json.loads, manifest.read_text().splitlines())}
    steps: dict[str, int] = {}
    for name in entries:
        writer, _, step = name.partition("-")
        if not step.isdigit() or not (int(step) % 2 or name + "/done" in entries):
            continue
        steps[writer] = max(int(step), steps.get(writer, 0))
        for shard in SHARDS:
            stored = None
            with contextlib.suppress(KeyError, FileNotFoundError):
                stored = (target / entries[f"{name}/{shard}"]["key"]).read_bytes()
            if stored != content(name, shard):
                return f"wrong shard {name}/{shard}" if manifest.exists() else "pruned"
    if any(steps.get(writer, 0) < step for writer, step in newest_steps.items()):
        return f"wrong steps {steps} after {newest_steps}"
    newest_steps.update(steps)
    current = target / "current"
    linked = current.resolve()
    if linked.name != current.name and not linked.exists() and current.resolve() == linked:
        return f"wrong link to {linked}"
    return "right"


def start_persist() -> "subprocess.Popen[bytes]":
    role = "--every=3s" if host == "1" else "--assist"
    return subprocess.Popen(
        ["setpriv", "--pdeathsig", "KILL", REGIONFS, "persist", directory, target, role],
        stdin=subprocess.DEVNULL, stdout=sys.stderr)


def main() -> None:
    persist = start_persist() if host in ("1", "2") else None
    verified = 0
    for step in itertools.count(1):
        if select.select([0], [], [], random.uniform(pause / 2, pause))[0]:
            os._exit(0)  # persist is killed with us
        call(rotate if time.monotonic() % PERIOD_SECONDS < WRITING_SECONDS else look, step)
        if persist and persist.poll() is not None:  # killed, or its start has met a fault
            persist = start_persist()
        if persist and host == "2" and random.randrange(60) == 0:
            persist.kill()
        if host == "1":
            for number in sorted(int(Path(path).stem) for path in glob.glob(f"{target}/manifests/*.jsonl")):
                if number > verified:
                    call(verify, number)
                    verified = number


main()
