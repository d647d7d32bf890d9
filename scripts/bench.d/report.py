"""Makes a table, and JSON, of what the parts of scripts/bench have left in a directory.

    report.py DIRECTORY ROUNDS ELECTION-TIMEOUT-SECONDS JSON-FILE|""

A part that did not run has left nothing, and its rows are missing. A ratio is the quotient of the medians that stand beside it.
"""
import json
import os
import statistics
import sys
from pathlib import Path

import jobs_report
import kv_report
import sync_report
import training_report
import transfer_report
from rows import DELAYS, MEMORY, PEERS, USES, WITHOUT_TARGET, WORKLOADS, memory_row

out, rounds, election, target = sys.argv[1], int(sys.argv[2]), float(sys.argv[3]), sys.argv[4]
figures = {}


def path(name):
    return os.path.join(out, name)


def there(name):
    return os.path.exists(path(name)) and os.path.getsize(path(name)) > 0


def number(name):
    with open(path(name)) as file:
        return float(file.read())


def loaded(name):
    with open(path(name)) as file:
        return json.load(file)


class Median(float):
    """Keeps the rounds that it is the median of."""

    rounds: list[float]


def median_of(read):
    """The median of what a function makes of each round's number."""
    values = [read(r) for r in range(1, rounds + 1)]
    median = Median(statistics.median(values))
    median.rounds = values
    return median


def with_spreads(row: dict[str, object]) -> dict[str, object]:
    """Adds the range of each median's rounds, as a share of it; and RegionFS's first round, which had a new cluster."""
    medians = {key: value for key, value in row.items() if isinstance(value, Median) and value}
    spreads = {f"{key}_spread": (max(value.rounds) - min(value.rounds)) / value for key, value in medians.items()}
    return row | spreads | ({"new": medians["regionfs"].rounds[0]} if "regionfs" in medians else {})


def iperf(name):
    return median_of(lambda r: loaded(f"{name}.{r}")["end"]["sum_received"]["bits_per_second"] / 8e6)


def fio(name, kind):
    return median_of(lambda r: loaded(f"{name}.{r}")["jobs"][0][kind]["bw_bytes"] / 1e6)


def fio_p50(name, kind="read"):
    return median_of(lambda r: loaded(f"{name}.{r}")["jobs"][0][kind]["clat_ns"]["percentile"]["50.000000"] / 1e3)


def of_rates(measured):
    """The ratio of what random_io has printed."""
    return measured["per_s"] / measured["baseline_per_s"]


def of_times(measured):
    return measured["p50_us"] / measured["baseline_p50_us"]


def transfers():
    for name, kind, way in (("read", "read", "from"), ("read_direct", "read", "from"), ("write", "write", "to")):
        ours, in_c = fio(name, kind), fio(f"c_{name}", kind)
        figures[f"sequential_{name}"] = {
            "ratio": ours / in_c, "at_least": 1, "MB_per_s": ours, "C_MB_per_s": in_c, "iperf3_MB_per_s": iperf(f"iperf_{way}_home")}
    local, remote = fio_p50("random_local"), fio_p50("random_remote")
    fabric = median_of(lambda r: loaded(f"fabric_read.{r}")["p50Micros"])
    figures["random_read_4k"] = {
        "ratio": remote / (local + fabric), "at_most": 1.5, "p50_us": remote, "home_local_p50_us": local,
        "fabric_read_p50_us": fabric}
    figures["truncate_1TiB"] = {"ms": number("truncate_1t") * 1e3, "of_1MiB_ms": number("truncate_1m") * 1e3}


def library():
    measured = loaded("library")
    figures["library_read_4k"] = {
        "ratio": measured["region_us"] / measured["fabric_us"], "at_most": 1.15, "p50_us": measured["region_us"],
        "fabric_read_p50_us": measured["fabric_us"], "allocated_bytes": measured["allocated"]}
    figures["library_mount_4k"] = {
        "ratio": measured["mount_us"] / measured["region_us"], "at_least": 2, "mount_p50_us": measured["mount_us"],
        "region_p50_us": measured["region_us"]}
    figures["library_64_threads"] = {
        "ratio": measured["region_per_s"] / measured["fabric_per_s"], "at_least": 0.9, "per_s": measured["region_per_s"],
        "fabric_per_s": measured["fabric_per_s"]}


