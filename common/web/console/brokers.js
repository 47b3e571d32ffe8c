// Each broker's throughput and disks, and one broker's configs.
import { session } from "./api.js";
import { chart, recordRate, recordValue } from "./chart.js";
import { showConfigs } from "./configs.js";
import { badge, card, el, link, patch } from "./dom.js";
import { bytesPerSecond, count, perSecond, size, span } from "./format.js";
import { href } from "./view.js";

export const isInService = (b) => b.state === "up" || b.state === "drained";
const describeListener = (l, _, all) => `${all.length > 1 ? `${l.name}\u00a0` : ""}${l.host || "?"}:${l.port}`;
export const brokerAddress = (b) => [...b.listeners.map(describeListener), b.rack && `rack ${b.rack}`].filter(Boolean).join(", ");
export const brokerLoad = (b) => `leads ${count(b.leaders)} of ${count(b.replicas)}${b.out_of_sync ? `, ${count(b.out_of_sync)} out of sync` : ""}`;

function diskRow(d) {
	const isMeasured = d.online && d.total_bytes > 0;
	const forecast = d.full_in_ms === 0 ? badge("full", "bad") : d.full_in_ms > 0 && badge(`full in ${span(d.full_in_ms)}`, "warn");
	return el("div", "disk", el("span", "data", d.path),
		isMeasured && el("meter", { value: 1 - d.free_bytes / d.total_bytes, low: 0.8, high: 0.9, optimum: 0, ariaLabel: "Used disk space" }),
		el("span", "soft", isMeasured && `${size(d.free_bytes)} free of ${size(d.total_bytes)}; logs ${size(d.log_bytes)}`,
			d.online ? forecast : badge("offline", "bad")));
}

function usageCharts(b, time) {
	const rate = (title, counter, format) => {
		const key = `broker ${counter} ${b.id}`;
		return chart(title, key, recordRate(key, b[counter], time), format);
	};
	const bytes = b.dirs.reduce((sum, d) => sum + d.log_bytes, 0);
	recordValue(`broker bytes ${b.id}`, bytes, time);
	return el("div", "charts", rate("Records in", "records_in", perSecond), rate("Produced", "bytes_in", bytesPerSecond),
		rate("Consumed", "bytes_out", bytesPerSecond), chart("Logs on disk", `broker bytes ${b.id}`, bytes, size));
}

function brokerCard(b, usage, time) {
	return card(el("div", "bar", el("h2", "", `Broker ${b.id}`, badge(b.state, isInService(b) ? "good" : "bad"),
		el("small", "", `${brokerAddress(b)} · ${brokerLoad(b)}`)), link("Configs", href(["brokers", b.id]))),
	usage ? [usageCharts(usage, time), ...usage.dirs.map(diskRow)] : el("p", "empty", "This broker reports no figures."));
}

export function showBrokers(view) {
	const [, broker] = view.parts, cards = el("div", "view");
	if (broker !== undefined) {
		view.heading(`Broker ${broker}`, "Brokers");
		return showConfigs(view, { broker });
	}
	view.heading("Brokers");
	view.root.append(cards);
	view.poll("brokers", {}, ({ brokers, time_ms }) =>
		patch(cards, session.cluster.brokers.map((b) => brokerCard(b, brokers.find((usage) => usage.id === b.id), time_ms))));
}
