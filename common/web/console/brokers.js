// Each broker's throughput and disks, and one broker's configs.
import { showConfigs } from "./configs.js";
import { addRates, badge, card, cluster, count, el, link, list, patch, size, span, trafficCharts, valueChart } from "./ui.js";

export const isInService = (b) => b.state === "up" || b.state === "drained";
const describeListener = (l, _, all) => `${all.length > 1 ? `${l.name}\u00a0` : ""}${l.host || "?"}:${l.port}`;
export const brokerAddress = (b) => list(", ", ...b.listeners.map(describeListener), b.rack && `rack ${b.rack}`);
export const brokerLoad = (b) => `leads ${count(b.leaders)} of ${count(b.replicas)}${b.out_of_sync ? `, ${count(b.out_of_sync)} out of sync` : ""}`;

export function replicaBox(p, broker, text) {
	const [className, mark, role] = p.leader === broker ? ["leader", "L", "leads"] : p.isr.includes(broker) ? ["sync", "s", "in sync"] : ["out", "!", "out of sync"];
	return el("i", { className, title: `Broker ${broker} ${role}` }, text ?? mark);
}

function diskRow(d) {
	const isMeasured = d.online && d.total_bytes > 0;
	const forecast = d.full_in_ms === 0 ? badge("full", "bad") : d.full_in_ms > 0 && badge(`full in ${span(d.full_in_ms)}`, "warn");
	return el("div.disk", el("span.data", d.path),
		isMeasured && el("meter", { value: 1 - d.free_bytes / d.total_bytes, low: 0.8, high: 0.9, optimum: 0, ariaLabel: "Used disk space" }),
		el("span.soft", isMeasured && `${size(d.free_bytes)} free of ${size(d.total_bytes)}; logs ${size(d.log_bytes)}`,
			d.online ? forecast : badge("offline", "bad")));
}

function usageCharts(b, time) {
	const key = `broker ${b.id}`, bytes = b.dirs.reduce((sum, d) => sum + d.log_bytes, 0);
	addRates(key, b, time);
	return el("div.charts", trafficCharts(key, b), valueChart("Logs on disk", key, bytes, size, time));
}

function brokerCard(b, usage, time) {
	return card(el("div.bar", el("h2", `Broker ${b.id}`, badge(b.state, isInService(b) ? "good" : "bad"),
		el("small", `${brokerAddress(b)} · ${brokerLoad(b)}`)), link("Configs", ["brokers", b.id])),
	usage ? [usageCharts(usage, time), ...usage.dirs.map(diskRow)] : el("p.empty", "This broker reports no figures."));
}

export function showBrokers(view) {
	const [, broker] = view.parts, cards = el("div.view");
	if (broker) {
		view.heading(`Broker ${broker}`);
		return showConfigs(view, { broker });
	}
	view.heading();
	view.root.append(cards);
	view.poll("brokers", {}, ({ brokers, time_ms }) =>
		patch(cards, cluster.brokers.map((b) => brokerCard(b, brokers.find((usage) => usage.id === b.id), time_ms))));
}