def origin():
    def total(name, key):
        return sum(cache[key] for cache in loaded(name)["caches"])

    def in_loop(key):
        return total("origin.loop.3", key) - total("origin.loop.0", key)

    first, direct = number("origin.first"), number("origin.direct")
    later, tmpfs = (median_of(lambda r: number(f"origin.{kind}.{r}")) for kind in ("later", "tmpfs"))
    figures["origin_first_epoch"] = {
        "ratio": first / direct, "at_least": 3, "files_per_s": first, "origin_files_per_s": direct,
        "loads_per_file": total("origin.loaded", "loadedBytes") / total("origin.loaded", "bytes")}
    figures["origin_later_epochs"] = {"ratio": later / tmpfs, "at_least": 0.4, "files_per_s": later, "tmpfs_files_per_s": tmpfs}
    figures["origin_loop_hits"] = {
        "ratio": 1 - in_loop("loadedBytes") / (3 * total("origin.loop.0", "bytes")), "at_least": 0.5,
        "hits": in_loop("hits"), "misses": in_loop("misses")}


def bucket() -> None:
    for row, files, reader, least in (
            ("large_first", "large.30", "regionfs", 1.0), ("large_second", "large.30", "second", 5),
            ("small_first", "small.30", "regionfs", 1.0), ("small_second", "small.30", "second", 5),
            ("large_far", "large.200", "regionfs", 1.5)):
        rate, rclone, s3fs = (median_of(lambda r: number(f"bucket.{files}.{name}.{r}")) for name in (reader, "rclone", "s3fs"))
        figures[f"bucket_{row}"] = {
            "ratio": rate / max(rclone, s3fs), "at_least": least, "MB_per_s": rate,
            "rclone_MB_per_s": rclone, "s3fs_MB_per_s": s3fs}


def shards() -> None:
    for step in ("persist", "load"):
        four, one, peer = (median_of(lambda r: loaded(f"shards.{step}.{name}.{r}")["us"] / 1e6)
                           for name in ("four", "one", "rclone"))
        figures[f"shards_{step}"] = {"ratio": peer / four, "at_least": 0.9, "s": four, "rclone_s": peer}
        figures[f"shards_{step}_scaling"] = {"ratio": four / one, "at_most": 1.1, "s": four, "one_host_s": one}


def scaling() -> None:
    times = {f"{way}_{count}_s": median_of(lambda r: loaded(f"scaling.{way}.{count}.{r}")["s"])
             for way in ("publish", "gloo") if there(f"scaling.{way}.8.1") for count in (1, 8)}
    figures["scaling_broadcast"] = {"ratio": times["publish_8_s"] / times["publish_1_s"], "at_most": 1.5, **times}


def persist() -> None:
    for place in "disk", "bucket":
        for kind in "large", "small":
            own, peer = (median_of(lambda r: loaded(f"persist.{place}.{kind}.{name}.{r}")["s"])
                         for name in ("regionfs", "rclone"))
            figures[f"persist_{place}_{kind}"] = {
                "ratio": peer / own, "at_least": 0.8 if (place, kind) == ("bucket", "large") else 0.9, "s": own, "rclone_s": peer}
    smaller, larger = (loaded(f"persist.memory.{halves}")["KiB"] / 1024 for halves in (1, 4))
    figures["persist_memory"] = {"ratio": larger / smaller, "at_most": 1.3, "MiB": larger, "smaller_MiB": smaller}


def objects() -> None:
    for row, unit in ("time", "us"), ("heap", "bytes"):
        few, many = number(f"objects.{unit}.few"), number(f"objects.{unit}.many")
        figures[f"objects_{row}"] = {"ratio": many / few, "at_most": 1.3, unit: many, f"few_{unit}": few}


