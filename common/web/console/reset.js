// Resets a group's offsets: a form, a preview of the new offsets, and the action.
import { commandLine, offerAction } from "./action.js";
import { get } from "./api.js";
import { button, card, el, field, select } from "./dom.js";
import { localTime, plural } from "./format.js";
import { Table, nameColumn, numberColumn } from "./table.js";

const TARGETS = [["earliest", "Earliest"], ["latest", "Latest"], ["time", "Time"], ["offset", "Offset"], ["shift", "Shift"]];

// Returns the route's query and the words of the same command.
function describeReset(group, { topic, partition, to, at }) {
	const time = new Date(Number(at));
	const [target, flags] = to === "time" ? [{ time_ms: at }, ["--to", time.toJSON() ?? ""]]
		: to === "offset" ? [{ offset: at }, ["--to", at ?? ""]]
			: to === "shift" ? [{ shift: at }, ["--shift", at ?? ""]] : [{ to }, ["--to", to]];
	const names = topic ? [group, partition ? `${topic}-${partition}` : topic] : [group];
	return { query: { group, topic, partition, ...target },
		words: ["groups", "reset-offsets", ...names.some((n) => n.startsWith("-")) ? [...flags, "--", ...names] : [...names, ...flags]] };
}

function resetForm(view, group, onEdit) {
	const { topic = "", partition = "", to, at = "" } = view.params;
	const inputs = {
		topic: el("input", { id: "reset-topic", value: topic, placeholder: "all with committed offsets", spellcheck: false }),
		partition: el("input", { id: "reset-partition", type: "number", min: 0, value: partition, placeholder: "all" }),
		to: select("reset-to", TARGETS, to),
		time: el("input", { id: "reset-time", type: "datetime-local", step: 1, value: localTime(to === "time" ? Number(at) : Date.now() - 3600000) }),
		offset: el("input", { id: "reset-offset", type: "number", min: 0, value: to === "offset" ? at : 0 }),
		shift: el("input", { id: "reset-shift", type: "number", value: to === "shift" ? at : -1 }),
	};
	const topics = el("datalist", { id: "reset-topics" });
	const form = el("form", "fields", field("Topic", inputs.topic), field("Partition", inputs.partition), field("Reset to", inputs.to),
		field("Local time", inputs.time), field("Offset", inputs.offset), field("Records", inputs.shift), topics,
		el("button", { id: "preview", className: "primary" }, "Preview"));
	const adapt = () => {
		for (const name of ["time", "offset", "shift"]) inputs[name].parentNode.hidden = !(inputs[name].required = inputs.to.value === name);
		inputs.topic.required = inputs.partition.value !== "";
	};
	inputs.topic.setAttribute("list", topics.id);
	get("group", { group }).then((g) => topics.append(...[...new Set(g.partitions.map((p) => p.topic))].map((value) => el("option", { value }))),
		(error) => view.report("group", error));
	adapt();
	form.oninput = form.onchange = () => {
		adapt();
		onEdit();
	};
	form.onsubmit = (e) => {
		const to = inputs.to.value;
		e.preventDefault();
		view.go({ topic: inputs.topic.value.trim(), partition: inputs.partition.value, to, at: to === "time" ? Date.parse(inputs.time.value) : inputs[to]?.value });
	};
	return form;
}

function findObstacle({ members, partitions }) {
	if (members) return `The group has ${plural(members, "member")}. Stop its consumers first: they would overwrite the offsets.`;
	if (!partitions.length) return "The group has no committed offsets: name a topic.";
	return partitions.some((p) => p.error) ? "Some partitions cannot be reset." : "";
}

export function showReset(view, group) {
	const preview = el("div", "view");
	// An edited form no longer matches the preview, which must not be applied then.
	view.root.append(card(resetForm(view, group, () => preview.hidden = true)), preview);
	if (!view.params.to) return preview.append(el("p", "soft", "A preview changes nothing. A group can be reset only while it has no members."));
	const { query, words } = describeReset(group, view.params), obstacle = el("p", { id: "obstacle", className: "warning", hidden: true });
	const apply = button("Reset offsets …", () => offerAction(`Reset the offsets of ${group}`, words, "reset-offsets", query));
	const table = new Table(view, {
		title: "Preview", sort: "Partition", empty: "No partitions.",
		columns: [nameColumn("Partition", (p) => `${p.topic}-${p.partition}`),
			numberColumn("Committed", "old"), numberColumn("New offset", "new"), numberColumn("Lag afterwards", "lag"),
			{ title: "", className: "critical", cell: (p) => p.error }],
	});
	Object.assign(apply, { id: "apply", disabled: true });
	preview.append(table.node, card(el("div", "bar", el("code", "", commandLine(words)), apply), obstacle));
	view.poll("reset-preview", query, (response) => {
		obstacle.textContent = findObstacle(response);
		obstacle.hidden = !(apply.disabled = !!obstacle.textContent);
		table.show(response.partitions);
	});
}
