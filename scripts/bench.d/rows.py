"""The rows of scripts/bench, and what the reports and the manual call them.

Name a new row PART_..., and put the unit into the names of its values, as in tmpfs_MB_per_s.
"""

from typing import Any

# The values of each row, by its name.
Figures = dict[str, dict[str, Any]]

PEERS = {"glusterfs": "GlusterFS", "moosefs": "MooseFS", "sshfs": "sshfs"}

PROGRAMS = {
    "sed": "`sed` on 100 MB",
    "gawk": "`gawk` on 100 MB",
    "gawk_again": "`gawk`, second run",
    "mapping": "scan a remote mapping of 256 MB",
    "mapping_again": "scan that mapping, second run",
    "sqlite": "SQLite, 20,000 lookups",
    "list": "`ls -lR` of 1,400 remote files",
    "grep": "`grep -r` of 1,400 remote files",
    "grep_again": "`grep -r`, second run",
    "numpy": "`import numpy`",
    "numpy_again": "`import numpy`, second run",
    "shared_creates": "2 hosts create files in one directory"}

WORKLOADS = {
    "compile": "`g++ -fsyntax-only` with remote headers",
    "compile_again": "`g++`, second run",
    "status": "`git status` of 1,400 remote files",
    "status_again": "`git status`, second run",
    "clone": "`git clone` into the mount",
    "commit": "`git add` and `commit` of 1,400 local files",
    "samples": "3,000 remote files of 64 KiB in random order",
    "samples_again": "the same files, 3 s later",
    "pack": "`tar -c` of a remote tree",
    "remove": "`rm -r` of a remote tree",
    "unpack": "`tar -x` into another host's directories",
    "sort": "`sort` of 30 MB, with temporary files",
    "append": "append 20,000 lines to a remote log",
    "append_sync": "append 5,000 lines with `O_SYNC`",
    "flock": "open, `flock` and close a remote file 2,000 times",
    "transactions": "SQLite, 300 commits to a local database",
    "watched": "write and rename 1,000 files beside another host's `ls`",
    "turns": "2 hosts take 1,000 turns on one file under `flock`",
    "rewrite": "rewrite and `chmod` a remote file 1,000 times in a shared directory"}

MEMORY = {
    "scan": "sum an array of 640 MiB",
    "update": "add to each of its words",
    "random": "2,000 updates of random words",
    "random_advised": "5,000 such updates with `MADV_RANDOM`",
    "handover": "hand over 30 buffers of 64 KiB in a mapping of 96 MiB",
    "handover_copied": "the same with `pwrite` and `pread`",
    "mapreduce": "map-reduce on 3 hosts, which map the tables again for each step",
    "mapreduce_one_file": "the same, with the input in the file of the tables",
    "mapreduce_locked": "the same, with a lock instead of a new mapping"}

# The microseconds that 'latency' and 'memory' add to a round trip.
DELAYS = (0, 100, 500)


def memory_row(program: str, delay: int) -> str:
    return f"memory_{program}_{delay}us" if delay else f"memory_{program}"


SYNC = {
    "add": "add to a counter",
    "barrier": "a barrier of three hosts",
    "queue_small": "a queue's item of 64 bytes",
    "queue_batch": "the same in batches of 64, with Redis pipelined",
    "queue_large": "a queue's item of 64 KiB",
    "handover": "hand over 64 KiB in a mapping",
    "waiters": "two programs wait for one second"}

LATENCY = {
    "read_4k": "`read` of 4 KiB",
    "read_1m": "`read` of 1 MiB",
    "scan": "scan a mapping",
    "write_128k": "`write` of 128 KiB",
    "write_1m": "`write` of 1 MiB"}

UNTUNED = ("cp", "tar", "sha256sum", "numpy", "safetensors", "streams")
UNTUNED_KINDS = ("large", "small")

JOB_CLUSTERS = {
    "two": "2 hosts", "disk": "2 hosts, 3 metadata replicas on a disk", "eight": "8 hosts",
    "two_c2": "2 hosts, C2", "eight_c2": "8 hosts, C2"}

# Peers may answer a plain append before they have sent it, so the one with O_SYNC counts in its place.
WITHOUT_TARGET = {"append", "turns", "rewrite"}

JOBS = {
    "directory": "small files in one directory",
    "queue": "work queue by `rename`",
    "rendezvous": "rendezvous file under a lock",
    "counter": "counter under a lock",
    "races": "races for the same names",
    "publish": "publish files by `rename`",
    "steps": "a directory for each step",
    "records": "records in one file",
    "log": "appends to one log",
    "checkpoint": "checkpoint of 64 MiB"}

# A case is named by its inputs, and by the Mbit/s of the server's link.
TRAINING_LINKS = {"50": "50 Mbit/s", "200": "200 Mbit/s", "unlimited": "unlimited"}
TRAINING_CASES = [f"{inputs}_{link}" for inputs in ("small", "large") for link in TRAINING_LINKS]
TRAINING_WAYS = {"direct": "directly on the server", "staged": "staged by hand", "regionfs": "under RegionFS"}
TRAINING_DISK_WAYS = [*TRAINING_WAYS, "staged_requeued", "regionfs_requeued"]

USES = (
    "checkpoint_write", "checkpoint_read", "weights", "weights_again", "sealed_epoch", "sealed_epoch_again", "cache_epoch",
    "cache_epoch_again")
