// Values over time.  The page collects them while it is open; brokers keep no history.
import { el } from "./dom.js";
import { clock } from "./format.js";

const POINTS_MAX = 160, RATE_MS_MAX = 60000, GAP_MS_MIN = 60000, WIDTH = 100, HEIGHT = 30;
const series = new Map(), counters = new Map();

// A full series loses every second point, so it always reaches back to its beginning.
export function recordValue(key, value, time = Date.now()) {
	if (value === undefined) return;
	const points = series.get(key) ?? [];
	series.set(key, [...points.length < POINTS_MAX ? points : points.filter((_, i) => i % 2 === 0), [time, value]]);
}

// Records and returns the counter's increase per second.  There is none if the counter has
// restarted, or if other brokers (`source`) have contributed to it than the last time.
export function recordRate(key, counter, time, source = "") {
	const last = counters.get(key);
	counters.set(key, { counter, time, source });
	if (!last || last.source !== source || !(counter >= last.counter) || time <= last.time || time - last.time > RATE_MS_MAX) return;
	const rate = (counter - last.counter) * 1000 / (time - last.time);
	recordValue(key, rate, time);
	return rate;
}

function svg(tag, attributes, ...children) {
	const e = document.createElementNS("http://www.w3.org/2000/svg", tag);
	for (const name in attributes) e.setAttribute(name, attributes[name]);
	e.append(...children);
	return e;
}

const findPeak = (points) => Math.max(0, ...points.map((p) => p[1]));

// The scale begins at zero.  The line is interrupted where nothing was sampled for a while.
export function sparkline(key) {
	const points = series.get(key) ?? [], runs = [], peak = findPeak(points) || 1;
	const first = points[0]?.[0], duration = points.at(-1)?.[0] - first || 1;
	points.forEach(([time, value], i) => {
		if (!i || time - points[i - 1][0] > Math.max(GAP_MS_MIN, duration / 4)) runs.push([]);
		runs.at(-1).push([(WIDTH * (time - first) / duration).toFixed(1), (HEIGHT - 1 - (HEIGHT - 3) * value / peak).toFixed(1)]);
	});
	return svg("svg", { class: "spark", viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: "none", "aria-hidden": true },
		svg("path", { class: "area", d: runs.map((r) => `M${r[0][0]},${HEIGHT}L${r.join("L")}V${HEIGHT}Z`).join("") }),
		svg("path", { class: "line", d: runs.map((r) => `M${r.join("L")}`).join("") }));
}

export function chart(title, key, value, format) {
	const points = series.get(key) ?? [];
	return el("figure", "chart", el("figcaption", "stat", el("span", "", title), el("b", "", format(value))), sparkline(key),
		el("div", "axis", points.length < 2 ? "collecting …"
			: [el("span", "", `since ${clock(points[0][0])}`), el("span", "", `peak ${format(findPeak(points))}`)]));
}
