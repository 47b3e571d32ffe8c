// A topic's messages: search and live tail, over all partitions or one.
import { field, positionForm } from "./form.js";
import { messageItem } from "./message.js";
import { Scan, Tail } from "./scan.js";
import { button, card, cluster, el, get, input, isRefusal, list, numberRuns, patch, plural, sleep } from "./ui.js";

const PAGE = 50, PAGE_MAX = 500, KEPT_MAX = 1000, SEARCH_MS = 20000;
const TAIL_MS = 1000, TAIL_ROUND = 200, TAIL_ROUND_FILTERED = 20000;

function searchForm(view, live) {
	const text = input("text", { type: "search", value: view.params.text ?? "", maxLength: 200, placeholder: "Text in key, value or headers  ( / )" });
	return positionForm(view, field("Search", text), "from", "Start at", { "": "Newest", oldest: "Oldest", time: "Time", offset: "Offset" },
		[el("button.primary", { id: "search" }, "Search"), live],
		(position) => view.go({ text: text.value, ...position, live: !position.from && view.params.live || "" }));
}

class MessagePage {
	constructor(view, topic) {
		Object.assign(this, { view, topic, messages: [], isBackward: !["oldest", "time", "offset"].includes(view.params.from) });
		this.live = button("Live tail", () => this.toggleLive(), { id: "live" });
		this.more = button("", () => this.isSearching ? this.deadline = 0 : this.search(), { id: "more", hidden: true });
		this.status = el("p.soft", { id: "progress" });
		this.list = el("ol", { id: "messages" });
		view.root.append(card(searchForm(view, this.live), this.status,
			el("div.message-head", el("span", "Time"), el("span.n", "Partition"), el("span.n", "Offset"), el("span", "Key"), el("span", "Value")),
			this.list, el("div.foot", this.more)));
	}

	async getPartitions(time_ms) {
		const { partition } = this.view.params, { partitions } = await get("offsets", { topic: this.topic, time_ms });
		this.partitions = partitions.filter((p) => !partition || p.partition === Number(partition));
		if (!this.partitions.length) throw new Error(`The topic has no partition ${partition}.`);
		return this.partitions;
	}

	async start() {
		const { text, from, at } = this.view.params, partitions = await this.getPartitions(from === "time" ? at : "");
		const first = (p) => Math.max(p.start, from === "offset" ? parseInt(at) || 0 : p.at_time ?? 0);
		const ranges = partitions.filter((p) => !p.error).map((p) => ({ partition: p.partition, from: first(p), to: p.stable }));
		this.scan = new Scan(this.topic, text, ranges, this.isBackward, PAGE);
		for (const p of partitions) if (p.error) this.scan.errors.set(p.partition, p.error);
		this.tail = new Tail(this.topic, text, partitions, text ? TAIL_ROUND_FILTERED : TAIL_ROUND);
		this.search();
		this.follow();
	}

	// Keeps the list in order without moving the items that are there, so an open one stays open.
	add(messages, isAtTop) {
		const sign = this.isBackward ? -1 : 1, byTime = this.partitions.length > 1;
		const fresh = messages.map((m) => ({ time: m.time_ms, offset: m.offset, node: messageItem(m) })), all = this.messages.concat(fresh);
		all.sort((a, b) => sign * (byTime && a.time - b.time || a.offset - b.offset));
		const excess = Math.max(all.length - KEPT_MAX, 0);
		for (const m of all.splice(isAtTop ? KEPT_MAX : 0, excess)) m.node.remove();
		this.isTrimmed ||= excess > 0;
		let next = this.list.firstChild;
		for (const { node } of this.messages = all) {
			if (node === next) next = next.nextSibling;
			else this.list.insertBefore(node, next);
		}
		this.draw();
	}

	draw() {
		const { scan, tail, view } = this, errors = new Map([...scan.errors, ...tail.errors]), undecoded = scan.undecoded + tail.undecoded;
		const waiting = this.partitions.filter((p) => p.stable < p.end).map((p) => p.partition);
		this.live.ariaPressed = String(!!view.params.live);
		this.more.hidden = scan.isDone;
		patch(this.more, this.isSearching ? "Stop" : view.params.text ? "Search further" : this.isBackward ? "Load older" : "Load newer");
		patch(this.status, list(" · ",
			`${plural(this.messages.length, "message")}${this.isTrimmed ? " kept" : ""}`,
			view.params.text && `${plural(scan.scanned + tail.scanned, "record")} searched`,
			undecoded && `${plural(undecoded, "record")} not decoded`,
			this.isSearching ? "searching …" : scan.isDone && `reached the ${this.isBackward ? "start" : "end"}`,
			view.params.live && "following new records",
			tail.skipped && `${plural(tail.skipped, "offset")} skipped to keep up`,
			waiting.length && `an open transaction holds back newer records (partition ${numberRuns(waiting)})`,
		));
		view.report("partitions", errors.size && new Error(`Partition ${numberRuns(errors.keys())} could not be read: ${[...errors.values()][0]}`));
	}

	// Reads until there is a page of results and the partitions are level, or its time is up.
	async search() {
		const { scan, view } = this;
		this.deadline = performance.now() + SEARCH_MS;
		this.isSearching = true;
		this.draw();
		view.report("search", null);
		try {
			for (let found = 0; view.isOpen && !scan.isDone && performance.now() < this.deadline && found < (scan.pending.length ? PAGE_MAX : PAGE);) {
				const messages = await scan.read();
				found += messages.length;
				this.add(messages, false);
			}
		} catch (error) {
			view.report("search", error);
		}
		this.isSearching = false;
		this.draw();
	}

	async follow() {
		const { tail, view } = this;
		for (let restMs = TAIL_MS; view.isOpen; await sleep(restMs)) {
			if (!view.params.live || !this.isBackward || document.hidden) continue;
			const began = performance.now();
			try {
				tail.follow(await this.getPartitions());
				while (tail.pending.length && view.isOpen && view.params.live) this.add(await tail.read(), true);
				view.report("tail", null);
			} catch (error) {
				view.report("tail", error);
				if (isRefusal(error)) view.remember({ live: "" });
			}
			this.draw();
			restMs = Math.max(TAIL_MS, performance.now() - began);
		}
	}

	toggleLive() {
		const { text, partition, live } = this.view.params;
		if (!this.isBackward || !this.scan) return this.view.go({ text, partition, live: 1 });
		this.view.remember({ live: live ? "" : "1" });
		this.draw();
	}
}

export function showMessages(view, topic) {
	if (!cluster.node.messages) view.report("messages", new Error("This broker shows no messages: http.messages.enable is false."));
	else new MessagePage(view, topic).start().catch((error) => view.report("messages", error));
}
