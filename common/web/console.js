// The console: asks /v1/cluster three times a second, and the rest when the metadata have changed.  Text
// that somebody else chose becomes text of the page, never markup.
"use strict";

const ASK_MS = 300, GROUPS_MS = 3000, PATIENCE_MS = 25000, ROW = 28, GROUPS_MAX = 200;
const EVENTS_STEP = 200, PAGES_MAX = 100, LEADERS_MAX = 100, MESSAGES = 20;
const $ = (id) => document.getElementById(id);
const state = {
	cluster: null, rows: [], offset: -1,    // now
	moment: null,                           // the last event of the past that is shown; null: now
	all: [], shown: [], filter: "", eventsMax: EVENTS_STEP,
	open: null,                             // the partition that is looked into
};
// Events of the metadata log from `from` to `end`, without gaps, oldest first; the log itself begins at `start`.
const log = { events: [], bySubject: new Map(), moments: [], start: 0, from: 0, end: 0, busy: Promise.resolve() };

function el(tag, className, text) {
	const e = document.createElement(tag);
	if (className) e.className = className;
	if (text !== undefined) e.textContent = text;
	return e;
}

function button(text, onclick, title = "") {
	return Object.assign(el("button", "", text), { type: "button", onclick, title });
}

// Only what has changed is drawn again: focus and selection stay where they are.
function fill(e, from, draw) {
	const key = JSON.stringify(from);
	if (e.drawn !== key) e.replaceChildren(...draw());
	e.drawn = key;
}

async function ask(path, query, how) {
	const answer = await fetch(`${location.origin}/v1/${path}?${new URLSearchParams(query)}`,
		{ signal: AbortSignal.timeout(PATIENCE_MS), ...how });
	if (!answer.ok) throw Object.assign(new Error((await answer.text()).trim()), { code: answer.status });
	return answer;
}

const get = async (path, query) => (await ask(path, query)).json();
const count = (n) => n.toLocaleString("en");
const pair = (name, value, className) => [el("dt", "", name), el("dd", className, value)];

function span(ms) {
	const s = Math.round(ms / 1000);
	return ms < 1000 ? `${Math.max(ms, 0)} ms` : s < 60 ? `${s} s` : s < 3600 ? `${Math.floor(s / 60)} min` : s < 172800 ? `${Math.floor(s / 3600)} h`
		: `${Math.floor(s / 86400)} days`;
}

const DAY = new Intl.DateTimeFormat("sv"), HOUR = new Intl.DateTimeFormat("sv", { timeStyle: "medium" });

function clock(ms, isExact) {
	if (!(ms >= 0 && ms <= 8.64e15)) return "";
	return (DAY.format(ms) === DAY.format() ? "" : `${DAY.format(ms)} `) + HOUR.format(ms) +
		(isExact ? `.${String(ms % 1000).padStart(3, "0")}` : "");
}

// Without TLS a browser has no clipboard for pages of other machines.
function copy(e) {
	getSelection().selectAllChildren(e);
	if (navigator.clipboard) navigator.clipboard.writeText(e.textContent);
	else document.execCommand("copy");
}

// ---- actions -------------------------------------------------------------------------------------

const shellWord = (w) => /^[\w.,:=/@+-]+$/.test(w) ? w : `'${w.replaceAll("'", "'\\''")}'`;

function offer(deed, words, action, query) {
	const isOn = state.cluster.node.actions;
	const tell = (className, textContent) => Object.assign($("outcome"), { className, textContent });
	$("deed").textContent = deed;
	$("command").textContent = `weir ${words.map(shellWord).join(" ")}`;
	tell("soft", isOn ? "This command does the same." : "This console is read-only: type the command, or set http.actions.enable on a broker.");
	$("run").hidden = $("run").disabled = !isOn;
	$("run").onclick = async () => {
		$("run").disabled = true;
		$("cancel").focus();
		try {
			tell("", await (await ask(`actions/${action}`, query, { method: "POST", headers: { "X-Weir-Action": "1" } })).text());
		} catch (e) {
			tell("critical", e.message);
		}
	};
	$("action").showModal();
}

// ---- the log, and the past -----------------------------------------------------------------------

