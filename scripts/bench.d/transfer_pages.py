"""The manual's tables and the README's lines of 'scripts/bench latency', 'writes' and 'io500'."""

from page_text import Headline, gigabytes, mean, number, table
from rows import DELAYS, LATENCY, Figures

WRITES = {
    "sequence_4k": "a new file, in writes of 4 KiB",
    "sequence_128k": "a new file, in writes of 128 KiB",
    "sequence_1m": "a new file, in writes of 1 MiB",
    "overwrite": "an existing file, in writes of 128 KiB",
    "spill": "a local file that outgrows its host's memory",
    "replicas": "a file with two replicas and `user.regionfs.writebehind`",
    "replicas_in_sync": "a file with two replicas, where each write waits for both",
    "random_4k": "random writes of 4 KiB",
    "append": "appends of 40 bytes"}
SMALL_WRITE_BYTES = {"random_4k": 4096, "append": 40}

IO500 = {
    "ior_easy": ("ior-easy, a file per rank", ("write", "read")),
    "ior_hard": ("ior-hard, small records in one file", ("write", "read")),
    "mdtest_easy": ("mdtest-easy, a directory per rank", ("create", "stat", "remove")),
    "mdtest_hard": ("mdtest-hard, one directory", ("create", "stat", "read", "remove"))}
IO500_DELAYS = (0, 200)


def throughput(figures: Figures) -> list[str]:
    ways = {"regionfs": "RegionFS", "moosefs": "MooseFS", "link": "The link", "tmpfs": "`/dev/shm`"}
    note = (
        "One program reads or overwrites another host's file of 512 MiB in sequence, with a cold cache. The figures are GB/s, "
        "and those of the writes include an `fsync`. The latency is added to each round trip. *The link* is one TCP connection "
        "of iperf3, which stores nothing.")
    return ["## Reading and writing another host's file", note, table(["Calls", "Latency", *ways.values()], [
        [label, f"{delay} µs", *(gigabytes(figures[f"latency_{row}_{delay}us"][f"{way}_MB_per_s"]) for way in ways)]
        for row, label in LATENCY.items() for delay in DELAYS])]


def writes(figures: Figures) -> list[str]:
    def rate(row: str, way: str) -> str:
        megabytes = figures[f"writes_{row}_100us"][f"{way}_MB_per_s"]
        if row in SMALL_WRITE_BYTES:
            return f"{number(megabytes * 1e6 / SMALL_WRITE_BYTES[row])} writes/s"
        return f"{gigabytes(megabytes)} GB/s"

    note = "Other ways to write, with 100 µs of latency. The time includes `open` and `close`."
    return [note, table(["A program writes", "RegionFS", "MooseFS"], [
        [label, rate(row, "regionfs"), rate(row, "moosefs")] for row, label in WRITES.items()])]


def io500_rate(figures: Figures, row: str, phase: str, way: str, delay: int) -> str:
    values = figures[f"io500_4_{row}_{phase}_{delay}us"]
    return gigabytes(values[f"{way}_MB_per_s"]) if row.startswith("ior") else number(values[f"{way}_per_s"])


def io500(figures: Figures) -> list[str]:
    phases = [(row, label, phase) for row, (label, phases) in IO500.items() for phase in phases]
    ratios = [figures[f"io500_4_{row}_{phase}_{delay}us"]["ratio"] for row, _, phase in phases for delay in IO500_DELAYS]
    note = (
        "**This is not an IO500 result.** Our own program [imitates the system calls of ior and mdtest]"
        "(contributing/benchmarks.md#the-patterns-of-io500), with one rank on each of four hosts and small, fixed amounts. "
        f"The figures are for all ranks together. In the geometric mean, RegionFS has {mean(ratios)} the speed of MooseFS.")
    columns = [*((way, delay) for delay in IO500_DELAYS for way in ("regionfs", "moosefs")), ("tmpfs", 0)]
    head = ["Pattern", "Phase", "RegionFS", "MooseFS", "RegionFS, 200 µs", "MooseFS, 200 µs", "`/dev/shm`"]
    return ["## The access patterns of IO500", note, table(head, [
        [label, f"{phase}, {'GB/s' if row.startswith('ior') else 'files/s'}",
         *(io500_rate(figures, row, phase, *column) for column in columns)] for row, label, phase in phases])]


def transfer_line(figures: Figures, workload: str, row: str) -> Headline:
    ours, peer, link = (gigabytes(figures[f"latency_{row}_100us"][f"{way}_MB_per_s"]) for way in ("regionfs", "moosefs", "link"))
    return Headline(f"{workload}, with 100 µs of latency", f"{ours} GB/s", f"MooseFS: {peer} GB/s", f"the link: {link} GB/s")


def files_line(figures: Figures, workload: str, row: str, phase: str) -> Headline:
    ours, peer, limit = (f"{io500_rate(figures, row, phase, way, 0)} files/s" for way in ("regionfs", "moosefs", "tmpfs"))
    return Headline(workload, ours, f"MooseFS: {peer}", f"`/dev/shm`: {limit}")
