"""Draws the time of jobs as bars in an SVG picture."""

import math
from dataclasses import dataclass
from html import escape

WIDTH, LABELS, MARGIN, LINE = 720, 170, 60, 18

STYLE = """
text { font: 12px system-ui, sans-serif; fill: #1f2328 }
.title { font-weight: 600 } .note { fill: #57606a; font-size: 11px }
.grid { stroke: #8c959f; stroke-width: .5; opacity: .5 } .even { stroke: #57606a }
.faster { fill: #0969da } .ground { fill: #fff }
.plain { fill: #8c959f } .begin { opacity: .45 }
@media (prefers-color-scheme: dark) {
text { fill: #f0f6fc } .note { fill: #9198a1 } .even { stroke: #9198a1 }
.faster { fill: #58a6ff } .ground { fill: #0d1117 } }
"""


def text(x: float, y: float, words: str, style: str = "", anchor: str = "start") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" class="{style}" text-anchor="{anchor}">{escape(words)}</text>'


def picture(height: int, shapes: list[str]) -> str:
    return "\n".join([
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {height}" width="{WIDTH}" height="{height}">',
        f"<style>{STYLE}</style>", f'<rect class="ground" width="{WIDTH}" height="{height}"/>', *shapes, "</svg>\n"])


def axis_to(longest: float) -> range:
    """The marks of a linear axis from 0: at most five round steps."""
    step = next(step for power in range(9) for digit in (1, 2, 5) if 5 * (step := digit * 10 ** power) >= longest)
    return range(0, step * math.ceil(longest / step) + 1, step)


@dataclass(frozen=True)
class Duration:
    """The seconds of a job, of which the first ones are drawn pale."""

    label: str
    seconds: float
    pale_seconds: float


def draw_durations(cases: dict[str, list[Duration]], legend: str) -> str:
    """The last job of each case is that of RegionFS."""
    marks = axis_to(max(job.seconds for jobs in cases.values() for job in jobs))
    bottom = 10 + sum(LINE * (1 + len(jobs)) + 8 for jobs in cases.values())
    scale, y = (WIDTH - LABELS - MARGIN) / marks[-1], 0
    shapes = [f'<path class="even" d="M{LABELS} {bottom}H{WIDTH - MARGIN}"/>', text(8, bottom + 40, legend, "note")]
    for seconds in marks:
        x = LABELS + scale * seconds
        shapes += [f'<path class="grid" d="M{x:.0f} 30V{bottom + 4}"/>', text(x, bottom + 16, f"{seconds:,} s", "note", "middle")]
    for case, jobs in cases.items():
        y += LINE + 8
        shapes.append(text(8, y, case, "title"))
        for job in jobs:
            y += LINE
            style = "faster" if job is jobs[-1] else "plain"
            middle, end = LABELS + scale * job.pale_seconds, LABELS + scale * job.seconds
            shapes += [
                text(8, y, job.label),
                f'<rect class="{style} begin" x="{LABELS}" y="{y - 11}" width="{middle - LABELS:.1f}" height="13"/>',
                f'<rect class="{style}" x="{middle:.1f}" y="{y - 11}" width="{end - middle:.1f}" height="13"/>',
                text(end + 6, y, f"{job.seconds:,.0f} s")]
    return picture(bottom + 48, shapes)
