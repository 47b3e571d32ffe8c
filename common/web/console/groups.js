// The list of consumer groups, and one group with its members and partitions.
import { session } from "./api.js";
import { chart, recordValue, sparkline } from "./chart.js";
import { badge, el, link, patch, stat } from "./dom.js";
import { count, numberRuns, span } from "./format.js";
import { showReset } from "./reset.js";
import { Table, column, nameColumn, numberColumn } from "./table.js";
import { groupLink, href, topicLink } from "./view.js";

const TONES = { current: "good", lagging: "warn", stopped: "warn", stuck: "bad" };
const HIDDEN_TOPICS = "topics that ACLs hide are left out";

// A sum that leaves out partitions is only a lower bound: it proves no group current, and is not charted.
const getStatus = (x) => x.without_end && x.status === "current" ? "unknown" : x.status;
const getWholeLag = (x) => x.without_end ? undefined : x.lag;
const describeLag = (x) => x.without_end && x.lag ? `≥ ${count(x.lag)}` : count(getWholeLag(x));

const statusBadges = (x) => [badge(getStatus(x), TONES[getStatus(x)]), x.deleted_records > 0 && badge(`${count(x.deleted_records)} deleted unread`, "bad")];
const STATUS = column("Status", getStatus, statusBadges);
const LAG = { ...numberColumn("Lag", "lag"), cell: describeLag };
const TIME_BEHIND = { ...numberColumn("Time behind", "age_ms"), cell: (x) => span(x.lag ? x.age_ms : undefined) };

// [{ topic, partitions }] as one line for each topic.
export const partitionList = (topics) => topics.map((t) => el("div", "", topicLink(t.topic), el("span", "soft", ` ${numberRuns(t.partitions)}`)));

// Returns the card with all groups, which keeps itself current.  The overview has it too.
export function groupTable(view, pageRows) {
	const table = new Table(view, {
		title: "Consumer groups", sort: "-Lag", pageRows, text: (g) => g.group,
		columns: [
			nameColumn("Group", (g) => g.group, (g) => groupLink(g.group)),
			column("State", (g) => g.state),
			numberColumn("Members", "members"),
			LAG,
			{ title: "", className: "trend", cell: (g) => sparkline(`group lag ${g.group}`) },
			TIME_BEHIND, STATUS,
		],
	});
	view.poll("groups", { visible: true }, ({ groups, whole, filtered }) => {
		const behind = groups.filter((g) => g.lag > 0).length;
		for (const g of groups) recordValue(`group lag ${g.group}`, getWholeLag(g));
		table.empty = !whole ? "A coordinator does not respond." : session.cluster.limited ? "Your ACLs allow no group." : "There are no groups yet.";
		table.show(groups, behind && `${count(behind)} behind`, !whole && "some may be missing", filtered && HIDDEN_TOPICS);
	});
	return Object.assign(table.node, { id: "groups" });
}

const memberTable = (view) => new Table(view, {
	title: "Members", prefix: "members-", sort: "Client", pageRows: 10, empty: "The group has no members.",
	text: (m) => `${m.client_id} ${m.id} ${m.instance ?? ""} ${m.host}`,
	columns: [
		nameColumn("Client", (m) => `${m.client_id} ${m.id}`,
			(m) => [m.client_id, el("div", "detail", m.instance ? `${m.id}, instance ${m.instance}` : m.id)]),
		column("Host", (m) => m.host.replace(/^\//, "")),
		{ title: "Assignment", className: "name", cell: (m) => partitionList(m.assignment) },
		LAG,
	],
});

const partitionTable = (view) => new Table(view, {
	title: "Partitions", sort: "-Lag", empty: "The group has no committed offsets.", text: (p) => `${p.topic}-${p.partition} ${p.member?.client_id ?? ""}`,
	columns: [
		nameColumn("Partition", (p) => `${p.topic} ${p.partition}`, (p) => [topicLink(p.topic), `-${p.partition}`]),
		nameColumn("Client", (p) => p.member?.client_id ?? ""),
		numberColumn("Committed", "committed"), numberColumn("End", "end"), LAG, TIME_BEHIND, STATUS,
		{ title: "", className: "links", cell: (p) => session.cluster.node.messages && p.lag > 0 &&
			link("Next message", href(["topics", p.topic, "messages"], { partition: p.partition, from: "offset", at: p.committed })) },
	],
});

// Gives each partition its member, and each member the sum of its partitions' lag.
function joinMembers(members, partitions) {
	const owners = new Map(members.flatMap((m) => m.assignment.flatMap((t) => t.partitions.map((n) => [`${t.topic}-${n}`, m]))));
	for (const p of partitions) {
		p.member = owners.get(`${p.topic}-${p.partition}`);
		if (p.member && p.lag !== undefined) p.member.lag = (p.member.lag ?? 0) + p.lag;
		else if (p.member && p.committed !== undefined) p.member.without_end = 1;
	}
}

function showSummary(view, group) {
	const stats = el("div", "stats"), charts = el("div", "charts"), members = memberTable(view), partitions = partitionTable(view);
	view.root.append(stats, charts, members.node, partitions.node);
	view.poll("group", { group }, (g) => {
		const lag = getWholeLag(g), age = lag && g.age_ms;
		recordValue(`group lag ${group}`, lag);
		recordValue(`group age ${group}`, age);
		joinMembers(g.member_list ?? [], g.partitions);
		patch(stats, [stat("State", g.state), stat("Status", statusBadges(g)), stat("Members", count(g.members)),
			stat("Protocol", [g.protocol, g.assignor].filter(Boolean).join(", ") || "–"), stat("Coordinator", `Broker ${g.coordinator}`)]);
		patch(charts, [chart("Lag in records", `group lag ${group}`, lag, count), chart("Time behind", `group age ${group}`, age, span)]);
		members.empty = g.members ? "The coordinator does not describe the members; they may read topics that ACLs hide." : "The group has no members.";
		members.show(g.member_list ?? []);
		partitions.show(g.partitions, g.filtered ? HIDDEN_TOPICS : "");
	});
}

export function showGroups(view) {
	const [, group, tab] = view.parts;
	if (group === undefined) {
		view.heading("Groups");
		return view.root.append(groupTable(view, 50));
	}
	view.heading(group, "Groups", [["Summary", ["groups", group]], ["Reset offsets", ["groups", group, "reset"]]]);
	if (tab === "reset") showReset(view, group);
	else showSummary(view, group);
}