def pool():
    def compared(name, target):
        measured = loaded(f"pool.{name}")
        figures[name] = {
            "ratio": of_rates(measured), "at_least": target, "per_s": measured["per_s"],
            "plain_per_s": measured["baseline_per_s"]}

    compared("copies_read_4k", 0.95)
    measured = loaded("pool.copies_write_4k")
    figures["copies_write_4k"] = {
        "ratio": of_times(measured), "at_most": 1.5, "p50_us": measured["p50_us"],
        "plain_p50_us": measured["baseline_p50_us"]}
    compared("copies_read_1m", 0.95)
    compared("copies_write_1m", 0.45)
    compared("stripes_read_1m", 1)
    compared("stripes_write_1m", 1)
    plain = 256 * 2**20 / 1e6 / median_of(lambda r: number(f"pool.new_plain.{r}"))
    for name, stripes in ("stripes_new", "2"), ("stripes_new_64k", "2x64K"):
        rate = 256 * 2**20 / 1e6 / median_of(lambda r: number(f"pool.new_{stripes}.{r}"))
        figures[name] = {"ratio": rate / plain, "at_least": 0.9, "MB_per_s": rate, "plain_MB_per_s": plain}
    compared("stripes_read_link", 1.5)
    compared("stripes_write_link", 1.5)
    for step, with_copies in (("create", 0.4), ("stat", 0.8), ("read", 0.8), ("unlink", 0.4)):
        plain = median_of(lambda r: loaded(f"pool.small_plain.{r}")[step])
        for kind, target in (("copies", with_copies), ("quota", 0.7)):
            rate = median_of(lambda r: loaded(f"pool.small_{kind}.{r}")[step])
            figures[f"{kind}_{step}_small"] = {"ratio": rate / plain, "at_least": target, "per_s": rate, "plain_per_s": plain}
    fabric = median_of(lambda r: loaded(f"pool.fabric.{r}")["megabytesPerSecond"])

    def moved(key):
        return median_of(lambda r: loaded(f"pool.move.{r}")[key] / 1e6)

    figures["move"] = {
        "ratio": moved("move") / fabric, "at_least": 0.5, "MB_per_s": moved("move"), "fabric_MB_per_s": fabric,
        "new_memory_MB_per_s": moved("new_memory")}
    figures["read_during_move"] = {
        "ratio": moved("read_during") / moved("read"), "at_least": 0.67, "MB_per_s": moved("read_during"),
        "alone_MB_per_s": moved("read"), "move_MB_per_s": moved("move_beside_reader")}


def restart():
    planned, crash, mount, small, moved, holder = (
        median_of(lambda r, key=key: loaded(f"restart.{r}")[key])
        for key in ("planned", "crash", "mount", "small", "transfers", "holder"))
    figures["restart_planned"] = {"pause_s": planned, "at_most": 0.5}
    figures["restart_crash"] = {"ratio": crash / mount, "at_most": 1.2, "pause_s": crash, "mount_s": mount}
    figures["restart_small_files"] = {"ratio": small, "at_least": 0.95}
    figures["restart_transfers"] = {"ratio": moved, "at_least": 0.95}
    figures["restart_holder"] = {"holder_MiB": holder / (1 << 20), "at_most": 10}


def sealed():
    def median(readers, key):
        return median_of(lambda r: loaded(f"sealed.{readers}.{r}")[key])

    figures["sealed_8_hosts"] = {
        "ratio": median("all", "seconds") / median("one", "seconds"), "at_most": 1.5, "seconds": median("all", "seconds"),
        "one_host_seconds": median("one", "seconds")}
    figures["sealed_home_sends"] = {"ratio": median("all", "sent"), "at_most": 2, "to_one_host": median("one", "sent")}
    for operation in ("read", "load"):
        for block in ("4k", "1m"):
            measured = loaded(f"sealed.{operation}_{block}")
            figures[f"sealed_{operation}_{block}"] = {
                "ratio": of_rates(measured), "at_least": 0.95, "per_s": measured["per_s"],
                "tmpfs_per_s": measured["baseline_per_s"]}


def lanes() -> None:
    def rate(operation: str, links: int) -> float:
        return median_of(lambda r: loaded(f"lanes.{operation}.{links}.{r}"))

    for operation in ("read", "write"):
        for links, target in ((2, 1.8), (4, 3.2)):
            figures[f"lanes_{operation}_{links}"] = {
                "ratio": rate(operation, links) / rate(operation, 1), "at_least": target, "MB_per_s": rate(operation, links),
                "one_link_MB_per_s": rate(operation, 1)}
    measured = loaded("lanes.4k")
    figures["lanes_read_4k"] = {
        "ratio": of_rates(measured), "at_least": 0.95, "per_s": measured["per_s"], "one_link_per_s": measured["baseline_per_s"]}


def uses(flow: str) -> None:
    def costs(filesystem: str, name: str) -> dict[str, float]:
        def median(unit: str) -> float:
            return median_of(lambda r: loaded(f"uses/{flow}.{filesystem}.{r}")[unit])

        return {f"{name}_s": median("s"), f"{name}_MiB": round(median("MiB"))}

    if not there(f"uses/{flow}.tmpfs.1"):
        return
    measured = [name for name in Path(path("uses/done")).read_text().split() if there(f"uses/{flow}.{name}.1")]
    beside = costs("tmpfs", "tmpfs")
    for peer in (name for name in (*measured, "gloo") if name in (*PEERS, "gloo") and there(f"uses/{flow}.{name}.1")):
        beside |= costs(peer, peer)
    for ours in (name for name in measured if name not in PEERS):
        who, least = ("root", 1.1) if ours == "regionfs" else (ours, 0.8)
        own = costs(ours, "regionfs")
        figures[f"uses_{flow}_{who}"] = {
            "ratio": beside["tmpfs_s"] / own["regionfs_s"], **({"at_least": least} if flow == "weights" else {}), **own, **beside}


