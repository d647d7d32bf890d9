#!/usr/bin/env python3
"""Writes the figures of 'scripts/bench --json FILE' into docs/performance.md and README.md, and draws docs/peers.svg.

All files must be of one commit and one machine. They replace all earlier figures; of two rows with one name, the later counts.
"""

import argparse
import json
import re
import sys
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import chart
from rows import HEADLINES, LIMITS, PEERS, SECTIONS, TARGET_IS_TMPFS, Section

BEGIN, END = "<!-- figures: written by scripts/bench.d/publish.py -->\n", "<!-- end of figures -->\n"
# The names of a row's values contain their unit, as in iperf3_MB_per_s. The first that fits counts.
UNITS = {
    "MB_per_s": " MB/s", "per_s": "/s", "p50_us": " µs", "us": " µs", "ms": " ms", "s": " s", "seconds": " s", "MiB": " MiB",
    "percent": " %", "ratio": "×"}
BOUNDS = {"at_least": "≥", "at_most": "≤"}
SLOWEST_IN_README = 2


class Refusal(Exception):
    """Says why nothing was written."""


def number(value: float) -> str:
    if abs(value) >= 100 or float(value).is_integer():
        return f"{value:,.0f}"
    return f"{value:.3g}" if abs(value) >= 1 else f"{value:.2g}"


def unit_of(key: str) -> tuple[str, str]:
    """The other words of a value's name, and its unit."""
    for name, unit in UNITS.items():
        if f"_{name}_" in f"_{key}_":
            return f"_{key}_".replace(f"_{name}_", "_", 1).replace("_", " ").strip(), unit
    return key.replace("_", " "), ""


@dataclass(frozen=True)
class Row:
    """The first of its values is the result, as in report.py."""

    name: str
    label: str
    values: dict[str, Any]

    @property
    def first(self) -> tuple[str, float | None]:
        return next(iter(self.values.items()))

    @property
    def missed(self) -> bool:
        result = self.first[1]
        return result is not None and not self.values.get("at_least", result) <= result <= self.values.get("at_most", result)

    def result(self) -> str:
        key, value = self.first
        return "" if value is None else number(value) + unit_of(key)[1]

    def target(self) -> str:
        unit = unit_of(self.first[0])[1] + (" tmpfs" if self.name in TARGET_IS_TMPFS else "")
        bounds = ", ".join(f"{sign} {number(self.values[key])}{unit}" for key, sign in BOUNDS.items() if key in self.values)
        return f"**{bounds}, missed**" if self.missed else bounds

    def measured(self) -> str:
        """The values beside the result, except further ratios."""
        texts = []
        for key, value in list(self.values.items())[1:]:
            words, unit = unit_of(key)
            if key not in BOUNDS and unit != "×" and value is not None:
                texts.append(f"{words} {number(value) if isinstance(value, (int, float)) else value}{unit}".strip())
        return "; ".join(texts)

    def best_peer(self) -> tuple[str, float] | None:
        """The fastest peer, and how many times as fast as it RegionFS is."""
        ours = self.values.get("regionfs")
        ratios: dict[str, float] = {
            peer: self.values[peer] / ours if self.label.endswith(", s") else ours / self.values[peer]
            for peer in PEERS if ours and self.values.get(peer)}
        return min(ratios.items(), key=lambda item: item[1]) if ratios else None


@dataclass(frozen=True)
class Run:
    commit: str
    machine: str
    dates: list[str]
    rows: dict[str, dict[str, Any]]
    # For each row, the options of scripts/bench that change figures.
    options: dict[str, str]

    def origin(self) -> str:
        return f"Measured on {' and '.join(self.dates)} at commit {self.commit}, on {self.machine}."


def load(files: Sequence[Path]) -> Run:
    runs: list[dict[str, str]] = []
    rows: dict[str, dict[str, Any]] = {}
    options: dict[str, str] = {}
    for file in files:
        figures = json.loads(file.read_text())
        if "run" not in figures:
            raise Refusal(f"{file} does not say where it was measured: write it with scripts/bench --json")
        run = figures.pop("run")
        if runs and (run["commit"], run["machine"]) != (runs[0]["commit"], runs[0]["machine"]):
            raise Refusal(f"{file} is of another commit or machine than {files[0]}: measure it again, or leave it out")
        runs.append(run)
        rows |= figures
        given = re.findall(r"--(?:rounds|peers|failovers|size|hosts|inodes) \S+", run["arguments"])
        options |= dict.fromkeys(figures, " ".join(given))
    if not rows:
        raise Refusal("the files have no figures: see what scripts/bench has printed")
    return Run(runs[0]["commit"], runs[0]["machine"], sorted({run["date"] for run in runs}), rows, options)


def arrange(run: Run) -> list[tuple[Section, list[Row]]]:
    """The sections that have rows."""
    sections = {section.part: section for section in SECTIONS}
    rows = {
        section.part: [Row(name, label, run.rows[name]) for name, label in section.labels.items() if name in run.rows]
        for section in SECTIONS}
    known = {name for section in SECTIONS for name in section.labels}
    for name, values in run.rows.items():
        if name not in known:
            part = name.split("_")[0]
            sections.setdefault(part, Section(part, part))
            rows.setdefault(part, []).append(Row(name, f"`{name}`", values))
    return [(section, rows[part]) for part, section in sections.items() if rows[part]]


