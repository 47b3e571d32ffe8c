// The open transactions, oldest first.
import { partitionList } from "./groups.js";
import { Table, badge, column, detail, el, nameColumn, numberColumn, span } from "./ui.js";

export function showTransactions(view) {
	view.heading();
	const table = new Table(view, {
		title: "Open transactions", sort: "-Open for", empty: "No transaction is open.",
		text: (t) => `${t.id} ${t.topics.map((x) => x.topic).join(" ")}`,
		columns: [
			nameColumn("Transactional id", "id", (t) => [t.id, detail(`producer ${t.producer_id}, epoch ${t.producer_epoch}`)]),
			column("State", "state", (t) => [badge(t.state), t.age_ms > t.timeout_ms && badge("past its timeout", "bad")]),
			numberColumn("Open for", "age_ms", span), numberColumn("Timeout", "timeout_ms", span),
			nameColumn("Partitions", null, (t) => partitionList(t.topics)),
			column("Coordinator", (t) => `Broker ${t.coordinator}`),
		],
	});
	view.root.append(el("p.soft", "Consumers with read_committed wait at the first record of an open transaction."));
	view.poll("transactions", {}, ({ transactions, whole, filtered }) =>
		table.show(transactions, !whole && "some may be missing", filtered && "as far as your ACLs allow"));
}
