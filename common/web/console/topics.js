// The list of topics, and one topic with its partitions.
import { session } from "./api.js";
import { chart, recordRate, sparkline } from "./chart.js";
import { showConfigs } from "./configs.js";
import { badge, el, link, patch, stat } from "./dom.js";
import { bytesPerSecond, count, perSecond, size, span } from "./format.js";
import { showMessages } from "./messages.js";
import { Table, column, nameColumn, numberColumn } from "./table.js";
import { href, topicLink } from "./view.js";

const CENTURY_MS = 3.2e12;
const isInternal = (t) => t.name.startsWith("__");

function describeRetention({ retention: r }) {
	if (!r) return "–";
	const limits = r.delete ? [r.ms >= 0 && r.ms < CENTURY_MS && span(r.ms), r.bytes >= 0 && `${size(r.bytes)} per partition`] : [];
	return [r.compact && "compacted", ...limits].filter(Boolean).join(", ") || "forever";
}

function retentionMs({ retention: r }) {
	return r && (r.delete && r.ms >= 0 ? r.ms : Number.MAX_VALUE);
}

function healthBadge(t) {
	if (t.without_leader) return badge(`${count(t.without_leader)} offline`, "bad");
	return t.under_replicated ? badge(`${count(t.under_replicated)} under-replicated`, "warn") : badge("in sync");
}

const describeSize = (t, bytes = t.bytes, isPartial = t.without_size) =>
	t.without_size === t.partition_count ? size() : (isPartial ? "≥ " : "") + size(bytes);

// There are no rates while a broker does not respond, because it may lead the topic's partitions.
function addRates(t, { time_ms, brokers, whole }) {
	if (!whole) return t;
	for (const counter of ["bytes_in", "bytes_out", "records_in"])
		t[`${counter}_rate`] = recordRate(`topic ${counter} ${t.name}`, t[counter], time_ms, brokers.join());
	return t;
}

function showList(view) {
	const table = new Table(view, {
		title: "All topics", sort: "Topic", text: (t) => t.name,
		empty: session.cluster.limited ? "Your ACLs allow no topic." : "There are no topics yet: weir topics create NAME",
		columns: [
			nameColumn("Topic", (t) => `${Number(isInternal(t))} ${t.name}`,
				(t) => [topicLink(t.name), isInternal(t) && badge("internal"), t.read_only_in && badge("read-only")]),
			numberColumn("Partitions", "partition_count"),
			numberColumn("Replicas", "replication_factor"),
			{ ...numberColumn("Size", "bytes"), cell: describeSize },
			numberColumn("Records in", "records_in_rate", perSecond),
			numberColumn("Produced", "bytes_in_rate", bytesPerSecond),
			{ title: "", className: "trend", cell: (t) => sparkline(`topic bytes_in ${t.name}`) },
			numberColumn("Consumed", "bytes_out_rate", bytesPerSecond),
			column("Retention", retentionMs, describeRetention),
			column("Health", (t) => -t.without_leader * 1e6 - t.under_replicated, healthBadge),
		],
	});
	view.heading("Topics");
	view.root.append(table.node);
	view.poll("topics", {}, (response) => table.show(response.topics.map((t) => addRates(t, response)),
		response.filtered && "as far as your ACLs allow", !response.whole && "a broker does not respond, so figures are incomplete"));
}

function partitionTable(view, topic) {
	const { limited, node } = session.cluster;
	const replica = (p, id) => el("i", { className: id === p.leader ? "leader" : p.isr.includes(id) ? "sync" : "out" }, id);
	const trouble = (p) => p.leader < 0 ? badge("no leader", "bad")
		: p.isr.length < p.replicas.length ? badge(`${p.replicas.length - p.isr.length} out of sync`, "warn") : badge("in sync");
	return new Table(view, {
		title: "Partitions", sort: "Partition",
		columns: [
			column("Partition", (p) => p.partition),
			column("Leader", (p) => p.leader, (p) => p.leader < 0 ? "none" : `Broker ${p.leader}`),
			{ title: "Replicas", className: "replicas", cell: (p) => p.replicas.map((id) => replica(p, id)) },
			numberColumn("Start offset", "start"), numberColumn("End offset", "end"), numberColumn("Size", "bytes", size),
			column("Health", (p) => p.leader < 0 ? -1e6 : p.isr.length - p.replicas.length, trouble),
			{ title: "", className: "links", cell: (p) => [
				node.messages && link("Messages", href(["topics", topic, "messages"], { partition: p.partition })),
				!limited && link("History", href(["overview"], { partition: `${topic}-${p.partition}` }))] },
		],
	});
}

function showSummary(view, topic) {
	const stats = el("div", "stats"), charts = el("div", "charts"), table = partitionTable(view, topic);
	let partitions = null, offsets = [];
	const drawTable = () => partitions && table.show(partitions.map((p) => ({ ...offsets[p.partition], ...p })));
	view.root.append(stats, charts, table.node);
	view.poll("topic", { topic }, (t) => {
		addRates(t, t);
		patch(stats, [stat("Partitions", count(t.partition_count)), stat("Replicas", t.replication_factor), stat("Size", describeSize(t)),
			stat("With all replicas", describeSize(t, t.disk_bytes, t.without_size || !t.whole)), stat("Retention", describeRetention(t)), stat("Health", healthBadge(t)),
			t.read_only_in && stat("Read-only in mirror", t.read_only_in)]);
		patch(charts, [chart("Records in", `topic records_in ${topic}`, t.records_in_rate, perSecond),
			chart("Produced", `topic bytes_in ${topic}`, t.bytes_in_rate, bytesPerSecond),
			chart("Consumed", `topic bytes_out ${topic}`, t.bytes_out_rate, bytesPerSecond)]);
		partitions = t.partitions;
		drawTable();
	});
	view.poll("offsets", { topic }, (response) => {
		offsets = response.partitions;
		drawTable();
	});
}

export function showTopics(view) {
	const [, topic, tab] = view.parts, here = ["topics", topic];
	if (topic === undefined) return showList(view);
	view.heading(topic, "Topics", [["Summary", here], ["Messages", [...here, "messages"]], ["Configs", [...here, "configs"]]]);
	if (tab === "messages") showMessages(view, topic);
	else if (tab === "configs") showConfigs(view, { topic });
	else showSummary(view, topic);
}