def evict(limit):
    def median(key):
        return median_of(lambda r: loaded(f"evict.{limit}.{r}")[key])

    figures[f"evict_full_{limit}"] = {
        "ratio": median("full") / median("empty"), "at_least": 0.8, "files_per_s": median("full"),
        "empty_files_per_s": median("empty"), "share_kept": median("kept")}


def encryption():
    rates = loaded("encryption")
    for operation in ("calls", "read_4k", "read_1m"):
        for kind in ("secret", "encrypted"):
            row = {"ratio": rates[f"{operation}_{kind}"] / rates[f"{operation}_plain"]}
            if kind == "secret":
                row["at_least"] = 0.95
            row |= {"per_s": rates[f"{operation}_{kind}"], "plain_per_s": rates[f"{operation}_plain"]}
            figures[f"{kind}_{operation}"] = row


def mapping():
    for operation in ("read", "write", "load", "store"):
        for block in ("4k", "1m"):
            measured = loaded(f"mapping.{operation}_{block}")
            figures[f"home_{operation}_{block}"] = {
                "ratio": of_rates(measured), "at_least": 0.9, "per_s": measured["per_s"],
                "tmpfs_per_s": measured["baseline_per_s"], "p50_us": measured["p50_us"],
                "tmpfs_p50_us": measured["baseline_p50_us"]}
    fault, scan = loaded("mapping.fault"), loaded("mapping.scan")
    figures["mapped_fault_4k"] = {
        "ratio": of_times(fault), "at_most": 1.5, "p50_us": fault["p50_us"], "read_p50_us": fault["baseline_p50_us"]}
    figures["mapped_scan"] = {
        "ratio": of_rates(scan), "at_least": 0.7, "MB_per_s": scan["per_s"] * 1.048576,
        "read_MB_per_s": scan["baseline_per_s"] * 1.048576}


def arrays() -> None:
    medians = {key: median_of(values.__getitem__) for key, values in loaded("arrays").items()}
    tokens, dense = medians.pop("tokens"), medians.pop("dense")
    figures["arrays_fill"] = {"ratio": tokens / dense, "at_least": 0.5, "MB_per_s": tokens, "dense_MB_per_s": dense}
    error, in_shm = medians.pop("hogwild"), medians.pop("hogwild_shm")
    figures["arrays_hogwild"] = {"ratio": error / in_shm, "error": error, "shm_error": in_shm}
    figures.update({f"arrays_{key}": {"ms": median} for key, median in medians.items()})


def memory(row: str, delay: int) -> None:
    def cost(filesystem: str, key: str) -> Median:
        return median_of(lambda r: json.loads(Path(path(f"memory-{delay}/{row}.{filesystem}.{r}")).read_text().splitlines()[1])[key])

    ran = [name for name in ("regionfs", "moosefs", "against") if there(f"memory-{delay}/{row}.{name}.{rounds}")]
    costs = {f"{name}_{key}": cost(name, key) for key in ("s", "wire_ratio", "daemons_s") for name in ran}
    speed = {"ratio": costs["moosefs_s"] / costs["regionfs_s"], "at_least": 1.5} if "moosefs" in ran else {"ratio": None}
    figures[memory_row(row, delay)] = {**speed, **costs, "tmpfs_s": cost("tmpfs", "s")}
    if row.startswith("mapreduce") and not delay:
        figures[f"memory_{row}_wire"] = {"ratio": costs["regionfs_wire_ratio"], "at_most": 2.2}


def transport():
    with open(path("transport.done")) as file:
        ways = file.read().split()
    with open(path("transport.auto")) as file:
        chosen = file.read().strip()
    for operation in ("read", "write", "mixed"):
        for jobs in (1, 4):
            measured = {way: loaded(f"transport.{operation}.{jobs}.{way}") for way in ways}
            figures[f"requests_{operation}_{jobs}"] = {
                "ratio": of_rates(measured[chosen]), **({"at_least": 1.5} if jobs > 1 else {}), "auto": chosen,
                **{f"{way}_ratio": of_rates(one) for way, one in measured.items()},
                **{f"{way}_per_s": one["per_s"] for way, one in measured.items()},
                "libfuse2_per_s": measured[chosen]["baseline_per_s"]}
        of_default = loaded(f"transport.{operation}.4.default")
        figures[f"default_{operation}_4"] = {
            "ratio": of_rates(of_default), "at_least": 1.5, "per_s": of_default["per_s"],
            "libfuse2_per_s": of_default["baseline_per_s"]}
    # As the node chooses: one and several callers count alike.
    score = {way: statistics.geometric_mean(
        [of_rates(loaded(f"transport.{operation}.{jobs}.{way}")) for operation in ("read", "write") for jobs in (1, 4)])
        for way in ways}
    figures["requests_auto"] = {
        "ratio": score[chosen] / max(score.values()), "at_least": 0.9, "auto": chosen, "best": max(score, key=score.get)}


