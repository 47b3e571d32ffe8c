// Resets a group's offsets: a form, a preview of the new offsets, and the action.
import { field, positionForm } from "./form.js";
import { Table, button, card, commandLine, el, extraColumn, get, input, nameColumn, numberColumn, offerAction, patch, plural } from "./ui.js";

const TARGETS = { earliest: "Earliest", latest: "Latest", time: "Time", offset: "Offset", shift: "Shift" };

// Returns the route's query and the words of the same command.
function describeReset(group, { topic, partition, to, at }) {
	const flags = [to === "shift" ? "--shift" : "--to", { time: new Date(Number(at)).toJSON() ?? "", offset: at ?? "", shift: at ?? "" }[to] ?? to];
	const target = to === "time" ? { time_ms: at } : to === "offset" || to === "shift" ? { [to]: at } : { to };
	const names = topic ? [group, partition ? `${topic}-${partition}` : topic] : [group];
	return { query: { group, topic, partition, ...target },
		words: ["groups", "reset-offsets", ...names.some((n) => n.startsWith("-")) ? [...flags, "--", ...names] : [...names, ...flags]] };
}

function resetForm(view, group, onEdit) {
	const topic = input("reset-topic", { value: view.params.topic ?? "", placeholder: "all with committed offsets" }), topics = el("datalist", { id: "reset-topics" });
	const form = positionForm(view, field("Topic", topic), "to", "Reset to", TARGETS, [topics, el("button.primary", { id: "preview" }, "Preview")],
		(position) => view.go({ topic: topic.value.trim(), ...position }));
	topic.setAttribute("list", topics.id);
	topic.required = !!form.only.value;
	get("group", { group }).then((g) => patch(topics, [...new Set(g.partitions.map((p) => p.topic))].map((value) => el("option", { value }))),
		(error) => view.report("group", error));
	form.oninput = form.onchange = () => {
		topic.required = !!form.only.value;
		onEdit();
	};
	return form;
}

function findObstacle({ members, partitions }) {
	if (members) return `The group has ${plural(members, "member")}. Stop its consumers first: they would overwrite the offsets.`;
	if (!partitions.length) return "The group has no committed offsets: name a topic.";
	return partitions.some((p) => p.error) ? "Some partitions cannot be reset." : "";
}

export function showReset(view, group) {
	const preview = el("div.view");
	// An edited form no longer matches the preview, which must not be applied then.
	view.root.append(card(resetForm(view, group, () => preview.hidden = true)), preview);
	if (!view.params.to) return preview.append(el("p.soft", "A preview changes nothing. A group can be reset only while it has no members."));
	const { query, words } = describeReset(group, view.params), obstacle = el("p", { id: "obstacle", className: "warning", hidden: true });
	const apply = button("Reset offsets …", () => offerAction(`Reset the offsets of ${group}`, words, "reset-offsets", query), { id: "apply", disabled: true });
	const table = new Table(view, {
		title: "Preview", sort: "Partition", empty: "No partitions.",
		columns: [nameColumn("Partition", (p) => `${p.topic}-${p.partition}`),
			numberColumn("Committed", "old"), numberColumn("New offset", "new"), numberColumn("Lag afterwards", "lag"),
			extraColumn("critical", (p) => p.error)],
	}, preview);
	preview.append(card(el("div.bar", el("code", commandLine(words)), apply), obstacle));
	view.poll("reset-preview", query, (response) => {
		obstacle.textContent = findObstacle(response);
		obstacle.hidden = !(apply.disabled = !!obstacle.textContent);
		table.show(response.partitions);
	});
}