// Pages from `before` back to `from`, as long as there are any and more() wants them.
async function readBack(from, before, more = () => true) {
	const pages = [];
	while (before > Math.max(from, log.start) && pages.length < PAGES_MAX && more(pages)) {
		const page = await get("events", { from, before });
		log.start = page.start;
		log.isFiltered ||= page.filtered;
		if (page.from >= before) break;
		pages.unshift(page.events);
		before = page.from;
	}
	return { events: pages.flat(), from: before };
}

// A moment is one decision, with all of its records.
function keep(events) {
	log.events = events;
	log.moments = events.filter((e, i) => e.time_ms !== events[i + 1]?.time_ms);
	log.bySubject = new Map(events.map((e) => [e.subject, []]));
	for (const e of events) if (Object.keys(e.sets).length) log.bySubject.get(e.subject).push(e);
}

// One reader at a time.  False: no controller answers.
const inTurn = (read) => log.busy = log.busy.then(read).then(() => true, () => false);
const isNews = (e) => e.type !== "partition";    // that a topic of a thousand partitions was made is one piece of news
const untilNews = (pages) => !pages[0]?.some(isNews);

const readNew = (end) => inTurn(async () => {
	const got = await readBack(log.end, end, log.end ? undefined : untilNews);
	const isJoined = got.from === log.end;
	keep(isJoined ? log.events.concat(got.events) : got.events);
	Object.assign(log, { from: isJoined ? log.from : got.from, end });
});

const readOld = (more) => inTurn(async () => {
	const got = await readBack(0, log.from, more);
	if (got.events.length) keep(got.events.concat(log.events));
	log.from = got.from;
});

// What was set later is undefined, unless the log has its value of then.
function then(subject, now) {
	const was = { ...now }, events = log.bySubject.get(subject) || [];
	for (const e of events) if (e.offset > state.moment.offset) {
		if (e.sets.created) return null;
		for (const key in e.sets) was[key] = undefined;
	}
	for (const e of events) if (e.offset <= state.moment.offset) Object.assign(was, e.sets);
	return was;
}

async function goTo(moment) {
	const isFirstStep = moment && !state.moment;
	state.moment = moment || null;
	draw();
	if (isFirstStep && await readOld()) draw();
}

function drawTime() {
	const at = state.moment ? log.moments.findIndex((e) => e.offset >= state.moment.offset) : log.moments.length;
	Object.assign($("when"), { max: log.moments.length, value: at });
	$("when").ariaValueText = $("moment").textContent = state.moment ? `as at ${clock(state.moment.time_ms, true)}` : "now";
	$("time").className = state.moment ? "past" : "";
	$("now").disabled = !state.moment;
}

// ---- the cluster ---------------------------------------------------------------------------------

function showVerdict(verdict, says, next) {
	document.body.className = verdict;
	if ($("verdict").textContent !== verdict) $("verdict").textContent = verdict;
	if ($("says").textContent !== says) $("says").textContent = says;
	$("next").hidden = !next;
	fill($("next").querySelector("code"), next, () => [next || ""]);
	document.title = `${verdict} · Weir`;
}

function brokerCard(b) {
	const card = el("div", ["up", "drained", "?"].includes(b.state) ? "broker" : "broker away");
	card.append(el("span", "", b.state), el("b", "", `Broker ${b.id}`),
		el("p", "", `${b.host || "?"}:${b.port}${b.rack ? `, rack ${b.rack}` : ""}`),
		el("p", "", `leads ${count(b.leaders)} of ${count(b.replicas)}` +
			(b.out_of_sync ? `, ${count(b.out_of_sync)} out of sync` : "")));
	if (b.state === "held")
		card.append(button("Unfence …", () => offer(`Unfence broker ${b.id}`, ["brokers", "unfence", b.id], "unfence", { broker: b.id })));
	return card;
}

function brokerThen(b) {
	const { fenced } = then(`broker ${b.id}`, { fenced: b.state === "fenced" || b.state === "held" });
	const own = state.all.filter((p) => p.replicas?.includes(b.id));
	return { ...b, state: fenced === undefined ? "?" : fenced ? "fenced" : "up", replicas: own.length,
		leaders: own.filter((p) => p.leader === b.id).length, out_of_sync: own.filter((p) => p.isr && !p.isr.includes(b.id)).length };
}

