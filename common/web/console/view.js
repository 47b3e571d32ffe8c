// A view is what one URL shows: #/topics/orders/messages?text=tea.  Its state is in that URL.
import { cluster, encodeQuery, get, isRefusal, sleep } from "./api.js";
import { el, patch } from "./dom.js";

const FIRST_POLL_MS = 1000, POLL_MS = 3000, POLL_MS_MAX = 30000;

export function href(parts, params) {
	const query = encodeQuery(params);
	return `#/${parts.map(encodeURIComponent).join("/")}${query && `?${query}`}`;
}

export const link = (text, parts, params) => el("a", { href: href(parts, params) }, text);
export const topicLink = (name) => link(name, ["topics", name]);
export const messagesLink = (text, topic, params) => cluster.node.messages && link(text, ["topics", topic, "messages"], params);
export const navLink = (text, parts, isCurrent, props) => el("a", { href: href(parts), ariaCurrent: isCurrent ? "page" : null, ...props }, text);

function decodePart(part) {
	try {
		return decodeURIComponent(part);
	} catch {
		return part;
	}
}

export class View {
	constructor() {
		const [, path, query] = location.hash.match(/^#?\/?([^?]*)\??(.*)$/s);
		this.root = el("div.view");
		this.parts = path.split("/").filter(Boolean).map(decodePart);
		this.params = Object.fromEntries(new URLSearchParams(query));
		this.isOpen = true;
		this.errors = new Map();
		this.banner = el("p.banner", { role: "alert", hidden: true });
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

	// Without a name it is the section's own page.  `tabs` is { text: parts below the section }.
	heading(name, tabs) {
		const [top, ...here] = this.parts, title = this.title = name ?? this.section;
		const tab = ([text, parts], i) => navLink(text, [top, ...parts], href(parts) === href(here), { id: `tab-${i}` });
		this.root.append(el("div.heading", name && link(this.section, [top]), el("h1", { tabIndex: -1 }, title)));
		if (tabs) this.root.append(el("nav.tabs", { ariaLabel: title }, Object.entries(tabs).map(tab)));
		this.root.append(this.banner);
	}

	// Shows an error until the same source reports none.
	report(source, error) {
		if (error) this.errors.set(source, error.message);
		else this.errors.delete(source);
		const text = [...new Set(this.errors.values())].join(" ");
		patch(this.banner, text);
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
