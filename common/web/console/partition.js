// The overview's dialog for one partition: its leaders over time, and its topic's own configs.
import { configForm } from "./configs.js";
import { log } from "./metadata_log.js";
import { $, clock, el, get, isBroker, link, messagesLink, offerAction, pair, patch, span } from "./ui.js";

const LEADERS_MAX = 100;
let shown = null;

// Each record that names a leader begins an epoch, so epochs are counted back from the current one.
function leaderRows(p, epochs) {
	const terms = (log.bySubject.get(p.name) || []).filter((e) => "leader" in e.sets).reverse().slice(0, LEADERS_MAX);
	if (!terms.length) terms.push({ sets: p, cause: "since before the log begins" });
	return terms.map((e, i) => {
		const isLed = e.sets.leader >= 0, from = epochs.find((x) => x.epoch === p.epoch - i)?.from;
		return el("tr", el("td", clock(e.time_ms, true)), isLed ? el("td", `Broker ${e.sets.leader}`) : el("td.critical", "none"),
			el("td.n", p.epoch - i), el("td.n", isLed && from),
			el("td.n", i ? span(terms[i - 1].time_ms - e.time_ms) : "still"), el("td", e.sets.created ? "created" : e.cause));
	});
}

// Without a partition it closes the dialog.
export async function drawPartition(p) {
	if (p?.name !== shown?.name) $("range").textContent = $("leaders").textContent = "";
	shown = p;
	if (!p) return $("partition").close();
	const { name: topic, configs } = p.topic, query = { topic, partition: p.number };
	$("title").textContent = p.name;
	$("elect").hidden = p.leader === p.replicas[0] || !p.isr.includes(p.replicas[0]);
	$("elect").textContent = `Elect broker ${p.replicas[0]} …`;
	$("elect").onclick = () => offerAction(`Elect the preferred leader of ${p.name}`, ["leaders", "elect", p.name], "elect", query);
	patch($("related"), isBroker() && [link("Topic", ["topics", topic]), messagesLink("Messages", topic, { partition: p.number }), link("All configs", ["topics", topic, "configs"])]);
	patch($("configs"), configs?.length ? configs.flatMap((c) => pair(c.name, c.value))
		: pair(configs ? "All are the cluster's defaults." : "You are not authorized to see the configs."));
	if (!$("partition").open) $("partition").showModal();
	const got = isBroker() ? await get("epochs", query).catch((error) => error) : {};
	if (p !== shown) return;
	$("range").textContent = got.epochs ? `starts at offset ${got.start}, ends at ${got.end}` : got.message || "";
	patch($("leaders"), leaderRows(p, got.epochs || []));
}

$("close").onclick = () => $("partition").close();
$("partition").querySelector(".bar:last-of-type").append(configForm(() => shown.topic.name, "partition-setting"));
