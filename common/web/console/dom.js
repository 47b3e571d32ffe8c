// Builds the page.  Strings always become text nodes, so names and messages are never markup.

export const $ = (id) => document.getElementById(id);
const isShown = (child) => child !== undefined && child !== null && child !== false;

// `kind` is "tag" or "tag.class".  An object of properties may precede the children.
export function el(kind, ...children) {
	const [tag, ...classes] = kind.split("."), e = document.createElement(tag);
	e.classList.add(...classes.filter(Boolean));
	if (children[0]?.constructor === Object) Object.assign(e, children.shift());
	e.append(...children.flat().filter(isShown));
	return e;
}

export const button = (text, onclick, props) => el("button", { type: "button", onclick, ...props }, text);
export const input = (id, props) => el("input", { id, spellcheck: false, ...props });
export const badge = (text, tone = "") => el(`span.badge.${tone}`, text);
export const detail = (text) => el("div.detail", text);
export const pair = (name, value, tone = "") => [el("dt", name), el(`dd.${tone}`, value)];
export const card = (...children) => el("section.card", ...children);
export const form = (kind, children, submit) => el(`form.${kind}`, { onsubmit(e) {
	e.preventDefault();
	submit(e.target);
} }, ...children);

function patchNode(old, fresh) {
	if (old.nodeName !== fresh.nodeName) return old.replaceWith(fresh);
	if (old.nodeType === Node.TEXT_NODE) {
		if (old.data !== fresh.data) old.data = fresh.data;
		return;
	}
	for (const name of old.getAttributeNames()) if (!fresh.hasAttribute(name)) old.removeAttribute(name);
	for (const { name, value } of fresh.attributes) if (old.getAttribute(name) !== value) old.setAttribute(name, value);
	old.onclick = fresh.onclick;
	patch(old, ...fresh.childNodes);
}

// Gives `parent` these children by changing only what differs, which keeps focus and selection.
export function patch(parent, ...children) {
	const nodes = children.flat().filter(isShown).map((c) => c instanceof Node ? c : document.createTextNode(c));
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
