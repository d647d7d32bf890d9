"""The rows of 'scripts/bench kv-cache', for report.py."""

from pathlib import Path

from rows import Figures
from transfer_report import MedianOf, compared


def report(out: Path, median_of: MedianOf) -> Figures:
    results = out / "kv-cache"
    if not (results / "done").exists():
        return {}
    filesystems = (results / "done").read_text().split()
    figures = {f"kv_{pattern}_{step}": row
               for pattern in ("lmcache", "llmd") for step, row in compared(results / pattern, filesystems, median_of).items()}
    return figures | {"kv_hits": {"hit_ratio": float((results / "hits.regionfs").read_text())}}