def stat(name):
    def pair(r):
        with open(path(f"{name}.{r}")) as file:
            return [float(word) for word in file.read().split()]

    ours, theirs = (median_of(lambda r, side=side: pair(r)[side]) for side in (0, 1))
    return {"ratio": ours / theirs, "at_most": 1.3, "p50_us": ours, "libfuse3_p50_us": theirs}


def fail_over():
    measured = loaded("failover")
    killed = measured["killed"]
    figures["fail_over"] = {
        "median_s": statistics.median(killed), "at_most": 1.5 * election + 0.5, "longest_s": max(killed),
        "shortest_s": min(killed), "rounds": len(killed), "leader_paused_s": measured["paused"],
        "leader_cut_s": measured["cut"]}


def capacity():
    with open(path("capacity")) as file:
        measured = {name: float(value) for name, value in (line.strip().split("=") for line in file)}
    figures["heap"] = {
        "bytes_per_inode": measured["bytes_per_inode"], "inodes": int(measured["inodes"]),
        "heap_MiB": measured["heap_mib"]}
    figures["snapshot"] = {
        "pause_ms": measured["snapshot_pause_ms"], "at_most": 50,
        "longest_change_beside_ms": measured["beside_longest_command_ms"], "seconds": measured["snapshot_ms"] / 1e3,
        "MiB": measured["snapshot_mib"], "restore_s": measured["restore_ms"] / 1e3}


def rdma(device):
    def ratio_and_medians(name, key):
        """Of the data path by the program in C, measured right after each other; and the medians of all."""
        measured = {program: [answer[key] for answer in answers] for program, answers in loaded(name).items()}
        medians = {program: statistics.median(values) for program, values in measured.items()}
        return medians["java"] / medians["c"], medians

    for operation in ("read", "write"):
        ratio, p50 = ratio_and_medians(f"rdma/{device}/{operation}_4k", "p50Micros")
        figures[f"{device}_{operation}_4k"] = {
            "ratio": ratio, "at_most": 1.5, "p50_us": p50["java"], "c_p50_us": p50["c"], "soft_p50_us": p50["soft"],
            **({"c_as_sent_p50_us": p50["c_as_sent"]} if "c_as_sent" in p50 else {})}
        ratio, rate = ratio_and_medians(f"rdma/{device}/{operation}_1m_1", "megabytesPerSecond")
        of_four, rate_of_four = ratio_and_medians(f"rdma/{device}/{operation}_1m_4", "megabytesPerSecond")
        figures[f"{device}_{operation}_1m"] = {
            "ratio": ratio, "at_least": 0.8, "MB_per_s": rate["java"], "c_MB_per_s": rate["c"],
            "ratio_of_4_at_a_time": of_four, "MB_per_s_of_4": rate_of_four["java"], "c_MB_per_s_of_4": rate_of_four["c"]}
    if os.path.exists(path(f"rdma/{device}/mount.done")):
        for suffix, kind in (("", "verbs"), ("_soft", "soft")):
            mounted = f"rdma/{device}/mount_{kind}"
            figures[f"{device}_mount{suffix}"] = {
                "read_4k_p50_us": fio_p50(f"{mounted}.4k"), "write_4k_p50_us": fio_p50(f"{mounted}.4k", "write"),
                "read_1m_MB_per_s": fio(f"{mounted}.read", "read"), "write_1m_MB_per_s": fio(f"{mounted}.write", "write")}


def key_values():
    def redis(clients, r):
        with open(path(f"redis.{clients}.{r}")) as file:
            return float(file.read().splitlines()[-1].split(",")[1].strip('"')) / clients

    for clients in (1, 16):
        def store(r):
            with open(path(f"store.{clients}.{r}")) as file:
                return float(file.read().split()[0])

        ours, theirs = median_of(store), median_of(lambda r: redis(clients, r))
        figures[f"key_value_gets_{clients}"] = {
            "ratio": ours / theirs, "at_least": 2, "per_s_and_client": ours, "redis_per_s_and_client": theirs}


def line(text, cells, met=""):
    print(f"{text:54s}" + "".join(f"{cell:>12s}" for cell in cells) + met)


