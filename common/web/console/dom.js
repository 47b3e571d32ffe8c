// Builds the page.  Strings always become text nodes, so names and messages are never markup.

export const $ = (id) => document.getElementById(id);
const isShown = (child) => child !== undefined && child !== null && child !== false;

// `props` is a class name, or an object of properties.
export function el(tag, props, ...children) {
	const e = document.createElement(tag);
	if (props) Object.assign(e, typeof props === "string" ? { className: props } : props);
	e.append(...children.flat().filter(isShown));
	return e;
}

export const button = (text, onclick, title = "") => el("button", { type: "button", onclick, title }, text);
export const link = (text, href) => el("a", { href }, text);
export const badge = (text, tone = "") => el("span", `badge ${tone}`, text);
export const pair = (name, value, className) => [el("dt", "", name), el("dd", className, value)];
export const card = (...children) => el("section", "card", ...children);
export const field = (label, input) => el("label", "field", el("span", "", label), input);
export const stat = (label, value) => el("div", "stat", el("span", "", label), el("b", "", value));

export function select(id, options, value) {
	const e = el("select", { id }, options.map(([key, text]) => el("option", { value: key }, text)));
	e.value = value;
	if (e.selectedIndex < 0) e.selectedIndex = 0;
	return e;
}

function patchNode(old, fresh) {
	if (old.nodeName !== fresh.nodeName) return old.replaceWith(fresh);
	if (old.nodeType === Node.TEXT_NODE) {
		if (old.data !== fresh.data) old.data = fresh.data;
		return;
	}
	for (const name of old.getAttributeNames()) if (!fresh.hasAttribute(name)) old.removeAttribute(name);
	for (const { name, value } of fresh.attributes) if (old.getAttribute(name) !== value) old.setAttribute(name, value);
	old.onclick = fresh.onclick;
	patch(old, [...fresh.childNodes]);
}

// Gives `parent` these children by changing only what differs, which keeps focus and selection.
export function patch(parent, children) {
	const nodes = children.filter(isShown).map((c) => c instanceof Node ? c : document.createTextNode(c));
	const old = [...parent.childNodes];
	nodes.forEach((fresh, i) => old[i] ? patchNode(old[i], fresh) : parent.append(fresh));
	for (const extra of old.slice(nodes.length)) extra.remove();
}

// Without TLS a browser has no clipboard for pages of other machines.
export function copy(e) {
	getSelection().selectAllChildren(e);
	if (navigator.clipboard) navigator.clipboard.writeText(e.textContent).catch(() => document.execCommand("copy"));
	else document.execCommand("copy");
}
