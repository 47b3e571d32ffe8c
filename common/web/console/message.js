// One message: a line that opens to its key, value and headers.
import { badge, button, clock, copy, count, el, pair } from "./ui.js";

const LINE_CHARS = 240, INDENT_MAX = 32;
const JSON_TOKEN = /("(?:[^"\\]|\\.)*")(\s*:)?|\{\s*\}|\[\s*\]|[{}[\],]|[^\s{}[\],]+/g;

// Returns text where the bytes are text, else hexadecimal.
function decode(data) {
	if (!data) return "(null)";
	const bytes = Uint8Array.from(atob(data.base64), (c) => c.charCodeAt(0)), isCut = bytes.length < data.bytes;
	const text = new TextDecoder().decode(bytes, { stream: isCut });
	return (/[\0-\x08\x0e-\x1f\ufffd]/.test(text) ? `hex ${[...bytes].map((b) => b.toString(16).padStart(2, "0")).join(" ")}` : text) +
		(isCut ? ` … (${count(data.bytes)} bytes in all)` : "");
}

// Indents JSON token by token.  Numbers are never converted, so every digit stays as it was written.
function formatJson(text) {
	try {
		JSON.parse(text);
	} catch {
		return [text];
	}
	let depth = 0;
	const newLine = (change) => `\n${"  ".repeat(Math.min(depth += change, INDENT_MAX))}`;
	return [...text.matchAll(JSON_TOKEN)].flatMap(([token, string, colon]) => {
		if (colon) return [el("span.json-key", string), ": "];
		if (string) return el("span.json-string", string);
		if (token === "{" || token === "[") return token + newLine(1);
		if (token === "}" || token === "]") return newLine(-1) + token;
		return token === "," ? token + newLine(0) : el("span.json-literal", token);
	});
}

function messageDetails(m, key, value) {
	const formatted = el("dd.value", formatJson(value));
	return el("div.opened", button("Copy value", () => copy(formatted)), el("dl",
		m.aborted && pair("transaction", "aborted: read_committed consumers skip this record"),
		pair("key", formatJson(key)), el("dt", "value"), formatted,
		(m.headers ?? []).flatMap((h) => pair(`header ${decode(h.key)}`, decode(h.value)))));
}

// The details are built when they are first opened.
export function messageItem(m) {
	const key = decode(m.key), value = m.error || decode(m.value);
	const line = el("summary", el("span.soft", clock(m.time_ms, true)), el("span.n", m.partition), el("span.n", m.offset),
		el("span.data.soft", m.key ? key.slice(0, LINE_CHARS) : ""),
		el("span", m.aborted && badge("aborted", "warn"), el(m.error ? "span.critical" : "span.data", value.slice(0, LINE_CHARS))));
	const details = el("details", line);
	details.addEventListener("toggle", () => details.append(messageDetails(m, key, value)), { once: true });
	return el(m.aborted ? "li.aborted" : "li", details);
}
