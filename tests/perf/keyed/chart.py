"""Draws latency against rate as SVG. The colors are mid-tones, which suit light and dark pages."""
import math
from collections.abc import Iterator, Mapping

from keyed.report import KAFKA, RELEASED
from method import FLOOR, WEIR, Figures

GRAY = "#7d8590"
STYLES = {WEIR: ("#2f81f7", "none"), RELEASED: ("#2a9d78", "7 3"), KAFKA: ("#d9661f", "none"), FLOOR: (GRAY, "2 3")}
WIDTH, HEIGHT, PANEL_WIDTH, TOP, BOTTOM = 760, 330, 290, 60, 270

Curves = Mapping[str, Mapping[int, Figures]]    # by system and rate


def draw_text(x: float, y: float, text: str, anchor: str = "middle") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" text-anchor="{anchor}">{text}</text>'


def draw_line(name: str, points: list[tuple[float, float]]) -> str:
    color, dashes = STYLES[name]
    path = " ".join(f"{x:.0f},{y:.0f}" for x, y in points)
    dots = "".join(f'<circle cx="{x:.0f}" cy="{y:.0f}" r="2.5"/>' for x, y in points)
    return (f'<polyline points="{path}" fill="none" stroke="{color}" stroke-width="2" stroke-dasharray="{dashes}"/>'
            f'<g fill="{color}">{dots}</g>')


def draw_panel(curves: Curves, percentile: str, left: int) -> Iterator[str]:
    """Both axes are logarithmic, and both panels have the same ones."""
    rates = sorted({rate for curve in curves.values() for rate in curve})
    powers = [math.log10(got[key]) for curve in curves.values() for got in curve.values() for key in ("p50_ms", "p99_ms")]
    low, high = math.floor(min(powers)), math.floor(max(powers)) + 1

    def place_rate(rate: int) -> float:
        return left + PANEL_WIDTH * math.log2(rate / rates[0]) / max(1, math.log2(rates[-1] / rates[0]))

    def place_ms(ms: float) -> float:
        return BOTTOM - (BOTTOM - TOP) * (math.log10(ms) - low) / (high - low)
    yield draw_text(left + PANEL_WIDTH / 2, TOP - 12, f"end-to-end latency, {percentile}")
    for ms in (10 ** power for power in range(low, high + 1)):
        yield f'<path d="M{left} {place_ms(ms):.0f}h{PANEL_WIDTH}" stroke="{GRAY}" opacity=".3"/>'
        yield draw_text(left - 8, place_ms(ms) + 4, f"{ms:g} ms" if ms < 1000 else f"{ms / 1000:g} s", "end")
    for rate in rates[::2]:
        yield draw_text(place_rate(rate), BOTTOM + 18, f"{rate / 1000:g}k")
    for name, curve in reversed(list(curves.items())):
        yield draw_line(name, [(place_rate(rate), place_ms(curve[rate][f"{percentile}_ms"])) for rate in sorted(curve)])


def draw_chart(curves: Curves, labels: Mapping[str, str], caption: str) -> str:
    parts = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" viewBox="0 0 {WIDTH} {HEIGHT}" role="img" '
             f'font-family="sans-serif" font-size="13" fill="{GRAY}">', f"<title>Latency against {caption}</title>"]
    for i, name in enumerate(curves):
        x = 65 + 175 * i
        parts += [draw_line(name, [(x, 14), (x + 26, 14)]), draw_text(x + 34, 18, labels.get(name, name), "start")]
    parts += [*draw_panel(curves, "p50", 65), *draw_panel(curves, "p99", 445), draw_text(WIDTH / 2, HEIGHT - 14, caption)]
    return "\n".join([*parts, "</svg>\n"])
