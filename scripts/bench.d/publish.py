#!/usr/bin/env python3
"""Writes the figures of 'scripts/bench --json FILE' into the manual and the README.

Each file replaces the earlier run of the same command in scripts/bench.d/published.json. Nothing is written unless every command
has been run on the release that pom.xml names. The refusal lists the commands that are missing.
"""

import argparse
import json
import re
import statistics
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

import program_pages
import training_page
import transfer_pages
import use_pages
from page_text import table
from rows import Figures

BEGIN, END = "<!-- figures: written by scripts/bench.d/publish.py -->\n", "<!-- end of figures -->\n"
STORE = "scripts/bench.d/published.json"
# The arguments of scripts/bench that give the set-up which the captions state.
COMMANDS = (
    "latency --size 512",
    "writes --delays 100",
    "io500 --hosts 4",
    "uses --peers moosefs --users 6.8",
    "scaling",
    "persist --size 512",
    "kv-cache",
    "training --cases small_50,small_200,small_unlimited",
    "programs --users 6.8",
    "jobs --clusters two",
    "jobs --clusters eight --peers moosefs",
    "memory --delays 0",
    "sync")

# By command: the rows that it has measured, and under "run" where and when.
Runs = dict[str, Figures]


class Refusal(Exception):
    """Says why nothing was written."""


def release_of(top: Path) -> str:
    return ElementTree.parse(top / "pom.xml").findtext("{*}version", "")


def load(file: Path, release: str) -> Runs:
    figures = json.loads(file.read_text())
    run = figures.get("run", {})
    if run.get("release") != release:
        raise Refusal(f"{file} was measured on release {run.get('release', 'unknown')}, not on {release}: measure again")
    command = run["arguments"] = re.sub(r" ?--(json|disk|torch) \S+", "", run["arguments"]).strip()
    if command not in COMMANDS or run["compiler"] != "c1":
        raise Refusal(
            f"{file} is from 'scripts/bench {command}' with the compiler {run['compiler']}, which no table describes. "
            f"Measure with c1 and one of these:\n{command_lines(COMMANDS)}")
    return {command: figures}


def command_lines(commands: Sequence[str]) -> str:
    return "\n".join(f"scripts/bench {command}" for command in commands)


def current_runs(files: Sequence[Path], top: Path) -> Runs:
    release = release_of(top)
    runs = {command: run for command, run in json.loads((top / STORE).read_text()).items() if run["run"]["release"] == release}
    for file in files:
        runs |= load(file, release)
    if missing := [command for command in COMMANDS if command not in runs]:
        raise Refusal(f"release {release} lacks figures. Run these with --json, and give all files:\n{command_lines(missing)}")
    return {command: runs[command] for command in COMMANDS}


def set_up(runs: Runs) -> str:
    origins: list[dict[str, Any]] = [figures["run"] for figures in runs.values()]
    machines = "; ".join(sorted({origin["machine"] for origin in origins}))
    spreads = [
        value for figures in runs.values() for row in figures.values() for key, value in row.items() if key.endswith("_spread")]
    return (
        f"All figures are for RegionFS {origins[0]['release']}. Each table comes from one virtual machine with {machines}. "
        "The hosts are network namespaces that share these CPUs, and use TCP instead of an RDMA card. "
        "The machine's speed varies between tables, so compare the columns of one table, and expect other figures on your "
        "hardware.\n\n"
        "Unless a table says otherwise, an ordinary user mounts RegionFS with the kernel features of Linux 6.8, and each figure "
        "is the median of three rounds. The slowest and the fastest round typically differ by "
        f"{statistics.median(spreads):.0%} of the median, so a smaller difference between two figures means little.")


def performance(runs: Runs, figures: Figures) -> str:
    sections = (
        transfer_pages.throughput, transfer_pages.writes, transfer_pages.io500, use_pages.weights, use_pages.checkpoints,
        use_pages.datasets, training_page.section, use_pages.kv_cache, program_pages.memory, program_pages.sync,
        program_pages.jobs, program_pages.programs)
    return "\n\n".join([set_up(runs), *(paragraph for section in sections for paragraph in section(figures))])


def headlines(figures: Figures) -> str:
    return table(["Workload, without root", "RegionFS", "Baseline", "Physical limit"], [
        transfer_pages.transfer_line(figures, "Read another host's file", "read_1m"),
        transfer_pages.transfer_line(figures, "Overwrite another host's file", "write_1m"),
        use_pages.checkpoint_line(figures),
        use_pages.broadcast_line(figures),
        training_page.line(figures, "A short training job on 4 hosts, with a file server of 50 Mbit/s", "50"),
        use_pages.dataset_line(figures),
        transfer_pages.files_line(figures, "4 hosts create small files in one directory", "mdtest_hard", "create")])


def losses(figures: Figures) -> str:
    lines = [
        *program_pages.jobs_lines(figures),
        transfer_pages.files_line(figures, "4 hosts remove each other's files from one directory", "mdtest_hard", "remove"),
        program_pages.append_line(figures),
        program_pages.queue_line(figures),
        training_page.line(figures, "A short training job whose file server keeps up", "unlimited"),
        use_pages.one_receiver_line(figures),
        use_pages.persist_line(figures)]
    return table(["Workload", "RegionFS", "Baseline"], lines)


def with_figures(file: Path, *blocks: str) -> str:
    """The file's text with one block between each pair of marks."""
    done, rest = "", file.read_text(encoding="utf-8")
    for block in blocks:
        before, _, rest = rest.partition(BEGIN)
        _, end, rest = rest.partition(END)
        if not end:
            raise Refusal(f"{file} has lost its marks: put the lines {BEGIN.strip()} and {END.strip()} around its figures")
        done += f"{before}{BEGIN}{block}\n\n{END}"
    return done + rest


def publish(files: Sequence[Path], top: Path) -> None:
    runs = current_runs(files, top)
    figures = {name: row for run in runs.values() for name, row in run.items()}
    try:
        blocks = {
            "docs/performance.md": [performance(runs, figures)],
            "docs/contributing/benchmarks.md": [f"```\n{command_lines(COMMANDS)}\n```"],
            "README.md": [headlines(figures), losses(figures)]}
        texts = {STORE: json.dumps(runs, indent=1) + "\n", "docs/training.svg": training_page.picture(figures)}
    except KeyError as missing:
        raise Refusal(f"a table needs {missing}, which is not among the figures: see what scripts/bench has printed") from None
    texts |= {name: with_figures(top / name, *each) for name, each in blocks.items()}
    for name, text in texts.items():
        (top / name).write_text(text, encoding="utf-8")
        print(f"wrote {top / name}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("files", nargs="*", type=Path, metavar="FILE")
    parser.add_argument("--top", type=Path, default=Path(__file__).resolve().parents[2], help="the clone to write into")
    arguments = parser.parse_args()
    try:
        publish(arguments.files, arguments.top)
    except (Refusal, OSError, json.JSONDecodeError) as problem:
        sys.exit(f"publish.py: {problem}")


if __name__ == "__main__":
    main()
