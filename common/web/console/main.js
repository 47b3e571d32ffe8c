// The console's entry: polls the cluster's health, which every view shows, and opens the view of the URL.
import { showAccess } from "/console/access.js";
import { showBrokers } from "/console/brokers.js";
import { showGroups } from "/console/groups.js";
import { showMirrors } from "/console/mirrors.js";
import { closeOverview, showOverview, updateOverview } from "/console/overview.js";
import { showTopics } from "/console/topics.js";
import { showTransactions } from "/console/transactions.js";
import { $, View, cluster, copy, get, href, isBroker, isRefusal, list, navLink, pair, patch, setCluster, sleep } from "/console/ui.js";

const OVERVIEW_POLL_MS = 300, POLL_MS = 2000;
const SECTIONS = [
	{ title: "Overview", show: showOverview, needsCluster: true, isOnController: true },
	{ title: "Topics", show: showTopics },
	{ title: "Groups", show: showGroups },
	{ title: "Transactions", show: showTransactions },
	{ title: "Mirrors", show: showMirrors, needsCluster: true },
	{ title: "Brokers", show: showBrokers, needsCluster: true },
	{ title: "Access", show: showAccess, needsCluster: true },
].map((s) => ({ ...s, path: s.title.toLowerCase() }));
let view = null;

// Returns why this user cannot have the section on this node, if there is a reason.
function findObstacle(section) {
	if (!section) return "There is no such page.";
	if (!isBroker() && !section.isOnController) return "Only a broker's console has this page.";
	if (cluster.limited && section.needsCluster) return "This page needs the ACL describe on the cluster.";
}

function drawTitle() {
	const verdict = $("health").hidden ? "" : $("verdict").textContent;
	document.title = list(" · ", verdict, view?.title, "Weir");
}

function openView() {
	if (!cluster) return;
	const last = view, focus = document.activeElement, offered = SECTIONS.filter((s) => !findObstacle(s));
	if (last) last.isOpen = false;
	view = new View();
	view.parts[0] ??= offered[0].path;
	const section = SECTIONS.find((s) => s.path === view.parts[0]), obstacle = findObstacle(section);
	view.section = section?.title ?? "Not found";
	patch($("sections"), offered.map((s) => navLink(s.title, [s.path], s === section)));
	$("action").close();
	$("view").replaceChildren(view.root);
	if (obstacle || section.show !== showOverview) closeOverview();
	if (obstacle) {
		view.heading();
		view.report("page", new Error(obstacle));
	} else {
		section.show(view);
	}
	drawTitle();
	if (last && href(last.parts) !== href(view.parts)) scrollTo(0, 0);
	if (last && !focus.checkVisibility?.()) (focus.id && $(focus.id) || view.root.querySelector("h1"))?.focus({ preventScroll: true });
}

function drawVerdict(verdict, says, next) {
	document.body.className = verdict;
	$("health").hidden = !verdict;
	patch($("verdict"), verdict);
	patch($("says"), says);
	$("next").hidden = !next;
	patch($("remedy"), next);
	drawTitle();
}

// The balancer's advice passes its check, so it would stay unseen in the folded list.
function drawPlan(checks) {
	const [, plan, command] = checks.find((f) => f.check === "balance")?.detail.match(/^(.*): (weir balancer \w+)$/) ?? [];
	$("plan").hidden = !plan;
	patch($("plan").children[0], plan);
	patch($("plan").children[1], command);
}

function drawCluster(c) {
	const { checks = [] } = c, failing = checks.filter((f) => f.grade !== "ok" && f.grade !== "unknown").map((f) => f.check);
	const unknown = checks.filter((f) => f.grade === "unknown").length;
	const summary = list("; ", failing.length > 0 && `Failing checks: ${failing.join(", ")}`, unknown > 0 && `${unknown} unknown`);
	drawVerdict(c.verdict ?? "", c.says, c.next);
	drawPlan(checks);
	$("checks").hidden = !c.checks;
	patch($("checks").firstChild, `${summary || "All checks pass"}. Hosts: ${c.hosts}`);
	patch($("checks").lastChild, checks.flatMap((f) => pair(f.check, `${f.grade}: ${f.detail}`, f.grade)));
	patch($("footer"), `Cluster ${c.cluster_id} as ${c.node.role} ${c.node.id} sees it. ` +
		`${c.limited ? "" : `Controller ${c.controller} is active. `}Weir ${c.node.version}.` +
		`${c.principal ? ` You are ${c.principal}${c.limited ? ", and see what your ACLs allow" : ""}.` : ""}`);
}

// A refusal ends the polling, or the browser would ask for the password again and again.
async function watchCluster() {
	for (let askedAt = -Infinity; ; await sleep(OVERVIEW_POLL_MS)) {
		const isUrgent = !$("overview").hidden && document.body.className !== "SILENT";
		if (cluster && document.hidden || !isUrgent && performance.now() - askedAt < POLL_MS) continue;
		askedAt = performance.now();
		const last = cluster, response = await get("cluster", { visible: true }).catch((error) => error);
		if (isRefusal(response)) {
			if (view) view.isOpen = false;
			return drawVerdict("REFUSED", response.message);
		}
		if (response instanceof Error) {
			drawVerdict("SILENT", response.code ? response.message : "This node no longer responds; the data shown is stale.");
			continue;
		}
		drawCluster(setCluster(response));
		if (!last || last.limited !== response.limited) openView();
		else updateOverview();
	}
}

document.addEventListener("keydown", (e) => {
	if (e.key !== "/" || e.ctrlKey || e.metaKey || e.target.matches("textarea, input:not([type=range])") || document.querySelector("dialog[open]")) return;
	e.preventDefault();
	document.querySelector($("overview").hidden ? "#view [type=search]" : "#filter")?.focus();
});
$("next").lastChild.onclick = $("plan").lastChild.onclick = (e) => copy(e.target.previousSibling);
addEventListener("hashchange", openView);
watchCluster();
