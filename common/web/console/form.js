// The form that chooses a partition and a position in it, for a search or a reset.
import { el, input, localTime } from "./ui.js";

export const field = (label, control) => el("label.field", el("span", label), control);

// `key` is the parameter that holds one of `kinds`; a time, offset or shift is in "at".
// submit() gets these two and "partition".
export function positionForm(view, first, key, label, kinds, buttons, submit) {
	const { partition = "", [key]: kind, at = "" } = view.params;
	const only = input("only", { type: "number", min: 0, value: partition, placeholder: "all" });
	const select = el("select", { id: key }, Object.entries(kinds).map(([value, text]) => el("option", { value, selected: value === kind }, text)));
	const amounts = {
		time: input("time-at", { type: "datetime-local", step: 1, value: localTime(kind === "time" ? Number(at) : Date.now() - 3600000) }),
		offset: input("offset-at", { type: "number", min: 0, value: kind === "offset" ? at : 0 }),
		shift: input("shift-by", { type: "number", value: kind === "shift" ? at : -1 }),
	};
	const form = el("form.fields", first, field("Partition", only), field(label, select),
		field("Local time", amounts.time), field("Offset", amounts.offset), field("Records", amounts.shift), buttons);
	select.onchange = () => {
		for (const name in amounts) amounts[name].parentNode.hidden = !(amounts[name].required = select.value === name);
	};
	select.onchange();
	form.onsubmit = (e) => {
		const { value } = amounts[select.value] ?? {};
		e.preventDefault();
		submit({ partition: only.value, [key]: select.value, at: select.value === "time" ? Date.parse(value) : value });
	};
	return form;
}
