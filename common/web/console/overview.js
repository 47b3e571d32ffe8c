// The overview, for incidents: brokers, every partition's replicas and the timeline, now or in the past.
import { brokerAddress, brokerLoad, isInService, replicaBox } from "./brokers.js";
import { showGroupTable } from "./groups.js";
import { log, readNewer, readOlder, rewind, untilNews } from "./metadata_log.js";
import { drawPartition } from "./partition.js";
import { drawTimeline } from "./timeline.js";
import { $, addRates, badge, button, clock, cluster, count, el, get, isBroker, offerAction, patch, trafficCharts } from "./ui.js";

const ROW_HEIGHT = 28, EVENTS_STEP = 200, GROUP_ROWS = 10;
const state = {
	view: null,                // null: another view is open
	rows: [], offset: -1,      // all partitions, as of this offset of the metadata log
	moment: null,              // the last event of the past that is shown; null: now
	all: [], shown: [],        // the partitions at that moment; those that pass the filter
	filter: "", eventsMax: EVENTS_STEP, loadAt: 0,
};

// ---- brokers

function brokerCard(b) {
	return el(isInService(b) || b.state === "?" ? "div.broker" : "div.broker.away",
		el("span", b.state), el("b", `Broker ${b.id}`), el("p", brokerAddress(b)), el("p", brokerLoad(b)),
		b.state === "held" && button("Unfence …", () => offerAction(`Unfence broker ${b.id}`, ["brokers", "unfence", b.id], "unfence", { broker: b.id })));
}

function rewindBroker(b) {
	const { fenced } = rewind(`broker ${b.id}`, { fenced: b.state === "fenced" || b.state === "held" }, state.moment);
	const own = state.all.filter((p) => p.replicas?.includes(b.id));
	return { ...b, state: fenced === undefined ? "?" : fenced ? "fenced" : "up", replicas: own.length,
		leaders: own.filter((p) => p.leader === b.id).length, out_of_sync: own.filter((p) => p.isr && !p.isr.includes(b.id)).length };
}

function drawBrokers() {
	const { brokers, partitions } = cluster;
	patch($("brokers"), (state.moment ? brokers.map(rewindBroker) : brokers).map(brokerCard));
	patch($("controllers"), "Controllers ", cluster.controllers.map((c) => badge(`${c.id} ${c.state}`, { active: "good", silent: "bad" }[c.state])));
	$("balance").hidden = !partitions.not_preferred || partitions.under_replicated > 0 || !!state.moment;
	patch($("balance"), `Move ${count(partitions.not_preferred)} back to the preferred leader …`);
}

function drawTraffic(total) {
	addRates("cluster", total, total.time_ms, total.brokers.map((b) => b.id).join());
	patch($("traffic"), trafficCharts("cluster", total));
}

// ---- partitions

const isKnown = (p) => p.leader !== undefined && p.isr && p.replicas;

function findTrouble(p) {
	if (!isKnown(p)) return [4, "before the log begins"];
	if (p.leader < 0) return [0, "no leader"];
	if (p.isr.length < Math.min(p.topic.min_insync_replicas || 1, p.replicas.length)) return [1, "refuses acks=all"];
	if (p.isr.length < p.replicas.length) return [2, `${p.replicas.length - p.isr.length} out of sync`];
	return [3, ""];
}

const replicaCell = (p, broker) => isKnown(p) && p.replicas.includes(broker) ? replicaBox(p, broker) : el("span");

// Only the rows in sight are in the page.  The focus stays with its partition when they move.
function drawRows() {
	if (!state.view) return;
	const first = Math.max(Math.floor($("grid").scrollTop / ROW_HEIGHT) - 5, 0), n = Math.ceil($("grid").clientHeight / ROW_HEIGHT) + 10;
	const focused = $("rows").contains(document.activeElement) && document.activeElement.title;
	const open = (p) => state.view.go({ ...state.view.params, partition: p.name });
	$("rows").style.transform = `translateY(${first * ROW_HEIGHT}px)`;
	patch($("rows"), state.shown.slice(first, first + n).map((p) => el("div.row",
		el("span", button([el("span", p.topic.name), `-${p.number}`], () => open(p), { title: `Details of ${p.name}` })),
		cluster.brokers.map((b) => replicaCell(p, b.id)), el("span.trouble", p.trouble))));
	if (focused) [...$("rows").querySelectorAll("button")].find((b) => b.title === focused)?.focus({ preventScroll: true });
}

