// The effective configs of a topic or broker, with the source of each value.
import { Table, badge, column, detail, el, form, input, nameColumn, offerAction, size, span } from "./ui.js";

const POLL_MS = 5000;
// The strongest first.
const SOURCES = { topic: "topic", broker: "broker, dynamic", cluster: "cluster, dynamic", file: "properties file", default: "default" };

// The form that sets a config of the topic that getTopic() names.
export function configForm(getTopic, id) {
	const setting = input(id, { required: true, pattern: ".+=.*", placeholder: "key=value", ariaLabel: "A config to set, as key=value", autocomplete: "off" });
	return form("setter", [setting, el("button", "Set …")], () => {
		const topic = getTopic(), [, name, value] = setting.value.match(/^\s*(.*?)\s*=\s*(.*)$/);
		offerAction(`Change a config of ${topic}`, ["configs", "set", `topics/${topic}`, `${name}=${value}`], "configure", { topic, name, value });
	});
}

const describeNoValue = (value) => value === "" ? "empty" : "not set";

function valueCell({ name, value, secret }) {
	if (secret) return badge("hidden");
	const n = Number(value), isLarge = n >= 1024 && Number.isSafeInteger(n);
	const readable = isLarge && (name.endsWith(".ms") ? span(n) : name.endsWith(".bytes") && size(n));
	return [value ? el("span.data", value) : el("span.soft", describeNoValue(value)), readable && detail(readable)];
}

function sourceCell(c) {
	const named = (level) => level.name === c.name ? "" : ` (${level.name})`;
	const [own, ...overridden] = c.levels;
	return [badge(SOURCES[c.source], c.source === "default" ? "" : "info"), own && c.source !== "default" && el("span.detail", named(own)),
		...c.secret ? [] : overridden.map((level) => detail(`overrides ${SOURCES[level.source]}: ${level.value || describeNoValue(level.value)}`))];
}

// `resource` is { topic } or { broker }.
export function showConfigs(view, resource) {
	const table = new Table(view, {
		title: "Effective configs", sort: "Source", text: (c) => `${c.name} ${c.value ?? ""} ${SOURCES[c.source]}`,
		columns: [
			column("Config", "name", (c) => [c.name, detail(c.doc)], "config"),
			nameColumn("Value", null, valueCell),
			nameColumn("Source", (c) => Object.keys(SOURCES).indexOf(c.source), sourceCell),
		],
	});
	if (resource.topic) table.node.firstChild.append(configForm(() => resource.topic, "setting"));
	view.poll("configs", resource, ({ configs }) => table.show(configs), POLL_MS);
}
