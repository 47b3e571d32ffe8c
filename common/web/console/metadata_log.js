// The events of the metadata log, from which the overview reconstructs the past.
import { get } from "./api.js";

const PAGES_MAX = 100;

// The events from offset `from` to `end`, without gaps, oldest first.  The log itself begins at `start`.
export const log = { events: [], bySubject: new Map(), moments: [], start: 0, from: 0, end: 0, busy: Promise.resolve() };

// Reads pages from `before` back to `from`, as long as there are any and wantsMore() agrees.
async function readBack(from, before, wantsMore = () => true) {
	const pages = [];
	while (before > Math.max(from, log.start) && pages.length < PAGES_MAX && wantsMore(pages)) {
		const page = await get("events", { from, before });
		log.start = page.start;
		log.isFiltered ||= page.filtered;
		if (page.from >= before) break;
		pages.unshift(page.events);
		before = page.from;
	}
	return { events: pages.flat(), from: before };
}

// A moment is the last record of one decision.
function keepEvents(events) {
	log.events = events;
	log.moments = events.filter((e, i) => e.time_ms !== events[i + 1]?.time_ms);
	log.bySubject = new Map(events.map((e) => [e.subject, []]));
	for (const e of events) if (Object.keys(e.sets).length) log.bySubject.get(e.subject).push(e);
}

// Runs one read at a time.  The result is false if no controller responds.
const readInTurn = (read) => log.busy = log.busy.then(read).then(() => true, () => false);

// The creation of a topic is news; that of each of its partitions is not.
export const isNews = (e) => e.type !== "partition";
export const untilNews = (pages) => !pages[0]?.some(isNews);

export const readNewer = (end) => readInTurn(async () => {
	const got = await readBack(log.end, end, log.end ? undefined : untilNews);
	const isJoined = got.from === log.end;
	keepEvents(isJoined ? log.events.concat(got.events) : got.events);
	Object.assign(log, { from: isJoined ? log.from : got.from, end });
});

export const readOlder = (wantsMore) => readInTurn(async () => {
	const got = await readBack(0, log.from, wantsMore);
	if (got.events.length) keepEvents(got.events.concat(log.events));
	log.from = got.from;
});

// Returns a broker or partition as it was at a moment, or null if it did not exist.  A field that
// changed later is undefined, unless the log has its earlier value.
export function rewind(subject, now, moment) {
	const was = { ...now }, events = log.bySubject.get(subject) || [];
	for (const e of events) if (e.offset > moment.offset) {
		if (e.sets.created) return null;
		for (const key in e.sets) was[key] = undefined;
	}
	for (const e of events) if (e.offset <= moment.offset) Object.assign(was, e.sets);
	return was;
}
