// The list of mirrors, and one mirror with its lag over time, its topics and its problems.
import { chart, recordValue, sparkline } from "./chart.js";
import { badge, el, link, patch, stat } from "./dom.js";
import { count, size, span } from "./format.js";
import { Table, numberColumn } from "./table.js";
import { href, topicLink } from "./view.js";

const TONES = {
	active: "good", waiting: "warn", caution: "warn", paused: "warn", detached: "warn", sealed: "warn", unknown: "warn",
	stopped: "bad", diverged: "bad", gap: "bad", stale: "bad", invalid: "bad", problem: "bad",
};
const LAGS = [["Lag in records", "lag_records", count], ["Lag in bytes", "lag_bytes", size], ["Time behind", "lag_ms", span]];
const LAG_COLUMNS = LAGS.map((lag) => numberColumn(...lag));

const stateBadge = (state) => badge(state, TONES[state]);
const STATE = { title: "State", value: (x) => x.state, cell: (x) => [stateBadge(x.state), x.stopped > 0 && badge(`${count(x.stopped)} stopped`, "bad")] };

function pollMirrors(view, draw) {
	view.poll("mirrors", {}, ({ mirrors }) => {
		for (const m of mirrors) for (const [, key] of LAGS) recordValue(`mirror ${key} ${m.name}`, m[key]);
		draw(mirrors);
	});
}

function showList(view) {
	const table = new Table(view, {
		title: "All mirrors", sort: "Mirror", empty: "There are no mirrors: weir mirror create NAME --from HOST:PORT --topics REGEX",
		columns: [
			{ title: "Mirror", className: "name", value: (m) => m.name,
				cell: (m) => [link(m.name, href(["mirrors", m.name])), el("div", "detail", `from ${m.from.join(", ")}`)] },
			{ title: "Topics", isNumber: true, value: (m) => m.topics.length, cell: (m) => count(m.topics.length) },
			...LAG_COLUMNS,
			{ title: "", className: "trend", cell: (m) => sparkline(`mirror lag_records ${m.name}`) },
			STATE,
		],
	});
	view.heading("Mirrors");
	view.root.append(table.node);
	pollMirrors(view, (mirrors) => table.show(mirrors));
}

const topicTable = (view) => new Table(view, {
	title: "Topics", sort: "-Lag in records", text: (t) => t.topic, empty: "No topic of the source matches yet.",
	columns: [
		{ title: "Topic", className: "name", value: (t) => t.topic, cell: (t) => [topicLink(t.topic), t.reason && el("div", "detail", t.reason)] },
		numberColumn("Partitions", "partition_count"), ...LAG_COLUMNS, STATE,
	],
});

const noteTable = (view) => new Table(view, {
	title: "Problems and notes", prefix: "notes-", pageRows: 10, empty: "Everything follows the source.",
	columns: [
		{ title: "Subject", className: "name", cell: (n) => n.subject },
		{ title: "Details", className: "name", cell: (n) => n.text },
		{ title: "Kind", cell: (n) => stateBadge(n.kind) },
	],
});

function showMirror(view, name) {
	const stats = el("div", "stats"), charts = el("div", "charts"), notes = noteTable(view), topics = topicTable(view);
	view.heading(name, "Mirrors");
	view.root.append(stats, charts, notes.node, topics.node);
	pollMirrors(view, (mirrors) => {
		const m = mirrors.find((x) => x.name === name);
		view.report("mirror", !m && new Error("There is no such mirror."));
		if (!m) return;
		patch(stats, [stat("State", stateBadge(m.state)), stat("Source", m.from[0]), stat("Security", m.security ?? "–"),
			stat("Topics", m.topic_pattern ?? "none"), stat("Groups", m.group_pattern ?? "none")]);
		patch(charts, LAGS.map(([title, key, format]) => chart(title, `mirror ${key} ${name}`, m[key], format)));
		notes.show([...m.problems.map((p) => ({ subject: `${p.topic}-${p.partition}`, kind: p.state, text: p.reason })), ...m.notes]);
		topics.show(m.topics);
	});
}

export function showMirrors(view) {
	if (view.parts[1] === undefined) showList(view);
	else showMirror(view, view.parts[1]);
}
