// The dialog of an action: it shows the `weir` command, and runs the action where that is enabled.
import { cluster, request } from "./api.js";
import { $, copy } from "./dom.js";

export const quote = (word) => /^[\w.,:=/@+-]+$/.test(word) ? word : `'${String(word).replaceAll("'", "'\\''")}'`;
export const commandLine = (words) => `weir ${words.map(quote).join(" ")}`;

export function offerAction(title, words, action, query, body, pipe = "") {
	const isEnabled = cluster.node.actions;
	const tell = (className, textContent) => Object.assign($("outcome"), { className, textContent });
	$("deed").textContent = title;
	$("command").textContent = pipe + commandLine(words);
	tell("soft", isEnabled ? "This command does the same." : "This console is read-only: type the command, or set http.actions.enable on a broker.");
	$("run").hidden = $("run").disabled = !isEnabled;
	$("run").onclick = async () => {
		$("run").disabled = true;
		$("cancel").focus();
		try {
			tell("", await (await request(`actions/${action}`, query, { method: "POST", body, headers: { "X-Weir-Action": "1" } })).text());
		} catch (error) {
			tell("critical", error.message);
		}
	};
	$("action").showModal();
}

$("copy").onclick = () => copy($("command"));
$("cancel").onclick = () => $("action").close();
