"""Runs the programs of 'scripts/bench sync', and prints the costs of each in each round as JSON.

    sync.py CLUSTER-SCRIPT ROUNDS REDIS-ADDRESS DIRECTORY REDIS-PID DAEMON-PID...
"""
import json
import subprocess
import sys
import time
from pathlib import Path
from typing import IO, cast

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parents[1] / "src/main/python"))

from sync_programs import PROGRAMS  # noqa: E402 (it imports regionfs)

CLUSTER, ROUNDS, REDIS_ADDRESS, DIRECTORY, REDIS_PID, *DAEMON_PIDS = sys.argv[1:]
# Until the servers have freed the last program's file.
SETTLE_SECONDS = 0.5


class Rank:
    """The process of sync_programs.py on one host."""

    def __init__(self, host: int) -> None:
        command = [
            CLUSTER, "exec", str(host), "--", "env", "-C", "/", f"PYTHONPATH={sys.path[0]}", "/usr/bin/python3", "-B",
            str(HERE / "sync_programs.py"), str(host), REDIS_ADDRESS, DIRECTORY]
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1)

    def tell(self, *words: object) -> None:
        print(*words, file=self.process.stdin)

    def answer(self) -> list[str]:
        return cast(IO[str], self.process.stdout).readline().split() or sys.exit("a program has failed: see above")


def ask(ranks: list[Rank], *words: object) -> list[list[str]]:
    for rank in ranks:
        rank.tell(*words)
    return [rank.answer() for rank in ranks]


def processor_seconds(pids: list[str]) -> float:
    """By the clocks of clock_getcpuclockid(3), which count nanoseconds and not ticks."""
    return sum(time.clock_gettime(~int(pid) << 3 | 2) for pid in pids)


def measure(hosts: dict[int, Rank], name: str, number: int) -> dict[str, float]:
    program = PROGRAMS[name]
    ranks, servers = [hosts[host] for host in program.hosts], [REDIS_PID] if name.endswith(".redis") else DAEMON_PIDS
    ask([hosts[1]], "create", name, number)
    ask(ranks, "open", name, number)
    time.sleep(SETTLE_SECONDS)
    before = processor_seconds(servers)
    answers = ask(ranks, "run", name, number)
    served = processor_seconds(servers) - before
    ask(ranks, "close", name, number)
    if (result := sum(int(answer[0]) for answer in answers)) != program.result:
        sys.exit(f"{name} has the result {result} instead of {program.result}: no figures")
    return {"us": (served + sum(float(answer[1]) for answer in answers)) * 1e6 / program.operations,
            "wall_us": max(float(answer[2]) for answer in answers) * 1e6 / program.operations}


def main() -> None:
    hosts = {host: Rank(host) for host in (1, 2, 3)}
    try:
        rounds = []
        for number in range(int(ROUNDS) + 1):
            print(f"== round {number} of {ROUNDS}" if number else "== warming up", file=sys.stderr)
            rounds.append({name: measure(hosts, name, number) for name in PROGRAMS})
        json.dump(rounds[1:], sys.stdout)
    finally:
        for rank in hosts.values():
            cast(IO[str], rank.process.stdin).close()


if __name__ == "__main__":
    main()
