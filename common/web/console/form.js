// The forms for a position in a topic, a new topic and a new record.
import { card, el, form, input, localTime, offerAction, quote } from "./ui.js";

export const field = (label, control) => el("label.field", el("span", label), control);
const number = (id, placeholder, value = "") => input(id, { type: "number", min: 0, placeholder, value });
const pairsField = (label) => field(`${label}: one KEY=VALUE per line`, el("textarea", { id: "pairs" }));
const readPairs = (f) => [...f.pairs.value.matchAll(/(\S[^=\n]*)=?(.*)/g)].map(([, key, value]) => ({ key, value }));
const flag = (name, value) => value ? [name, value] : [];
const addForm = (view, verb, fields, submit) => view.root.append(card(form("fields", [fields, el("button.primary", verb)], submit)));

// `key` is the parameter that holds one of `kinds`; a time, offset or shift is in "at".
// submit() gets these two and "partition".
export function positionForm(view, first, key, label, kinds, buttons, submit) {
	const { partition, [key]: kind, at } = view.params;
	const select = el("select", { id: key }, Object.entries(kinds).map(([value, text]) => el("option", { value, selected: value === kind }, text)));
	const amounts = {
		time: input("time-at", { type: "datetime-local", step: 1, value: localTime(kind === "time" ? Number(at) : Date.now() - 3600000) }),
		offset: number("offset-at", "", kind === "offset" ? at : 0),
		shift: input("shift-by", { type: "number", value: kind === "shift" ? at : -1 }),
	};
	const fields = [first, field("Partition", number("only", "all", partition)), field(label, select),
		field("Local time", amounts.time), field("Offset", amounts.offset), field("Records", amounts.shift), buttons];
	select.onchange = () => {
		for (const name in amounts) amounts[name].parentNode.hidden = !(amounts[name].required = select.value === name);
	};
	select.onchange();
	return form("fields", fields, (f) => {
		const { value } = amounts[select.value] ?? {};
		submit({ partition: f.only.value, [key]: select.value, at: select.value === "time" ? Date.parse(value) : value });
	});
}

export function showCreate(view) {
	view.heading("New topic");
	addForm(view, "Create …", [field("Name", input("topic", { required: true })), field("Partitions", number("count", "default")),
		field("Replicas", number("replicas", "default")), pairsField("Configs")], (f) => {
		const topic = f.topic.value, partitions = f.count.value, replicas = f.replicas.value, configs = readPairs(f);
		offerAction(`Create ${topic}`, ["topics", "create", topic, ...flag("-p", partitions), ...flag("-r", replicas),
			...configs.flatMap((c) => ["-c", `${c.key}=${c.value}`])], "create-topic", { topic, partitions, replicas }, JSON.stringify({ configs }));
	});
}

export function showProduce(view, topic) {
	addForm(view, "Produce …", [field("Key", input("key", { placeholder: "null" })), field("Partition", number("only", "by key")),
		field("Value, as text without a schema", el("textarea", { id: "data", rows: 8 })), pairsField("Headers")], (f) => {
		const partition = f.only.value, body = JSON.stringify({ key: f.key.value || null, value: f.data.value, headers: readPairs(f) });
		offerAction(`Produce to ${topic}`, ["topics", "produce", topic, "-i", "jsonl", ...flag("-p", partition)],
			"produce", { topic, partition }, body, `printf %s ${quote(body)} | `);
	});
}
