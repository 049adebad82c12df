"""Draws answers against offered load as SVG. Its axes are linear, since answers can fall to 0."""

from collections.abc import Iterator

from plot import COLOURS, text

WIDTH, HEIGHT = 760, 400
LEFT, RIGHT, TOP, BOTTOM = 70, 570, 50, 340
Points = list[tuple[float, float]]


def _line(places: Points, colour: str, more: str = "") -> str:
    path = " ".join(f"{x:.1f},{y:.1f}" for x, y in places)
    return f'<polyline points="{path}" fill="none" stroke="{colour}"{more}/>'


def _parts(curves: dict[str, Points]) -> Iterator[str]:
    loads = sorted({load for points in curves.values() for load, _ in points})
    highest = max(1.1, *(share for points in curves.values() for _, share in points)) + 0.1

    def place(load: float, share: float) -> tuple[float, float]:
        return LEFT + (RIGHT - LEFT) * load / loads[-1], BOTTOM - (BOTTOM - TOP) * share / highest

    for load in (0, *loads):
        yield _line([place(load, 0), place(load, highest)], "#ddd" if load else "#888")
        yield text(place(load, 0)[0], BOTTOM + 18, f"{load:g}")
    for share in (fifths / 5 for fifths in range(int(highest * 5) + 1)):
        yield _line([place(0, share), place(loads[-1], share)], "#ddd" if share else "#888")
        yield text(LEFT - 8, place(0, share)[1] + 4, f"{share:g}", anchor="end")
    ideal = [(load, min(load, 1)) for load in (0, min(1, loads[-1]), loads[-1])]
    colours = ("#555", *COLOURS, "#b0284f")
    for number, (name, points) in enumerate({"Ideal": ideal, **curves}.items()):
        places, colour, row = [place(*one) for one in points], colours[number], TOP + 24 * number
        style = ' stroke-width="1.5"' if number else ' stroke-dasharray="5 4"'
        yield _line(places, colour, style)
        yield _line([(RIGHT + 24, row + 8), (RIGHT + 52, row + 8)], colour, style)
        yield text(RIGHT + 60, row + 12, name, anchor="start")
        # Rings of different sizes stay visible where the curves coincide.
        for x, y in [*places, (RIGHT + 38, row + 8)] if number else ():
            yield (f'<circle cx="{x:.1f}" cy="{y:.1f}" r="{0.5 + 1.5 * number}" fill="none" '
                   f'stroke="{colour}"/>')


def draw(curves: dict[str, Points]) -> str:
    return "\n".join([
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {HEIGHT}" '
        f'width="{WIDTH}" height="{HEIGHT}" font-family="sans-serif" fill="#222">',
        f'<rect width="{WIDTH}" height="{HEIGHT}" fill="white"/>',
        text(LEFT, 28, "Answers against offered load", 18, "start", ' font-weight="bold"'),
        text((LEFT + RIGHT) / 2, BOTTOM + 42, "Offered load, as a multiple of capacity"),
        text(-(TOP + BOTTOM) / 2, 26, "Answers in time, as a share of capacity",
             more=' transform="rotate(-90)"'),
        *_parts(curves), "</svg>", ""])