function drawPartitions() {
	state.all = state.moment ? state.rows.map((p) => rewind(p.name, p, state.moment)).filter(Boolean) : [...state.rows];
	for (const p of state.all) [p.rank, p.trouble] = findTrouble(p);
	state.all.sort((a, b) => a.rank - b.rank || a.isInternal - b.isInternal);    // stable: topics stay in their order
	state.shown = state.all.filter((p) => p.name.includes(state.filter));
	const unhealthy = state.shown.filter((p) => p.rank < 3).length;
	$("counted").textContent = `${unhealthy ? `${count(unhealthy)} unhealthy of ` : ""}${count(state.shown.length)}` +
		(state.isFiltered ? "; ACLs hide some topics" : "");
	patch($("columns"), el("span", "Partition"), cluster.brokers.map((b) => el("span", b.id)));
	$("space").style.height = `${state.shown.length * ROW_HEIGHT}px`;
	drawRows();
}

// ---- the whole

function drawTime() {
	const at = state.moment ? log.moments.findIndex((e) => e.offset >= state.moment.offset) : log.moments.length;
	Object.assign($("when"), { max: log.moments.length, value: at });
	$("when").ariaValueText = $("moment").textContent = state.moment ? `as at ${clock(state.moment.time_ms, true)}` : "now";
	$("time").className = state.moment ? "past" : "";
	$("now").disabled = !state.moment;
}

function draw() {
	if (!state.view) return;
	const { at } = state.view.params;
	state.moment = at && log.moments.find((e) => e.offset >= at) || null;
	drawPartitions();
	drawBrokers();
	drawTimeline(state, goTo, setFilter);
	drawTime();
}

function drawAll() {
	draw();
	const name = state.view?.params.partition;
	if (state.rows.length || !name) drawPartition(state.rows.find((p) => p.name === name));
}

// The past and a partition's leaders need the older part of the log.
async function readPast() {
	const { at, partition } = state.view?.params ?? {}, from = log.from;
	if (!(at || partition) || from <= log.start || !await readOlder() || log.from === from) return;
	drawAll();
}

function goTo(moment) {
	const isFirstStep = !state.moment;
	state.view.remember({ at: moment && String(moment.offset) });
	draw();
	if (isFirstStep) readPast();
}

function setFilter(text) {
	$("filter").value = text;
	state.filter = text.trim();
	state.view.remember({ filter: state.filter });
	$("grid").scrollTop = 0;
	draw();
}

// Runs beside the verdict, which must not wait for it, and at most half of the time.
async function load() {
	const began = performance.now(), isFirst = state.offset < 0;
	state.loadAt = Infinity;
	try {
		const { topics, filtered, metadata_offset: offset } = await get("partitions");
		state.isFiltered = filtered;
		state.rows = topics.flatMap((topic) => topic.partitions.map((p, number) =>
			({ ...p, topic, number, name: `${topic.name}-${number}`, isInternal: topic.name.startsWith("__") })));
		if (state.view && !state.moment) drawPartitions();
		if (await readNewer(offset)) state.offset = offset;
		drawAll();
		if (isFirst) readPast();
	} finally {
		state.loadAt = 2 * performance.now() - began;
	}
}

// Follows a new response of /v1/cluster.
export function updateOverview() {
	if (!state.view) return;
	if (!state.moment) drawBrokers();
	if (cluster.metadata_offset !== state.offset && performance.now() >= state.loadAt) load().catch(() => { });
}

export function showOverview(view) {
	state.view = view;
	$("filter").value = state.filter = view.params.filter ?? "";
	$("overview").hidden = false;
	if (isBroker()) {
		view.root.append(view.banner);
		showGroupTable(view, GROUP_ROWS);
		view.poll("brokers", {}, drawTraffic);
	}
	drawAll();
	readPast();
	updateOverview();
}

export function closeOverview() {
	state.view = state.moment = null;
	$("overview").hidden = true;
	$("time").className = "";
	drawAll();
}

$("filter").oninput = () => setFilter($("filter").value);
$("grid").onscroll = window.onresize = drawRows;
$("older").onclick = () => {
	state.eventsMax += EVENTS_STEP;
	readOlder(untilNews).then(draw);
};
$("when").oninput = () => goTo(log.moments[$("when").value]);
$("now").onclick = () => goTo(null);
$("balance").onclick = () => offerAction("Elect the preferred leaders", ["leaders", "balance"], "balance");
$("partition").onclose = () => {
	if (!$("partition").open) state.view?.remember({ partition: "" });
};
document.addEventListener("keydown", (e) => {
	if (e.key !== "Escape" || !state.view || document.querySelector("dialog[open]")) return;
	state.view.remember({ at: "" });
	setFilter("");
});