function drawBrokers() {
	const brokers = state.moment ? state.cluster.brokers.map(brokerThen) : state.cluster.brokers;
	const { not_preferred: n, under_replicated: short } = state.cluster.partitions;
	fill($("brokers"), brokers, () => brokers.map(brokerCard));
	$("balance").hidden = !n || short > 0 || !!state.moment;
	fill($("balance"), n, () => [`Move ${count(n)} back to the preferred leader …`]);
}

function showCluster(c) {
	const bad = c.checks.filter((f) => f.grade !== "ok").map((f) => f.check);
	state.cluster = c;
	showVerdict(c.verdict, c.says, c.next);
	$("checks").hidden = false;
	fill($("checks").firstChild, bad, () => [bad.length ? `Failing checks: ${bad.join(", ")}` : "All checks pass"]);
	fill($("checks").lastChild, c.checks, () => c.checks.flatMap((f) => pair(f.check, `${f.grade}: ${f.detail}`, f.grade)));
	if (!state.moment) drawBrokers();
	const about = `Cluster ${c.cluster_id} as ${c.node.role} ${c.node.id} sees it. Controller ${c.controller} is active. ` +
		`Weir ${c.node.version}.${c.principal ? ` You are ${c.principal}.` : ""}`;
	fill($("footer"), about, () => [about]);
}

// ---- partitions ----------------------------------------------------------------------------------

const isKnown = (p) => p.leader !== undefined && p.isr && p.replicas;

function troubleOf(p) {
	if (!isKnown(p)) return [4, "before the log begins"];
	if (p.leader < 0) return [0, "no leader"];
	if (p.isr.length < Math.min(p.topic.min_insync_replicas || 1, p.replicas.length)) return [1, "refuses acks=all"];
	if (p.isr.length < p.replicas.length) return [2, `${p.replicas.length - p.isr.length} out of sync`];
	return [3, ""];
}

async function loadPartitions() {
	const answer = await get("partitions");
	state.isFiltered = answer.filtered;
	state.rows = answer.topics.flatMap((topic) => topic.partitions.map((p, number) =>
		({ ...p, topic, number, name: `${topic.name}-${number}`, isOurs: topic.name.startsWith("__") })));
	if (!state.moment) drawPartitions();
	return answer.metadata_offset;
}

function drawPartitions() {
	state.all = state.moment ? state.rows.map((p) => then(p.name, p)).filter(Boolean) : [...state.rows];
	for (const p of state.all) [p.rank, p.trouble] = troubleOf(p);
	state.all.sort((a, b) => a.rank - b.rank || a.isOurs - b.isOurs);    // stable: topics stay in their order
	state.shown = state.all.filter((r) => r.name.includes(state.filter));
	const bad = state.shown.filter((r) => r.rank < 3).length;
	$("counted").textContent = `${bad ? `${count(bad)} unhealthy of ` : ""}${count(state.shown.length)}` +
		(state.isFiltered ? "; ACLs hide some topics" : "");
	$("columns").replaceChildren(el("span", "", "Partition"), ...state.cluster.brokers.map((b) => el("span", "", b.id)));
	$("space").style.height = `${state.shown.length * ROW}px`;
	drawRows();
}

function cell(p, broker) {
	if (!isKnown(p) || !p.replicas.includes(broker)) return el("span");
	const [className, text, title] = p.leader === broker ? ["leader", "L", "leads"]
		: p.isr.includes(broker) ? ["sync", "s", "in sync"] : ["out", "!", "out of sync"];
	const e = el("i", className, text);
	e.title = `Broker ${broker} ${title}`;
	return e;
}

// Puts in new children; a button with the focus hands it to the one that has its title.
function swap(e, children) {
	const title = e.contains(document.activeElement) && document.activeElement.title;
	e.replaceChildren(...children);
	if (title) [...e.querySelectorAll("button")].find((b) => b.title === title)?.focus({ preventScroll: true });
}

