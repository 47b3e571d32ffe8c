// The list of topics, and one topic with its partitions.
import { replicaBox } from "./brokers.js";
import { showConfigs } from "./configs.js";
import { showCreate, showProduce } from "./form.js";
import { showGroupTable } from "./groups.js";
import { showMessages } from "./messages.js";
import { Table, addFigures, addRates, badge, button, bytesPerSecond, cluster, column, count, extraColumn, link, list, messagesLink, nameColumn, numberColumn, perSecond, size, span, sparkline, topicLink, trafficCharts } from "./ui.js";

const CENTURY_MS = 3.2e12;
const isInternal = (t) => t.name.startsWith("__");

function describeRetention({ retention: r }) {
	if (!r) return "–";
	const limits = r.delete ? [r.ms >= 0 && r.ms < CENTURY_MS && span(r.ms), r.bytes >= 0 && `${size(r.bytes)} per partition`] : [];
	return list(", ", r.compact && "compacted", ...limits) || "forever";
}

function retentionMs({ retention: r }) {
	return r && (r.delete && r.ms >= 0 ? r.ms : Number.MAX_VALUE);
}

function healthBadge(t) {
	if (t.without_leader) return badge(`${count(t.without_leader)} offline`, "bad");
	return t.under_replicated ? badge(`${count(t.under_replicated)} under-replicated`, "warn") : badge("in sync");
}

const describeSize = (bytes, t, isPartial = t.without_size) =>
	t.without_size === t.partition_count ? size() : (isPartial ? "≥ " : "") + size(bytes);

// There are no rates while a broker does not respond, because it may lead the topic's partitions.
function addTopicRates(t, { time_ms, brokers, whole }) {
	if (whole) addRates(`topic ${t.name}`, t, time_ms, brokers.join());
	return t;
}

function showList(view) {
	view.heading();
	const table = new Table(view, {
		title: "All topics", sort: "Topic", text: (t) => t.name,
		empty: cluster.limited ? "Your ACLs allow no topic." : "There are no topics yet: weir topics create NAME",
		columns: [
			nameColumn("Topic", (t) => `${Number(isInternal(t))} ${t.name}`,
				(t) => [topicLink(t.name), isInternal(t) && badge("internal"), t.read_only_in && badge("read-only")]),
			numberColumn("Partitions", "partition_count"),
			numberColumn("Replicas", "replication_factor"),
			numberColumn("Size", "bytes", describeSize),
			numberColumn("Records in", "records_in_rate", perSecond),
			numberColumn("Produced", "bytes_in_rate", bytesPerSecond),
			extraColumn("trend", (t) => sparkline(`topic ${t.name} bytes_in`)),
			numberColumn("Consumed", "bytes_out_rate", bytesPerSecond),
			column("Retention", retentionMs, describeRetention),
			column("Health", (t) => -t.without_leader * 1e6 - t.under_replicated, healthBadge),
		],
	});
	table.node.firstChild.append(button("New topic", () => view.go({ new: 1 })));
	view.poll("topics", {}, (response) => table.show(response.topics.map((t) => addTopicRates(t, response)),
		response.filtered && "as far as your ACLs allow", !response.whole && "a broker does not respond, so figures are incomplete"));
}

function partitionTable(view, topic) {
	const trouble = (p) => p.leader < 0 ? badge("no leader", "bad")
		: p.isr.length < p.replicas.length ? badge(`${p.replicas.length - p.isr.length} out of sync`, "warn") : badge("in sync");
	return new Table(view, {
		title: "Partitions", sort: "Partition",
		columns: [
			column("Partition", "partition"),
			column("Leader", "leader", (p) => p.leader < 0 ? "none" : `Broker ${p.leader}`),
			column("Replicas", null, (p) => p.replicas.map((id) => replicaBox(p, id, id)), "replicas"),
			numberColumn("Start offset", "start"), numberColumn("End offset", "end"), numberColumn("Size", "bytes", size),
			column("Health", (p) => p.leader < 0 ? -1e6 : p.isr.length - p.replicas.length, trouble),
			extraColumn("links", ({ partition }) => [messagesLink("Messages", topic, { partition }),
				!cluster.limited && link("History", ["overview"], { partition: `${topic}-${partition}` })]),
		],
	});
}

function showSummary(view, topic) {
	const drawFigures = addFigures(view), table = partitionTable(view, topic);
	let t, offsets;
	const draw = () => {
		if (!t) return;
		drawFigures({ Partitions: count(t.partition_count), Replicas: t.replication_factor, Records: (t.retention?.compact ? "≤ " : "") + count(offsets?.records),
			Size: describeSize(t.bytes, t), "With all replicas": describeSize(t.disk_bytes, t, t.without_size || !t.whole),
			Retention: describeRetention(t), Health: healthBadge(t), "Read-only in mirror": t.read_only_in }, trafficCharts(`topic ${topic}`, t));
		table.show(t.partitions.map((p) => ({ ...offsets?.partitions[p.partition], ...p })));
	};
	view.poll("topic", { topic }, (response) => draw(t = addTopicRates(response, response)));
	view.poll("offsets", { topic }, (response) => draw(offsets = response));
	showGroupTable(view, 10, topic);
}

export function showTopics(view) {
	const [, topic, tab] = view.parts;
	if (!topic) return view.params.new ? showCreate(view) : showList(view);
	view.heading(topic, { Summary: [topic], Messages: [topic, "messages"], Configs: [topic, "configs"], Produce: [topic, "produce"] });
	if (tab === "messages") showMessages(view, topic);
	else if (tab === "configs") showConfigs(view, { topic });
	else if (tab === "produce") showProduce(view, topic);
	else showSummary(view, topic);
}
