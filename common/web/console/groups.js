// The list of groups, and one group with its members and partitions.
import { showReset } from "./reset.js";
import { Table, addFigures, badge, cluster, column, count, detail, el, extraColumn, link, list, messagesLink, nameColumn, numberColumn, numberRuns, recordValue, span, sparkline, topicLink, valueChart } from "./ui.js";

const TONES = { current: "good", lagging: "warn", stopped: "warn", stuck: "bad" };
const HIDDEN_TOPICS = "topics that ACLs hide are left out";

// A sum that leaves out partitions is only a lower bound: it proves no group current, and is not charted.
const getStatus = (x) => x.without_end && x.status === "current" ? "unknown" : x.status;
const getWholeLag = (x) => x.without_end ? undefined : x.lag;
const describeLag = (_, x) => x.without_end && x.lag ? `≥ ${count(x.lag)}` : count(getWholeLag(x));

const statusBadges = (x) => [badge(getStatus(x), TONES[getStatus(x)]), x.deleted_records > 0 && badge(`${count(x.deleted_records)} deleted unread`, "bad")];
const STATUS = column("Status", getStatus, statusBadges);
const LAG = numberColumn("Lag", "lag", describeLag);
const TIME_BEHIND = numberColumn("Time behind", "age_ms", (ms, x) => span(x.lag ? ms : undefined));

// [{ topic, partitions }] as one line for each topic.
export const partitionList = (topics) => topics.map((t) => el("div", topicLink(t.topic), el("span.soft", ` ${numberRuns(t.partitions)}`)));

// With a topic: its readers, and their lag in it.
export function showGroupTable(view, pageRows, topic = "") {
	const series = (g) => `group lag${topic} ${g.group}`;
	const table = new Table(view, {
		title: "Consumer and share groups", sort: "-Lag", pageRows, prefix: topic && "groups-", text: (g) => g.group,
		columns: [
			nameColumn("Group", "group", (g) => [link(g.group, ["groups", g.group]), g.share && badge("share")]),
			column("State", "state"),
			numberColumn("Members", "members"),
			LAG,
			extraColumn("trend", (g) => sparkline(series(g))),
			TIME_BEHIND, STATUS,
		],
	});
	view.poll("groups", { visible: true, topic }, ({ groups, whole, filtered }) => {
		const behind = groups.filter((g) => g.lag > 0).length;
		for (const g of groups) recordValue(series(g), getWholeLag(g));
		table.empty = !whole ? "A coordinator does not respond." : topic ? "None." : cluster.limited ? "Your ACLs allow no group." : "There are no groups yet.";
		table.show(groups, behind && `${count(behind)} behind`, !whole && "some may be missing", filtered && HIDDEN_TOPICS);
	});
	table.node.id = "groups";
}

const MEMBER_COLUMNS = [
	nameColumn("Client", (m) => `${m.client_id} ${m.id}`, (m) => [m.client_id, detail(list(", instance ", m.id, m.instance))]),
	column("Host", (m) => m.host.replace(/^\//, "")),
	nameColumn("Assignment", null, (m) => partitionList(m.assignment)),
];
const PARTITION = nameColumn("Partition", (p) => `${p.topic} ${p.partition}`, (p) => [topicLink(p.topic), `-${p.partition}`]);
const PROGRESS = [numberColumn("End", "end"), LAG, TIME_BEHIND, STATUS,
	extraColumn("links", (p) => p.lag > 0 && messagesLink("Next message", p.topic, { partition: p.partition, from: "offset", at: p.committed }))];
const CONSUMER_COLUMNS = [PARTITION, nameColumn("Client", (p) => p.member?.client_id ?? ""), numberColumn("Committed", "committed"), ...PROGRESS];
const SHARE_COUNTS = [["In flight", "in_flight"], ["Redelivered", "redelivered"], ["Dead letters", "dead_letters"]];
const SHARE_COLUMNS = [PARTITION, ...SHARE_COUNTS.map((c) => numberColumn(...c)), numberColumn("Start", "committed"), ...PROGRESS];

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
	const drawFigures = addFigures(view);
	const members = new Table(view, { title: "Members", prefix: "members-", sort: "Client", pageRows: 10, text: (m) => list(" ", m.client_id, m.id, m.instance, m.host) });
	const partitions = new Table(view, { title: "Partitions", sort: "-Lag", empty: "The group has no committed offsets.",
		text: (p) => `${p.topic}-${p.partition} ${p.member?.client_id ?? ""}` });
	view.poll("group", { group }, (g) => {
		const lag = getWholeLag(g), counts = g.share && Object.fromEntries(SHARE_COUNTS.map(([title, key]) => [title, count(g[key])]));
		if (!g.share) joinMembers(g.member_list ?? [], g.partitions);
		drawFigures({ State: g.state, Status: statusBadges(g), Members: count(g.members), ...counts,
			Protocol: list(", ", g.protocol, g.assignor) || "–", Coordinator: `Broker ${g.coordinator}` },
		[valueChart("Lag in records", `group lag ${group}`, lag, count), valueChart("Time behind", `group age ${group}`, lag && g.age_ms, span)]);
		members.columns = g.share ? MEMBER_COLUMNS : [...MEMBER_COLUMNS, LAG];
		members.empty = g.members ? "The coordinator does not describe the members; they may read topics that ACLs hide." : "The group has no members.";
		members.show(g.member_list ?? []);
		partitions.columns = g.share ? SHARE_COLUMNS : CONSUMER_COLUMNS;
		partitions.show(g.partitions, g.filtered && HIDDEN_TOPICS);
	});
}

export function showGroups(view) {
	const [, group, tab] = view.parts;
	if (!group) {
		view.heading();
		return showGroupTable(view, 50);
	}
	view.heading(group, { Summary: [group], "Reset offsets": [group, "reset"] });
	if (tab === "reset") showReset(view, group);
	else showSummary(view, group);
}
