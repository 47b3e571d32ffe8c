// The overview's list of events.
import { isNews, log } from "./metadata_log.js";
import { $, button, clock, count, el, patch } from "./ui.js";

// Folds the changes of a topic's partitions that have one cause into one line.
function foldEvents(events, isFiltered) {
	const lines = new Map();
	for (const e of events) {
		const isOfMany = !isFiltered && ["leader", "isr", "replicas"].includes(e.type);
		const key = isOfMany ? [e.time_ms, e.type, e.subject.replace(/\d+$/, ""), e.cause?.replace(/\d+/g, "")].join() : e.offset;
		if (lines.has(key)) lines.get(key).more++;
		else lines.set(key, { ...e, more: 0 });
	}
	return [...lines.values()];
}

export function drawTimeline({ moment, filter, eventsMax }, goTo, setFilter) {
	const last = moment?.offset ?? Infinity;
	const events = foldEvents(log.events.filter((e) => e.offset <= last && isNews(e) && e.subject.includes(filter)), filter).reverse();
	const item = (e) => el("li", { className: `${e.type}-type` },
		button(clock(e.time_ms), () => goTo(log.moments.find((m) => m.offset >= e.offset)), { title: `Go back to record ${e.offset}` }),
		el("div", button(e.subject, () => setFilter(filter === e.subject ? "" : e.subject), { title: `Only ${e.subject}` }), ` ${e.change}`,
			e.more > 0 && `; ${count(e.more)} more partitions of its topic changed, too`, !!e.cause && el("div.cause", e.cause)));
	patch($("events"), events.slice(0, eventsMax).map(item),
		!events.length && el("li.empty", "No events in this part of the log."),
		log.isFiltered && el("li.empty", "ACLs hide some events."));
	$("older").hidden = log.from <= log.start && events.length <= eventsMax;
}
