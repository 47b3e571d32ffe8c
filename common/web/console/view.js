// A view is what one URL shows: #/topics/orders/messages?text=tea.  Its state is in that URL.
import { encodeQuery, get, isRefusal, sleep } from "./api.js";
import { el, link } from "./dom.js";

const FIRST_POLL_MS = 1000, POLL_MS = 3000, POLL_MS_MAX = 30000;

export function href(parts, params) {
	const query = encodeQuery(params);
	return `#/${parts.map(encodeURIComponent).join("/")}${query && `?${query}`}`;
}

export const topicLink = (name) => link(name, href(["topics", name]));
export const groupLink = (name) => link(name, href(["groups", name]));

function decodePart(part) {
	try {
		return decodeURIComponent(part);
	} catch {
		return part;
	}
}

export class View {
	constructor(root) {
		const [, path, query] = location.hash.match(/^#?\/?([^?]*)\??(.*)$/s);
		this.root = root;
		this.parts = path.split("/").filter(Boolean).map(decodePart);
		this.params = Object.fromEntries(new URLSearchParams(query));
		this.isOpen = true;
		this.errors = new Map();
		this.banner = el("p", { className: "banner", role: "alert", hidden: true });
	}

	// Records a change of the view's state in the URL, without an entry in the browser's history.
	remember(changes) {
		Object.assign(this.params, changes);
		try {
			if (this.isOpen) history.replaceState(null, "", href(this.parts, this.params));
		} catch {
			// Safari limits how often this may be called; the next change catches up.
		}
	}

	// Opens this view anew with other parameters.
	go(params) {
		const to = href(this.parts, params);
		if (to === location.hash) dispatchEvent(new HashChangeEvent("hashchange"));
		else location.hash = to;
	}

	// `parent` is the list that the view belongs to, and each tab is [text, parts].
	heading(title, parent, tabs = []) {
		const here = href(this.parts);
		const tab = ([text, parts], i) =>
			el("a", { id: `tab-${i}`, href: href(parts), ariaCurrent: href(parts) === here ? "page" : null }, text);
		this.title = title;
		this.root.append(el("div", "heading", parent && link(parent, href(this.parts.slice(0, 1))), el("h1", { tabIndex: -1 }, title)));
		if (tabs.length) this.root.append(el("nav", { className: "tabs", ariaLabel: title }, tabs.map(tab)));
		this.root.append(this.banner);
	}

	// Shows an error until the same source reports none.
	report(source, error) {
		if (error) this.errors.set(source, error.message);
		else this.errors.delete(source);
		const text = [...new Set(this.errors.values())].join(" ");
		if (this.banner.textContent !== text) this.banner.textContent = text;
		this.banner.hidden = !text;
		this.root.classList.toggle("failed", !!text);
	}

	// Passes a route's response to draw(), again and again while the view is open.  A slow route
	// is polled less often, and a refused request is not repeated.
	async poll(path, query, draw, everyMs = POLL_MS) {
		for (let restMs = Math.min(everyMs, FIRST_POLL_MS), isFirst = true; this.isOpen; restMs = everyMs, isFirst = false) {
			const began = performance.now();
			if (isFirst || !document.hidden) {
				const response = await get(path, query).catch((error) => error);
				if (!this.isOpen) return;
				this.report(path, response instanceof Error && response);
				if (!(response instanceof Error)) draw(response);
				else if (isRefusal(response) || response.code === 400) return;
			}
			await sleep(Math.min(Math.max(restMs, 5 * (performance.now() - began)), POLL_MS_MAX));
		}
	}
}