// Only the rows in sight are in the page.
function drawRows() {
	const first = Math.max(Math.floor($("grid").scrollTop / ROW) - 5, 0);
	const n = Math.ceil($("grid").clientHeight / ROW) + 10;
	$("rows").style.transform = `translateY(${first * ROW}px)`;
	swap($("rows"), state.shown.slice(first, first + n).map((p) => {
		const row = el("div", "row"), name = el("span");
		name.append(button("", () => openPartition(p.name), `Details of ${p.name}`));
		name.firstChild.append(el("span", "", p.topic.name), `-${p.number}`);    // a long name is cut, not its number
		row.append(name, ...state.cluster.brokers.map((b) => cell(p, b.id)), el("span", "trouble", p.trouble));
		return row;
	}));
}

// ---- timeline ------------------------------------------------------------------------------------

function eventItem(e) {
	const item = el("li", `${e.type}-type`), what = el("div");
	const when = button(clock(e.time_ms), () => goTo(log.moments.find((m) => m.offset >= e.offset)), `Go back to record ${e.offset}`);
	when.className = "when";
	what.append(button(e.subject, () => setFilter(state.filter === e.subject ? "" : e.subject), `Only ${e.subject}`), ` ${e.change}`);
	if (e.more) what.append(`; ${count(e.more)} more partitions of its topic changed, too`);
	if (e.cause) what.append(el("div", "cause", e.cause));
	item.append(when, what);
	return item;
}

// What befell many partitions of a topic for one reason is one line, unless they are looked for.
function folded(events) {
	const lines = new Map();
	for (const e of events) {
		const isOfMany = !state.filter && ["leader", "isr", "replicas"].includes(e.type);
		const key = isOfMany ? [e.time_ms, e.type, e.subject.replace(/\d+$/, ""), e.cause?.replace(/\d+/g, "")].join() : e.offset;
		if (lines.has(key)) lines.get(key).more++;
		else lines.set(key, { ...e, more: 0 });
	}
	return [...lines.values()];
}

function drawEvents() {
	const last = state.moment?.offset ?? Infinity;
	const all = folded(log.events.filter((e) => e.offset <= last && isNews(e) && e.subject.includes(state.filter))).reverse();
	swap($("events"), all.slice(0, state.eventsMax).map(eventItem));
	if (!all.length) $("events").append(el("li", "empty", "No events in this part of the log."));
	if (log.isFiltered) $("events").append(el("li", "empty", "ACLs hide some events."));
	$("older").hidden = log.from <= log.start && all.length <= state.eventsMax;
}

// ---- one partition -------------------------------------------------------------------------------

const opened = () => state.rows.find((p) => p.name === state.open);
const which = (p) => ({ topic: p.topic.name, partition: p.number });

// Each record that names a leader begins an epoch: they are counted back from today's.
function leaderRows(p, epochs) {
	const reigns = (log.bySubject.get(p.name) || []).filter((e) => "leader" in e.sets).reverse().slice(0, LEADERS_MAX);
	if (!reigns.length) reigns.push({ sets: p, cause: "since before the log begins" });
	return reigns.map((e, i) => {
		const row = el("tr"), isLed = e.sets.leader >= 0, from = epochs.find((x) => x.epoch === p.epoch - i)?.from;
		row.append(el("td", "", clock(e.time_ms, true)), el("td", isLed ? "" : "critical", isLed ? `Broker ${e.sets.leader}` : "nobody"),
			el("td", "n", p.epoch - i), el("td", "n", isLed ? from : undefined),
			el("td", "n", i ? span(reigns[i - 1].time_ms - e.time_ms) : "still"), el("td", "", e.sets.created ? "created" : e.cause));
		return row;
	});
}

async function drawPartition() {
	const p = opened();
	if (!p) return $("partition").close();
	$("elect").hidden = p.leader === p.replicas[0] || !p.isr.includes(p.replicas[0]);
	$("elect").textContent = `Elect broker ${p.replicas[0]} …`;
	$("configs").replaceChildren(...p.topic.configs?.length ? p.topic.configs.flatMap((c) => pair(c.name, c.value))
		: pair(p.topic.configs ? "All are the cluster's defaults." : "You are not authorized to see the configs."));
	const got = state.cluster.node.role === "broker" ? await get("epochs", which(p)).catch((e) => e) : {};
	if (p !== opened()) return;
	$("range").textContent = got.epochs ? `starts at offset ${got.start}, ends at ${got.end}` : got.message || "";
	$("leaders").replaceChildren(...leaderRows(p, got.epochs || []));
}