def table_row(text, values, of_limit, ratio, target):
    cells = ("" if cell is None else f"{cell:,.0f}" if cell >= 100 else f"{cell:.3g}"
             for cell in (*values, of_limit, ratio, target))
    line(text, cells, "" if target is None or ratio is None else "  met" if ratio >= target else "  MISSED")


def speed_ratio(ours, others, faster):
    """More than 1 if RegionFS is faster than each of the others; None without others."""
    if not others:
        return None
    return ours / max(others) if faster is max else min(others) / ours


def workloads(shared):
    ratios = []
    for key, text in WORKLOADS.items():
        values = {each: median_of(lambda r: loaded(f"programs/{each}.workloads.{r}")[key]) for each in (*shared, "tmpfs")}
        of_tmpfs = speed_ratio(values["regionfs"], [values["tmpfs"]], min)
        ratio = speed_ratio(values["regionfs"], [values[each] for each in shared[1:]], min)
        target = {} if key in WITHOUT_TARGET or of_tmpfs >= 1 / 1.3 else {"at_least": 1.2}
        figures[f"programs_{key}"] = {"ratio": ratio, **target, "of_tmpfs": of_tmpfs, **values}
        table_row(f"{text.replace('`', '')}, s", values.values(), of_tmpfs, ratio, target.get("at_least"))
        if ratio and key not in WITHOUT_TARGET:
            ratios.append(ratio)
    if ratios:
        mean = statistics.geometric_mean(ratios)
        figures["programs_mean"] = {"ratio": mean, "at_least": 2}
        table_row("   geometric mean of 16 rows from g++ on", [None] * (len(shared) + 1), None, mean, 2)


def programs():
    """Prints one row for each program, one column for each filesystem, and the ratios to tmpfs and to the best peer."""
    with open(path("programs/done")) as file:
        shared = file.read().split()
    columns = [*shared, "tmpfs"]
    line("", (*columns, "of tmpfs", "ratio", "at least"))
    for key, text, target in (
            ("sed", "sed -n '$p', 100 MB, s", 1.3), ("gawk", "gawk, 100 MB, first, s", 1.5),
            ("gawk_again", "   again; ratio to tmpfs", "tmpfs"), ("mapping", "mapping of 256 MB, first, s", 2.5),
            ("mapping_again", "   again; ratio to tmpfs", "tmpfs"), ("sqlite", "SQLite, 20,000 lookups, s", 2),
            ("list", "ls -lR, 1,400 files, s", 1.5), ("grep", "grep -r, first, s", 2.5),
            ("grep_again", "   again, 3 s later", 2), ("numpy", "import numpy, first, s", 1.3), ("numpy_again", "   again", 1.2),
            ("shared_creates", "two hosts create 4 KiB files in one directory, per s", 1.5)):
        values = {each: median_of(lambda r: loaded(f"programs/{each}.programs.{r}")[key]) for each in columns}
        faster = max if key == "shared_creates" else min
        of_tmpfs = speed_ratio(values["regionfs"], [values["tmpfs"]], faster)
        ratio = speed_ratio(values["regionfs"], [values[each] for each in shared[1:]], faster)
        if target == "tmpfs":
            ratio, target = of_tmpfs, 0.9
        figures[f"programs_{key}"] = {"ratio": ratio, "at_least": target, "of_tmpfs": of_tmpfs, **values}
        table_row(text, values.values(), of_tmpfs, ratio, target)
    workloads(shared)
    for key, text in (("home", "at the home"), ("far", "on another host")):
        beside, alone = (
            median_of(lambda r: loaded(f"programs/regionfs.follow.{r}")[f"{key}_{figure}"]) for figure in ("beside", "alone"))
        ratio = beside / alone
        figures[f"programs_tail_{key}"] = {"ratio": ratio, "at_least": 0.9, "per_s": beside, "alone_per_s": alone}
        table_row(f"appends {text} beside tail -f, per s", [beside] + [None] * len(shared), None, ratio, 0.9)


def variants() -> None:
    """Prints the speed of each further cluster of 'programs' as a share of root's, and adds its figures to the rows."""
    names, others = Path(path("programs/variants")).read_text().split(), Path(path("programs/done")).read_text().split()[1:]
    if not names:
        return
    print()
    line("speed as a share of root's", ["regionfs", *names])
    shares, leads = [], []
    for kind in "programs", "workloads":
        for key in loaded(f"programs/regionfs.{kind}.1"):
            row, faster = figures[f"programs_{key}"], max if key == "shared_creates" else min
            row |= {name: median_of(lambda r: loaded(f"programs/{name}.{kind}.{r}")[key]) for name in names}
            ours = [row[name] for name in ("regionfs", *names)]
            shares.append([speed_ratio(value, [row["regionfs"]], faster) for value in ours])
            leads.append([speed_ratio(value, [row[peer] for peer in others], faster) for value in ours])
            table_row(key, shares[-1], None, None, None)
    table_row(f"   geometric mean of all {len(shares)} rows", map(statistics.geometric_mean, zip(*shares)), None, None, None)
    table_row("   worst row", map(min, zip(*shares)), None, None, None)
    if others:
        table_row("   over the fastest peer, geometric mean", map(statistics.geometric_mean, zip(*leads)), None, None, None)


