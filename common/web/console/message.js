// One message: a line that opens to its key, value and headers.
import { badge, button, clock, copy, count, el, list, pair } from "./ui.js";

const LINE_CHARS = 240, INDENT_MAX = 32;
const JSON_TOKEN = /("(?:[^"\\]|\\.)*")(\s*:)?|\{\s*\}|\[\s*\]|[{}[\],]|[^\s{}[\],]+/g;

const getText = (f) => !f ? "(null)" : (f.text || (f.hex ? `hex ${f.hex}` : "")) + (f.truncated ? ` … (${count(f.bytes)} bytes in all)` : "");
const formatRow = (f) => f && f.format !== "text" && pair("", list(" · ", f.format, f.schema_id && `schema ${f.schema_id}`, f.note, f.text && f.hex), "soft");

// Indents JSON token by token.  Numbers are never converted, so every digit stays as it was written.
function formatJson(text) {
	try {
		JSON.parse(text.trim());
	} catch {
		return [text];
	}
	let depth = 0;
	const newLine = (change) => `\n${"  ".repeat(Math.min(depth += change, INDENT_MAX))}`;
	return [...text.matchAll(JSON_TOKEN)].flatMap(([token, string, colon]) => {
		if (string) return [el(colon ? "span.json-key" : "span.json-string", JSON.stringify(JSON.parse(string))), colon && ": "];
		if (token === "{" || token === "[") return token + newLine(1);
		if (token === "}" || token === "]") return newLine(-1) + token;
		return token === "," ? token + newLine(0) : el("span.json-literal", token);
	});
}

function messageDetails(m, key, value) {
	const formatted = el("dd.value", formatJson(value));
	return el("div.opened", button("Copy value", () => copy(formatted)), el("dl",
		m.aborted && pair("transaction", "aborted: read_committed consumers skip this record"),
		pair("key", formatJson(key)), formatRow(m.key), el("dt", "value"), formatted, formatRow(m.value),
		(m.headers ?? []).flatMap((h) => pair(`header ${getText(h.key)}`, getText(h.value)))));
}

// The details are built when they are first opened.
export function messageItem(m) {
	const key = getText(m.key), value = m.error || getText(m.value);
	const line = el("summary", el("span.soft", clock(m.time_ms, true)), el("span.n", m.partition), el("span.n", m.offset),
		el("span.data.soft", m.key ? key.slice(0, LINE_CHARS) : ""),
		el("span", m.aborted && badge("aborted", "warn"), m.value?.note && badge(`schema ${m.value.schema_id}`, "warn"),
			el(m.error ? "span.critical" : "span.data", value.slice(0, LINE_CHARS))));
	const details = el("details", line);
	details.addEventListener("toggle", () => details.append(messageDetails(m, key, value)), { once: true });
	return el(m.aborted ? "li.aborted" : "li", details);
}
