// The mirrors, their problems, and their topics.
import { badge, el } from "./dom.js";
import { size, span } from "./format.js";
import { Table, column, nameColumn, numberColumn } from "./table.js";
import { topicLink } from "./view.js";

const TONES = { active: "good", promoted: "good", "failed-over": "good", "not copied": "" };
const stateBadge = (state) => badge(state, TONES[state] ?? "warn");
const STATUS = [
	numberColumn("Lag", "lag_records"), numberColumn("Lag in bytes", "lag_bytes", size), numberColumn("Time behind", "lag_ms", span),
	column("State", (x) => x.state, (x) => [stateBadge(x.state), x.stopped > 0 && badge(`${x.stopped} stopped`, "bad")]),
];
const listNotes = (m) => [...m.problems.map((p) => ({ subject: `${p.topic}-${p.partition}`, kind: p.state, text: p.reason })), ...m.notes];

export function showMirrors(view) {
	const list = new Table(view, {
		title: "All mirrors", empty: "There are no mirrors: see weir mirror create",
		columns: [nameColumn("Mirror", (m) => m.name, (m) => [m.name, el("div", "detail", `from ${m.from.join(", ")}`)]), ...STATUS],
	});
	const notes = new Table(view, {
		title: "Problems and notes", prefix: "notes-", pageRows: 10, empty: "None.",
		columns: [nameColumn("Subject", (n) => n.subject), nameColumn("Details", (n) => n.text), column("Kind", (n) => n.kind, (n) => stateBadge(n.kind))],
	});
	const topics = new Table(view, {
		title: "Topics", prefix: "topics-", sort: "-Lag", text: (t) => t.topic, empty: "None.",
		columns: [nameColumn("Topic", (t) => t.topic, (t) => [topicLink(t.topic), el("div", "detail", t.reason)]), ...STATUS],
	});
	view.heading("Mirrors");
	view.root.append(list.node, notes.node, topics.node);
	view.poll("mirrors", {}, ({ mirrors }) => {
		list.show(mirrors);
		notes.show(mirrors.flatMap(listNotes));
		topics.show(mirrors.flatMap((m) => m.topics));
	});
}
