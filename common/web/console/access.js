// Users, ACLs and quotas.
import { Table, badge, bytesPerSecond, column, count, el, extraColumn, link, nameColumn, numberColumn, perSecond } from "./ui.js";

const POLL_MS = 10000;
const lower = (name) => name.toLowerCase().replaceAll("_", "-");
const describeEntity = (q) => q.entity.map((e) => `${e.type} ${e.name ?? "(default)"}`).join(", ");

function describeLimit(value, { quota }) {
	if (quota.endsWith("byte_rate")) return bytesPerSecond(value);
	return quota.endsWith("percentage") ? `${count(value)} %` : perSecond(value);
}

// By the name of the route and of its list.
const TABLES = {
	users: {
		title: "Users", sort: "User", empty: "There are no SCRAM users: weir users add NAME", text: (u) => u.name,
		columns: [
			nameColumn("User", "name"),
			column("Credentials", null, (u) => u.credentials.map((c) => badge(`${c.mechanism}, ${count(c.iterations)} iterations`)), "name.wide"),
			extraColumn("links", (u) => link("ACLs", ["access", "acls"], { q: `User:${u.name}` })),
		],
	},
	acls: {
		title: "ACLs", sort: "Principal", empty: "There are no ACLs.", text: (a) => `${a.principal} ${lower(a.operation)} ${lower(a.type)} ${a.resource}`,
		columns: [
			nameColumn("Principal", "principal"),
			column("Permission", "allow", (a) => a.allow ? badge("allow", "good") : badge("deny", "bad")),
			column("Operation", (a) => lower(a.operation)),
			column("Type", (a) => lower(a.type)),
			nameColumn("Resource", "resource", (a) => [el("span", a.resource), a.prefixed && badge("prefix")]),
			column("Host", "host"),
		],
	},
	quotas: {
		title: "Quotas", sort: "Applies to", empty: "There are no quotas.", text: (q) => `${describeEntity(q)} ${q.quota}`,
		columns: [
			nameColumn("Applies to", describeEntity),
			nameColumn("Quota", "quota"),
			numberColumn("Limit per broker", "value", describeLimit),
		],
	},
};

export function showAccess(view) {
	const name = view.parts[1] = Object.hasOwn(TABLES, view.parts[1]) ? view.parts[1] : "users";
	view.heading(null, { Users: ["users"], ACLs: ["acls"], Quotas: ["quotas"] });
	const table = new Table(view, TABLES[name]);
	view.poll(name, {}, (response) => table.show(response[name], response.enforced === false ? "this broker does not enforce ACLs" : ""), POLL_MS);
}