def peers():
    """Prints one row for each measurement, one column for each filesystem, and the ratio to the best peer."""
    with open(path("peers/done")) as file:
        shared = file.read().split()
    limited = [*shared, "libfuse3", "tmpfs"]

    def row(name, text, files, read, filesystems, target=None, faster=max):
        """The ratio is more than 1 if RegionFS is faster than each peer."""
        values = {each: median_of(lambda r: read(f"peers/{each}.{files}.{r}")) for each in filesystems}
        ours = values["regionfs"]
        ratio = speed_ratio(ours, [values[each] for each in shared[1:]], faster)
        limit = values.get("libfuse3")
        of_limit = limit and (ours / limit if faster is max else limit / ours)
        figures[name] = {
            "ratio": ratio, **({"at_least": target} if target else {}), **({"of_libfuse3": of_limit} if limit else {}),
            **values}
        table_row(text, [values.get(each) for each in limited], of_limit, ratio, target)

    def of_job(operation, key):
        return lambda file: loaded(file)["jobs"][0][operation][key]

    line("", (*limited, "of libfuse3", "ratio", "at least"))
    for operation, text, target in (
            ("create", "create, write 4 KiB, close", 4), ("read", "open, read 4 KiB, close", 5), ("unlink", "unlink", 3),
            ("stat", "first stat of each file", 5)):
        for processes in (1, 4):
            row(f"small_{operation}_{processes}", f"{text}, {processes} at once, per s", str(processes),
                lambda file: loaded(file)[operation], limited, target)
    for step, text, target in (
            ("untar", "untar 1500 files, s", 4), ("list", "ls -lR, s", None), ("grep", "grep -r, s", None),
            ("remove", "rm -r, s", 3)):
        row(f"tree_{step}", text, step, number, limited, target, min)
    for kind, operation in (("read", "read"), ("write", "write"), ("synced", "write")):
        for jobs, target in ((1, 2.5), (4, 3)):
            row(f"far_{kind}_4k_{jobs}", f"random {kind} 4 KiB of another host, {jobs} at once, per s",
                f"{kind}.{jobs}", of_job(operation, "iops"), shared, None if kind == "write" else target)
    for operation in ("write", "read"):
        row(f"far_{operation}_1m", f"sequential {operation} 1 MiB of another host, MB/s", f"{operation}.sequential",
            lambda file: of_job(operation, "bw_bytes")(file) / 1e6, shared, 2.5)


def up():
    mount, one, eight, down = (median_of(lambda r, name=name: number(f"up.{name}.{r}")) for name in ("mount", "1", "8", "down"))
    figures["up_8_hosts"] = {"ratio": eight / mount, "at_most": 3, "up_s": eight, "mount_s": mount, "down_s": down}
    figures["up_1_host"] = {"ratio": one / mount, "up_s": one, "mount_s": mount}


def hosts(count):
    """Rows for a cluster of so many hosts; all figures of a node are medians over the nodes."""
    measured = loaded(f"hosts.{count}")
    with open(path(f"hosts.{count}.service")) as file:
        calls_before, ticks_before, calls, ticks = map(float, file)
    figures[f"hosts_{count}"] = {
        "node_MiB": measured["memory"] / (1 << 20), "connected_MiB": measured["memory_connected"] / (1 << 20),
        "threads": measured["threads_connected"], "descriptors": measured["descriptors_connected"],
        "idle_percent": 100 * measured["idle"], "connected_idle_percent": 100 * measured["idle_connected"],
        "peers": measured["peers"], "connections": measured["connections"],
        "registrations": measured["registrations"], "registrations_connected": measured["registrations_connected"],
        "registered_MiB": measured["registered"] / (1 << 20),
        "registered_connected_MiB": measured["registered_connected"] / (1 << 20),
        "idle_calls_per_s": (calls - calls_before) / 10, "service_idle_percent": (ticks - ticks_before) / 10,
        "start_s": measured["start_s"], "restart_s": number(f"hosts.{count}.restart"),
        "read_others_s": measured["read_others_s"],
        "change_ms": 1e3 * measured["change_s"], "shared_creates_per_s": measured["creates_per_s"]}


