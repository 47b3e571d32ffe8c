// Users, ACLs and quotas.
import { badge, el, link } from "./dom.js";
import { bytesPerSecond, count, perSecond } from "./format.js";
import { Table, column, nameColumn } from "./table.js";
import { href } from "./view.js";

const POLL_MS = 10000;
const lower = (name) => name.toLowerCase().replaceAll("_", "-");
const describeEntity = (q) => q.entity.map((e) => `${e.type} ${e.name ?? "(default)"}`).join(", ");

function describeLimit({ quota, value }) {
	if (quota.endsWith("byte_rate")) return bytesPerSecond(value);
	return quota.endsWith("percentage") ? `${count(value)} %` : perSecond(value);
}

// By the name of the route and of its list.
const TABLES = {
	users: {
		title: "Users", sort: "User", empty: "There are no SCRAM users: weir users add NAME", text: (u) => u.name,
		columns: [
			nameColumn("User", (u) => u.name),
			{ title: "Credentials", className: "name wide", cell: (u) => u.credentials.map((c) => badge(`${c.mechanism}, ${count(c.iterations)} iterations`)) },
			{ title: "", className: "links", cell: (u) => link("ACLs", href(["access", "acls"], { q: `User:${u.name}` })) },
		],
	},
	acls: {
		title: "ACLs", sort: "Principal", empty: "There are no ACLs.", text: (a) => `${a.principal} ${lower(a.operation)} ${lower(a.type)} ${a.resource}`,
		columns: [
			nameColumn("Principal", (a) => a.principal),
			column("Permission", (a) => Number(a.allow), (a) => a.allow ? badge("allow", "good") : badge("deny", "bad")),
			column("Operation", (a) => lower(a.operation)),
			column("Type", (a) => lower(a.type)),
			nameColumn("Resource", (a) => a.resource, (a) => [el("span", "", a.resource), a.prefixed && badge("prefix")]),
			column("Host", (a) => a.host),
		],
	},
	quotas: {
		title: "Quotas", sort: "Applies to", empty: "There are no quotas.", text: (q) => `${describeEntity(q)} ${q.quota}`,
		columns: [
			nameColumn("Applies to", describeEntity),
			nameColumn("Quota", (q) => q.quota),
			{ title: "Limit per broker", isNumber: true, value: (q) => q.value, cell: describeLimit },
		],
	},
};

export function showAccess(view) {
	const name = view.parts[1] = Object.hasOwn(TABLES, view.parts[1]) ? view.parts[1] : "users", table = new Table(view, TABLES[name]);
	view.heading("Access", null, Object.entries(TABLES).map(([path, { title }]) => [title, ["access", path]]));
	view.root.append(table.node);
	view.poll(name, {}, (response) => table.show(response[name], response.enforced === false ? "this broker does not enforce ACLs" : ""), POLL_MS);
}
