// The open transactions, oldest first.
import { badge, el } from "./dom.js";
import { span } from "./format.js";
import { partitionList } from "./groups.js";
import { Table, column, nameColumn, numberColumn } from "./table.js";

export function showTransactions(view) {
	const table = new Table(view, {
		title: "Open transactions", sort: "-Open for", empty: "No transaction is open.",
		text: (t) => `${t.id} ${t.topics.map((x) => x.topic).join(" ")}`,
		columns: [
			nameColumn("Transactional id", (t) => t.id,
				(t) => [t.id, el("div", "detail", `producer ${t.producer_id}, epoch ${t.producer_epoch}`)]),
			column("State", (t) => t.state, (t) => [badge(t.state), t.age_ms > t.timeout_ms && badge("past its timeout", "bad")]),
			numberColumn("Open for", "age_ms", span), numberColumn("Timeout", "timeout_ms", span),
			{ title: "Partitions", className: "name", cell: (t) => partitionList(t.topics) },
			column("Coordinator", (t) => `Broker ${t.coordinator}`),
		],
	});
	view.heading("Transactions");
	view.root.append(table.node, el("p", "soft", "Consumers with read_committed wait at the first record of an open transaction."));
	view.poll("transactions", {}, ({ transactions, whole, filtered }) =>
		table.show(transactions, !whole && "some may be missing", filtered && "as far as your ACLs allow"));
}