if there("peers/done"):
    peers()
if there("programs/done"):
    programs()
    variants()
figures.update(jobs_report.report(Path(path("jobs"))))
in_table = set(figures)
figures.update(training_report.report(Path(path("training"))))
if there("changes"):
    changes = loaded("changes")
    figures["changes"] = {
        "ratio": changes["ratio"], "at_least": 0.6, "per_s": changes["service_per_s"],
        "engine_per_s": changes["engine_per_s"], "entry_bytes": changes["entry_bytes"],
        "fsync_p50_ms": number("fsync") * 1e3}
if there("delegated"):
    delegated = loaded("delegated")
    figures["changes_delegated"] = {"per_s": delegated["per_s"], "at_least": 20000, "hosts": delegated["hosts"]}
if there("stat_node.%d" % rounds):
    figures["stat_in_kernel"], figures["stat_in_node"] = stat("stat_kernel"), stat("stat_node")
if there("failover"):
    fail_over()
if there("creates_remote"):
    figures["creates_replicated"] = {
        "per_s_of_8_on_2_hosts": number("creates_parallel"), "per_s_of_1": number("creates_remote")}
if there("start_again"):
    figures["creates_embedded"] = {
        "per_s_of_8": number("creates_embedded_8"), "per_s_of_1": number("creates_embedded")}
    figures["start_embedded"] = {
        "seconds": median_of(lambda r: number(f"start_fresh.{r}")), "at_most": 2,
        "with_files_s": number("start_again"), "files": int(number("start_inodes"))}
if there("encryption"):
    encryption()
if there("library"):
    library()
for count in sorted(int(name.split(".")[1]) for name in os.listdir(out) if name.startswith("hosts.") and name[6:].isdigit()):
    hosts(count)
if there("up.done"):
    up()
if there("large"):
    figures.update(loaded("large"))
if there("sizes"):
    for name, measured in loaded("sizes").items():
        figures[f"sizes_{name}"] = {"ratio": measured.pop("ratio"), "at_least": 0.8, **measured}
if os.path.exists(path("pool.done")):
    pool()
if os.path.exists(path("restart.done")):
    restart()
if os.path.exists(path("sealed.done")):
    sealed()
if os.path.exists(path("lanes.done")):
    lanes()
if there("uses/done"):
    for use in USES:
        uses(use)
if os.path.exists(path("evict.done")):
    evict("pool")
    evict("quota")
if os.path.exists(path("origin.done")):
    origin()
if os.path.exists(path("bucket.done")):
    bucket()
if os.path.exists(path("shards.done")):
    shards()
if os.path.exists(path("scaling.done")):
    scaling()
if os.path.exists(path("persist.done")):
    persist()
if os.path.exists(path("objects.done")):
    objects()
if there("arrays"):
    arrays()
for microseconds in DELAYS:
    for name in MEMORY:
        if os.path.exists(path(f"memory-{microseconds}/{name}.done")):
            memory(name, microseconds)
figures.update(sync_report.report(Path(out), median_of))
figures.update(kv_report.report(Path(out), median_of))
figures.update(transfer_report.report(Path(out), median_of))
if there("mapping.scan"):
    mapping()
if there("transport.done"):
    transport()
if there("capacity"):
    capacity()
if there("random_remote.%d" % rounds):
    transfers()
if there("key-values"):
    key_values()
for device in sorted(os.listdir(path("rdma"))) if os.path.isdir(path("rdma")) else []:
    if os.path.exists(path(f"rdma/{device}/done")):
        rdma(device)
for name, key, limit in (("node", "idle_node", 200), ("embedded", "idle_embedded", None), ("replica", "idle_replica", None)):
    if there(f"rss_{name}"):
        figures[key] = {"MiB": number(f"rss_{name}") / 1024, **({"at_most": limit} if limit else {})}

for name, row in figures.items():
    if name in in_table:
        continue
    first = next(iter(row.values()))
    met = ""
    if "at_least" in row:
        met = "met" if first >= row["at_least"] else "MISSED"
    if "at_most" in row:
        met = "met" if first <= row["at_most"] else "MISSED"
    texts = (f"{k} {v:.2f}" if isinstance(v, float) else f"{k} {v}" for k, v in row.items())
    print(f"{name:23s} {met:7s}" + "  ".join(texts))
if target:
    figures = {name: with_spreads(row) for name, row in figures.items()}
    with open(path("run")) as file:
        figures["run"] = dict(line.rstrip("\n").split("=", 1) for line in file)
    with open(target, "w") as file:
        json.dump(figures, file, indent=2)