const note = (text) => $("messages").replaceChildren(el("li", "empty", text));

async function openPartition(name) {
	const { messages, role } = state.cluster.node;
	state.open = $("title").textContent = name;
	$("range").textContent = $("leaders").textContent = $("from").value = "";
	$("earlier").disabled = $("later").disabled = true;
	$("seek").hidden = !messages;
	note(messages ? "Press Show to load the newest messages." : role === "broker" ? "Messages are disabled on this broker." : "Only a broker's console shows messages.");
	$("partition").showModal();
	drawPartition();
	if (log.from > log.start && await readOld()) drawPartition();
}

// Text where it is text, else hexadecimal.
function readable(data) {
	if (!data) return "(null)";
	const bytes = Uint8Array.from(atob(data.base64), (c) => c.charCodeAt(0)), isCut = bytes.length < data.bytes;
	const text = new TextDecoder().decode(bytes, { stream: isCut });
	return (/[\0-\x08\x0e-\x1f\ufffd]/.test(text) ? `hex ${[...bytes].map((b) => b.toString(16).padStart(2, "0")).join(" ")}` : text) +
		(isCut ? ` … (${count(data.bytes)} bytes in all)` : "");
}

// Only where no digit is lost by it.
function pretty(text) {
	try {
		const value = JSON.parse(text);
		return JSON.stringify(value).replace(/\s/g, "") === text.replace(/\s/g, "") ? JSON.stringify(value, null, 2) : text;
	} catch {
		return text;
	}
}

function messageItem(m) {
	const item = el("li", m.aborted ? "aborted" : ""), all = el("details"), line = el("summary"), parts = el("dl");
	const key = readable(m.key), value = m.error || readable(m.value);
	line.append(el("b", "n", m.offset), el("span", "soft", clock(m.time_ms, true)), el("span", "data soft", m.key ? key : ""),
		el("span", m.error ? "critical" : "data", value.slice(0, 200)));
	parts.append(...m.aborted ? pair("transaction", "aborted") : [], ...pair("key", key), ...pair("value", pretty(value)),
		...(m.headers || []).flatMap((h) => pair(`header ${readable(h.key)}`, readable(h.value))));
	all.append(line, parts);
	item.append(all);
	return item;
}

// One answer ends with a segment or a megabyte: it may take several.
async function showMessages(where) {
	const p = opened();
	try {
		let page = await get("messages", { ...which(p), ...where, count: MESSAGES });
		const { from, start, messages } = page;
		for (let i = 0; i < MESSAGES && messages.length < MESSAGES && page.next < page.end && page.next > page.from; i++) {
			page = await get("messages", { ...which(p), offset: page.next, count: MESSAGES - messages.length });
			messages.push(...page.messages);
		}
		if (p.name !== state.open) return;
		$("messages").replaceChildren(...messages.map(messageItem));
		if (!messages.length) note(`No messages from offset ${from} on.`);
		Object.assign($("earlier"), { disabled: from <= start, onclick: () => showMessages({ offset: from - MESSAGES }) });
		Object.assign($("later"), { disabled: false, onclick: () => showMessages({ offset: page.next }) });
	} catch (e) {
		note(e.message);
	}
}

function seek(text) {
	const time_ms = Date.parse(/^\d+:/.test(text) ? `${DAY.format()} ${text}` : text.includes(":") ? text : `${text} 00:00`);
	if (/^\d*$/.test(text)) showMessages({ offset: text });
	else if (time_ms >= 0) showMessages({ time_ms });
	else note("That is neither an offset nor a time like 14:30 or 2026-03-01 14:30.");
}

// ---- groups --------------------------------------------------------------------------------------

function groupRow(g) {
	const row = el("tr");
	row.append(el("td", "", g.group), el("td", "", g.state), el("td", "n", count(g.members)),
		el("td", "n", g.lag === undefined ? "" : count(g.lag)),
		el("td", "n", g.lag && g.age_ms !== undefined ? span(g.age_ms) : ""),
		g.deleted_records ? el("td", "stuck", `${g.status}; ${count(g.deleted_records)} deleted unread`) : el("td", g.status, g.status));
	return row;
}