def table(head: Sequence[str], lines: Iterable[Sequence[str]]) -> str:
    return "\n".join(f"| {' | '.join(cells)} |" for cells in (head, ["---"] * len(head), *lines))


def peers_table(rows: Sequence[Row]) -> str:
    columns = {
        key: name for key, name in {"regionfs": "RegionFS", **PEERS, **LIMITS}.items() if any(key in row.values for row in rows)}

    def line(row: Row) -> list[str]:
        best = row.best_peer()
        return [
            row.label, *(number(row.values[key]) if key in row.values else "" for key in columns),
            f"{number(best[1])}×" if best else "", row.target()]

    return table(["", *columns.values(), "Speed to the fastest peer", "Target"], map(line, rows))


def section_text(run: Run, section: Section, rows: Sequence[Row]) -> str:
    command = f"scripts/bench {section.part} {run.options[rows[0].name]}".strip()
    paragraphs = [f"## {section.title}", f"`{command}`. {section.note}".strip()]
    if compared := [row for row in rows if "regionfs" in row.values]:
        paragraphs.append(peers_table(compared))
    if others := [[row.label, row.result(), row.target(), row.measured()] for row in rows if "regionfs" not in row.values]:
        paragraphs.append(table(["", "Result", "Target", "Measured"], others))
    return "\n\n".join(paragraphs)


def bars(rows: Sequence[Row]) -> list[chart.Bar]:
    return [
        chart.Bar(row.label.rsplit(", ", 1)[0].replace("`", ""), best[1], f"{number(best[1])}× {PEERS[best[0]]}")
        for row in rows if (best := row.best_peer())]


def page(run: Run, sections: Sequence[tuple[Section, list[Row]]], has_chart: bool) -> str:
    paragraphs = [run.origin()]
    if has_chart:
        paragraphs.append("![The speed of RegionFS to that of the fastest peer, for each row of the tables below](peers.svg)")
    paragraphs += [section_text(run, section, rows) for section, rows in sections]
    if missing := [f"`{section.part}`" for section in SECTIONS if section not in (ran for ran, _ in sections)]:
        paragraphs.append(f"These [benchmarks](benchmarks.md) were not part of the run: {', '.join(missing)}.")
    return "\n\n".join(paragraphs)


def headlines(run: Run, rows: Sequence[Row]) -> str:
    by_name = {row.name: row for row in rows}
    ratios = {row.name: best[1] for row in rows if (best := row.best_peer())}
    slower = sorted((name for name in ratios if ratios[name] < 1), key=ratios.__getitem__)

    def line(row: Row) -> list[str]:
        if not (best := row.best_peer()):
            return [row.label, row.result(), row.measured()]
        label, _, unit = row.label.rpartition(", ")
        ours, theirs = (number(row.values[key]) for key in ("regionfs", best[0]))
        return [f"{label}, speed to {PEERS[best[0]]}", f"{number(best[1])}×", f"{ours} {unit}; {PEERS[best[0]]} {theirs} {unit}"]

    names = dict.fromkeys((*HEADLINES, *slower[:SLOWEST_IN_README]))
    summary = run.origin()
    if ratios:
        peers = ", ".join(name for key, name in PEERS.items() if any(key in row.values for row in rows))
        summary += f"\nThe fastest of the peers ({peers}) is ahead of RegionFS in {len(slower)} of {len(ratios)} comparisons."
    return summary + "\n\n" + table(["", "Result", "Measured"], (line(by_name[name]) for name in names if name in by_name))


def with_figures(file: Path, figures: str) -> str:
    before, _, rest = file.read_text(encoding="utf-8").partition(BEGIN)
    _, end, after = rest.partition(END)
    if not end:
        raise Refusal(f"{file} has lost its marks: put the lines {BEGIN.strip()} and {END.strip()} around its figures")
    return f"{before}{BEGIN}{figures}\n\n{END}{after}"


def publish(files: Sequence[Path], top: Path) -> None:
    run = load(files)
    sections = arrange(run)
    groups = {section.title: found for section, rows in sections if (found := bars(rows))}
    performance, readme, picture = top / "docs/performance.md", top / "README.md", top / "docs/peers.svg"
    texts = {
        performance: with_figures(performance, page(run, sections, bool(groups))),
        readme: with_figures(readme, headlines(run, [row for _, rows in sections for row in rows]))}
    if groups:
        texts[picture] = chart.draw(groups)
    else:
        picture.unlink(missing_ok=True)
    for file, text in texts.items():
        file.write_text(text, encoding="utf-8")
        print(f"wrote {file}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("files", nargs="+", type=Path, metavar="FILE")
    parser.add_argument("--top", type=Path, default=Path(__file__).resolve().parents[2], help="the clone to write into")
    arguments = parser.parse_args()
    try:
        publish(arguments.files, arguments.top)
    except (Refusal, OSError, json.JSONDecodeError) as problem:
        sys.exit(f"publish.py: {problem}")


if __name__ == "__main__":
    main()
