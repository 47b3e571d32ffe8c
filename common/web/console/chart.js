// Values over time.  The page collects them while it is open; brokers keep no history.
import { el, patch } from "./dom.js";
import { bytesPerSecond, clock, perSecond } from "./format.js";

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
function recordRate(key, counter, time, source) {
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

const stat = (label, value, tag = "div") => el(`${tag}.stat`, el("span", label), el("b", value));

function chart(title, key, value, format) {
	const points = series.get(key) ?? [];
	return el("figure.chart", stat(title, format(value), "figcaption"), sparkline(key),
		el("div.axis", points.length < 2 ? "collecting …"
			: [el("span", `since ${clock(points[0][0])}`), el("span", `peak ${format(findPeak(points))}`)]));
}

export function valueChart(title, key, value, format, time) {
	recordValue(key, value, time);
	return chart(title, key, value, format);
}

// Of a topic or broker, by the names of its counters.
const TRAFFIC = [["records_in", "Records in", perSecond], ["bytes_in", "Produced", bytesPerSecond], ["bytes_out", "Consumed", bytesPerSecond]];
export const trafficCharts = (key, x) => TRAFFIC.map(([name, title, format]) => chart(title, `${key} ${name}`, x[`${name}_rate`], format));

export function addRates(key, x, time, source) {
	for (const [name] of TRAFFIC) x[`${name}_rate`] = recordRate(`${key} ${name}`, x[name], time, source);
}

// Returns a function that draws { label: value } and charts at this place of the view.
export function addFigures(view) {
	const stats = el("div.stats"), charts = el("div.charts");
	view.root.append(stats, charts);
	return (values, figures) => {
		patch(stats, Object.entries(values).map(([label, value]) => value !== undefined && stat(label, value)));
		patch(charts, figures);
	};
}