async function loadGroups() {
	if (state.cluster?.node.role !== "broker") return ASK_MS;
	const began = performance.now(), { groups, whole, filtered } = await get("groups");
	const late = groups.filter((g) => g.lag > 0).length;
	groups.sort((a, b) => (b.lag || 0) - (a.lag || 0) || a.group.localeCompare(b.group));
	$("groups").hidden = false;
	$("behind").textContent = `${count(groups.length)}${late ? `, ${count(late)} behind` : ""}` +
		(groups.length > GROUPS_MAX ? `; the ${GROUPS_MAX} that are furthest behind` : "") + (whole ? "" : "; some may be missing") +
		(filtered ? "; the lag leaves out topics that ACLs hide" : "");
	$("groups").querySelector("tbody").replaceChildren(...groups.slice(0, GROUPS_MAX).map(groupRow));
	return GROUPS_MS + Math.min(50 * (performance.now() - began), 9 * GROUPS_MS);
}

// ---- asking again and again ----------------------------------------------------------------------

function draw() {
	if (!state.cluster) return;
	drawPartitions();
	drawBrokers();
	drawEvents();
	drawTime();
}

let loadAt = 0;

// Beside the verdict, which must not wait for it; in large clusters not all the time.
async function load() {
	const began = performance.now();
	loadAt = Infinity;
	try {
		const offset = await loadPartitions();
		if (!await readNew(offset)) return;
		state.offset = offset;
		draw();
		if (state.open) drawPartition();
	} finally {
		loadAt = 2 * performance.now() - began;
	}
}

async function look() {
	showCluster(await get("cluster"));
	if (state.cluster.metadata_offset !== state.offset && performance.now() >= loadAt) load().catch(() => { });
	return ASK_MS;
}

// Who is refused is not asked for his password again and again.
function lookFailed(e) {
	if (e.code === 401 || e.code === 403) showVerdict("REFUSED", e.message, "");
	else showVerdict("SILENT", e.code ? e.message : "This node no longer responds; the data shown is stale.", "");
	return 3 * ASK_MS;
}

// step() and failed() say how long to rest.
async function repeat(step, failed) {
	if (document.body.className !== "REFUSED") setTimeout(repeat, document.hidden ? ASK_MS : await step().catch(failed), step, failed);
}

function setFilter(text) {
	$("filter").value = text;
	state.filter = text.trim();
	$("grid").scrollTop = 0;
	draw();
}

$("filter").oninput = () => setFilter($("filter").value);
$("grid").onscroll = window.onresize = drawRows;
$("older").onclick = () => {
	state.eventsMax += EVENTS_STEP;
	readOld(untilNews).then(draw);
};
$("when").oninput = () => goTo(log.moments[$("when").value]);
$("now").onclick = () => goTo(null);
$("next").querySelector("button").onclick = () => copy($("next").querySelector("code"));
$("copy").onclick = () => copy($("command"));
$("cancel").onclick = () => $("action").close();
$("close").onclick = () => $("partition").close();
$("partition").onclose = () => { if (!$("partition").open) state.open = null; };
$("balance").onclick = () => offer("Elect the preferred leaders", ["leaders", "balance"], "balance");
$("elect").onclick = () => offer(`Elect the preferred leader of ${state.open}`, ["leaders", "elect", state.open], "elect", which(opened()));
$("configure").onsubmit = (e) => {
	const topic = opened().topic.name, [, name, value] = $("setting").value.match(/^\s*(.*?)\s*=\s*(.*)$/);
	e.preventDefault();
	offer(`Change a config of ${topic}`, ["configs", "set", `topics/${topic}`, `${name}=${value}`], "configure", { topic, name, value });
};
$("seek").onsubmit = (e) => {
	e.preventDefault();
	seek($("from").value.trim());
};
document.onkeydown = (e) => {
	if (document.querySelector("dialog[open]")) return;
	if (e.key === "/" && document.activeElement !== $("filter")) {
		e.preventDefault();
		$("filter").focus();
	} else if (e.key === "Escape") {
		state.moment = null;
		setFilter("");
	}
};
repeat(look, lookFailed);
repeat(loadGroups, () => GROUPS_MS);
