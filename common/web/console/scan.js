// Reads a topic through /v1/search.  One request does a bounded amount of work, so the page keeps
// the position in each partition and asks again.
import { get, sleep } from "./api.js";

const RANGES_MAX = 64, WINDOW_MAX = 100000, RESPONSE_MESSAGES = 200, STALLS_MAX = 5, STALL_MS = 1000;

class Reader {
	constructor(topic, text) {
		Object.assign(this, { topic, text, pending: [], scanned: 0, undecoded: 0, stalls: 0, errors: new Map() });
	}

	// Reads some of the pending ranges, { partition, from, to }, and returns the messages that match.
	// A range that fails is dropped, and its error is kept.
	async read() {
		const ranges = this.pending.slice(0, RANGES_MAX), { topic, text } = this;
		const { partitions, scanned, undecoded } = await get("search",
			{ topic, text, decode: true, count: RESPONSE_MESSAGES, ranges: ranges.map((r) => `${r.partition}:${r.from}-${r.to}`).join() });
		// A leader returns nothing while a quota throttles the user.
		this.stalls = partitions.every((p, i) => !p.error && p.next === ranges[i].from) ? this.stalls + 1 : 0;
		if (this.stalls) await sleep(STALL_MS);
		this.pending.splice(0, ranges.length);
		this.scanned += scanned;
		this.undecoded += undecoded;
		partitions.forEach((p, i) => {
			ranges[i].from = p.next;
			if (p.error || this.stalls >= STALLS_MAX) this.errors.set(p.partition, p.error ?? "Its leader returns no records.");
			else if (p.next < ranges[i].to) this.pending.push(ranges[i]);
		});
		return partitions.flatMap((p) => p.messages.map((m) => ({ ...m, partition: p.partition })));
	}
}

// Goes through ranges from one end, by the same number of offsets in every partition, so that the
// results come from all of them.  That window widens while few records match.
export class Scan extends Reader {
	constructor(topic, text, ranges, isBackward, wanted) {
		super(topic, text);
		Object.assign(this, { ranges: ranges.filter((r) => r.from < r.to), isBackward, wanted, window: 0, found: 0 });
	}

	get isDone() {
		return !this.pending.length && !this.ranges.length;
	}

	openWindow() {
		if (!this.window) this.window = Math.ceil(this.wanted / this.ranges.length);
		else if (this.found < this.wanted / 4) this.window = Math.min(4 * this.window, WINDOW_MAX);
		this.found = 0;
		this.pending = this.ranges.map((r) => {
			const n = Math.min(this.window, r.to - r.from), from = this.isBackward ? r.to - n : r.from;
			if (this.isBackward) r.to -= n;
			else r.from += n;
			return { partition: r.partition, from, to: from + n };
		});
	}

	async read() {
		if (!this.pending.length) this.openWindow();
		const messages = await super.read();
		this.found += messages.length;
		this.ranges = this.ranges.filter((r) => r.from < r.to && !this.errors.has(r.partition));
		return messages;
	}
}

// Follows the ends of the partitions.  If they grow faster than `roundMax` offsets between two
// calls of follow(), it skips to the newest ones and counts the others.
export class Tail extends Reader {
	constructor(topic, text, partitions, roundMax) {
		super(topic, text);
		Object.assign(this, { roundMax, skipped: 0, positions: new Map() });
		for (const p of partitions) this.positions.set(p.partition, { partition: p.partition, from: p.stable });
	}

	follow(partitions) {
		const behind = [];
		this.errors.clear();
		for (const p of partitions) {
			if (!this.positions.has(p.partition)) this.positions.set(p.partition, { partition: p.partition, from: 0 });
			const range = this.positions.get(p.partition);
			if (p.error) {
				this.errors.set(p.partition, p.error);
				continue;
			}
			Object.assign(range, { from: Math.max(range.from ?? p.stable, p.start), to: p.stable });
			if (range.from < range.to) behind.push(range);
		}
		const isTooMany = behind.reduce((sum, r) => sum + r.to - r.from, 0) > this.roundMax;
		for (const range of isTooMany ? behind : []) {
			const from = Math.max(range.from, range.to - Math.ceil(this.roundMax / behind.length));
			this.skipped += from - range.from;
			range.from = from;
		}
		this.pending = behind;
	}
}
