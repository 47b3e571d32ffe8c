// The mirrors, their problems, and their topics.
import { Table, badge, column, detail, nameColumn, numberColumn, size, span, topicLink } from "./ui.js";

const TONES = { active: "good", promoted: "good", "failed-over": "good", "not copied": "" };
const stateBadge = (state) => badge(state, TONES[state] ?? "warn");
const STATUS = [
	numberColumn("Lag", "lag_records"), numberColumn("Lag in bytes", "lag_bytes", size), numberColumn("Time behind", "lag_ms", span),
	column("State", "state", (x) => [stateBadge(x.state), x.stopped > 0 && badge(`${x.stopped} stopped`, "bad")]),
];
const listNotes = (m) => [...m.problems.map((p) => ({ subject: `${p.topic}-${p.partition}`, kind: p.state, text: p.reason })), ...m.notes];

export function showMirrors(view) {
	view.heading();
	const all = new Table(view, {
		title: "All mirrors", empty: "There are no mirrors: see weir mirror create",
		columns: [nameColumn("Mirror", "name", (m) => [m.name, detail(`from ${m.from.join(", ")}`)]), ...STATUS],
	});
	const notes = new Table(view, {
		title: "Problems and notes", prefix: "notes-", pageRows: 10, empty: "None.",
		columns: [nameColumn("Subject", "subject"), nameColumn("Details", "text"), column("Kind", "kind", (n) => stateBadge(n.kind))],
	});
	const topics = new Table(view, {
		title: "Topics", prefix: "topics-", sort: "-Lag", text: (t) => t.topic, empty: "None.",
		columns: [nameColumn("Topic", "topic", (t) => [topicLink(t.topic), detail(t.reason)]), ...STATUS],
	});
	view.poll("mirrors", {}, ({ mirrors }) => {
		all.show(mirrors);
		notes.show(mirrors.flatMap(listNotes));
		topics.show(mirrors.flatMap((m) => m.topics));
	});
}
