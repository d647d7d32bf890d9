"""The manual's tables and the README's lines of 'scripts/bench uses', 'scaling', 'persist' and 'kv-cache'."""

import math

from page_text import Headline, number, table
from rows import Figures

GIB = 1 << 30
SAMPLES = math.ceil(GIB / 2 / 110_000)
# Of a GiB on a link of 1 Gbit/s, without headers.
LINK_SECONDS = GIB * 8 / 1e9

CHECKPOINTS = {"checkpoint_write": "write a checkpoint and `fsync` it", "checkpoint_read": "read it on the same host"}
EPOCHS = {
    "sealed_epoch": "first epoch over another host's sealed files",
    "sealed_epoch_again": "second epoch over them",
    "cache_epoch": "first epoch over a cache that another host has loaded",
    "cache_epoch_again": "second epoch over it"}
WAYS = ["RegionFS", "RegionFS as root", "MooseFS", "`/dev/shm`"]

KV_PATTERNS = {"lmcache": "LMCache", "llmd": "llm-d"}
KV_STEPS = {"store": "store blocks in a full cache", "load": "load another host's blocks", "probe": "check whether blocks exist"}


def rates(figures: Figures, flow: str, amount: float) -> list[str]:
    """In the order of WAYS. MooseFS has no cache of another directory."""
    user, root = figures[f"uses_{flow}_user_6.8"], figures[f"uses_{flow}_root"]
    peer = "" if flow.startswith("cache") else number(amount / user["moosefs_s"])
    return [number(amount / user["regionfs_s"]), number(amount / root["regionfs_s"]), peer, number(amount / user["tmpfs_s"])]


def weights(figures: Figures) -> list[str]:
    fast, slow = figures["uses_weights_user_6.8"], figures["scaling_broadcast"]
    note = (
        "A trainer [publishes](python.md#publishing-weights) 1 GiB of weights. The figures are the seconds until all receivers "
        "have mapped all pages. The baseline is `torch.distributed.broadcast` with gloo. RegionFS's receivers pass the file "
        "on to each other. With eight receivers, nine hosts share the machine's CPUs.")
    return ["## Sending model weights", note, table(["Receivers", "Links", "RegionFS", "gloo", "Limit"], [
        ["1", "unlimited", number(fast["regionfs_s"]), number(fast["gloo_s"]),
         f"{number(fast['tmpfs_s'])}, a TCP copy into `/dev/shm`"],
        *([str(count), "1 Gbit/s", number(slow[f"publish_{count}_s"]), number(slow[f"gloo_{count}_s"]),
           f"{number(LINK_SECONDS)}, the link"] for count in (1, 8))])]


def checkpoints(figures: Figures) -> list[str]:
    sizes = {"large": "8 files with 512 MiB in all", "small": "512 files of 100 KiB"}
    note = (
        "[`regionfs persist`](checkpoints.md) then copies checkpoints out of RegionFS. The figures are seconds, and include the "
        "start of the program. The baseline is `rclone copy` of the same files. Both run as root, and the bucket is a MinIO "
        "server on the same machine.")
    return [
        "## Checkpoints", "One program writes a file of 1 GiB into its own host's memory. The figures are GB/s.",
        table(["Step", *WAYS], [[label, *rates(figures, flow, GIB / 1e9)] for flow, label in CHECKPOINTS.items()]),
        note, table(["Files", "Target", "`regionfs persist`", "rclone"], [
            [files, place, *(number(figures[f"persist_{place}_{kind}"][key]) for key in ("s", "rclone_s"))]
            for kind, files in sizes.items() for place in ("disk", "bucket")])]


def datasets(figures: Figures) -> list[str]:
    note = (
        f"One Python program reads {SAMPLES:,} files of 110 KB in random order, and does nothing else. The figures are files/s. "
        "A finished copy in `/dev/shm` is much faster, so use a cache when the dataset is too large to copy to every host.")
    return ["## Reading a dataset", note, table(["Step", *WAYS], [
        [label, *rates(figures, flow, SAMPLES)] for flow, label in EPOCHS.items()])]


def kv_cache(figures: Figures) -> list[str]:
    def rate(row: str, way: str) -> str:
        if row.endswith("probe"):
            return f"{number(figures[row][f'{way}_per_s'])} files/s"
        return f"{number(figures[row][f'{way}_MB_per_s'] / 1000)} GB/s"

    note = (
        "Our own program imitates the file calls of LMCache and llm-d on three hosts with 100 µs of latency, as in "
        "[the recipe](inference.md). Neither of them was run. LMCache's blocks have 32 MiB, and llm-d's have 2 MiB. "
        "Half of the checks find no block. The figures are for all hosts together. "
        "Only RegionFS evicts blocks meanwhile: the other two have room for all.")
    return ["## A shared KV cache", note, table(["Pattern", "Step", "RegionFS", "MooseFS", "`/dev/shm`"], [
        [name, label, *(rate(f"kv_{pattern}_{step}", way) for way in ("regionfs", "moosefs", "tmpfs"))]
        for pattern, name in KV_PATTERNS.items() for step, label in KV_STEPS.items()])]


def broadcast_line(figures: Figures) -> Headline:
    ours, gloo = (number(figures["scaling_broadcast"][f"{way}_8_s"]) for way in ("publish", "gloo"))
    return Headline(
        "Send 1 GiB of weights to 8 hosts, over links of 1 Gbit/s", f"{ours} s", f"gloo's broadcast: {gloo} s",
        f"the link: {number(LINK_SECONDS)} s")


def one_receiver_line(figures: Figures) -> Headline:
    ours, gloo = (number(figures["uses_weights_user_6.8"][f"{way}_s"]) for way in ("regionfs", "gloo"))
    return Headline("Send 1 GiB of weights to one host, over an unlimited link", f"{ours} s", f"gloo's broadcast: {gloo} s")


def rate_line(workload: str, cells: list[str], unit: str) -> Headline:
    ours, _, peer, limit = cells
    return Headline(workload, f"{ours} {unit}", f"MooseFS: {peer} {unit}", f"`/dev/shm`: {limit} {unit}")


def checkpoint_line(figures: Figures) -> Headline:
    return rate_line("Write a checkpoint of 1 GiB", rates(figures, "checkpoint_write", GIB / 1e9), "GB/s")


def dataset_line(figures: Figures) -> Headline:
    epochs = zip(rates(figures, "sealed_epoch", SAMPLES), rates(figures, "sealed_epoch_again", SAMPLES))
    workload = "One program reads another host's files of 110 KB: first and second epoch"
    return rate_line(workload, [" and ".join(cells) for cells in epochs], "files/s")


def persist_line(figures: Figures) -> Headline:
    ours, rclone = (number(figures["persist_bucket_large"][key]) for key in ("s", "rclone_s"))
    return Headline("Copy a checkpoint of 512 MiB to a bucket, as root", f"{ours} s", f"rclone: {rclone} s")
