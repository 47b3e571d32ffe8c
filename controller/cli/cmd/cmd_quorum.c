/* cmd_quorum.c - weir quorum describe, status, add-voter, remove-voter, transfer-leader. */
#include "common/base/text.h"
#include "common/base/uuid_pb.h"
#include "controller/cli/commands.h"
#include "controller/cli/base/confirm.h"
#include "controller/cli/client/link.h"
#include "controller/cli/base/json.h"
#include "controller/cli/base/out.h"
#include "controller/cli/model/quorum_view.h"

#include <inttypes.h>
#include <stdio.h>
#include <time.h>

#define TRANSFER_MS 5000 /* without --timeout */

static void row(struct out *, const Weir__Quorum *, const Weir__QuorumMember *, int64_t now_ms);
static int change(struct cli *, const Weir__Request *, const char *what, const char *done);

static int cmd_quorum_describe(struct cli *cli)
{
	static const struct out_column columns[] = {
		{ "ID", "id", OUT_RIGHT },
		{ "ROLE", "role", OUT_LEFT },
		{ "STATE", "state", OUT_LEFT },
		{ "ADDRESS", "address", OUT_LEFT },
		{ "LOG-END", "log_end", OUT_RIGHT },
		{ "LAG", "lag", OUT_RIGHT },
		{ "LAST-HEARD", "last_heard_ms", OUT_RIGHT },
		{ "CAUGHT-UP", "caught_up_ms", OUT_RIGHT },
		{ "DIRECTORY", "directory_id", OUT_WIDE },
		{ "LEADER", "leader", OUT_RIGHT | OUT_WIDE },
		{ "EPOCH", "epoch", OUT_RIGHT | OUT_WIDE },
		{ "HIGH-WATERMARK", "high_watermark", OUT_RIGHT | OUT_WIDE },
	};
	const Weir__Quorum *q;
	struct timespec now;
	struct out o;
	int code = quorum_load_fresh(cli, &q);

	if (code)
		return code;
	(void)clock_gettime(CLOCK_REALTIME, &now);
	if (out_is_for_people(cli)) {
		if (q->leader < 0)
			printf("no leader   epoch %" PRId64 "   seen by controller %d\n", q->epoch,
			       q->answered_by);
		else
			printf("leader %d   epoch %" PRId64 "   high watermark %" PRId64 "%s\n",
			       q->leader, q->epoch, q->high_watermark,
			       quorum_is_from_leader(q) ? "" : "   (a standby's view)");
	}
	out_begin(&o, cli, "QuorumMemberList", columns, ARRAY_LEN(columns));
	for (size_t i = 0; i < q->n_members; i++)
		row(&o, q, q->members[i],
		    (int64_t)now.tv_sec * 1000 + (int64_t)now.tv_nsec / 1000000);
	out_end(&o);
	return q->leader < 0 ? CLI_FAILED : CLI_OK;
}

static int cmd_quorum_status(struct cli *cli)
{
	const Weir__Quorum *q;
	struct json j = { 0 };
	int32_t alive, voters;
	int code = quorum_load_fresh(cli, &q);

	if (code)
		return code;
	alive = quorum_is_from_leader(q) ? quorum_alive(q) : -1;
	voters = quorum_voters(q);
	if (out_is_for_people(cli)) {
		printf("leader          %d\n"
		       "epoch           %" PRId64 "\n"
		       "high watermark  %" PRId64 "\n"
		       "voters          %s of %d respond\n"
		       "observers       %d\n"
		       "max lag         %" PRId64 "\n",
		       q->leader, q->epoch, q->high_watermark,
		       alive < 0 ? "an unknown number" : arena_printf(&cli->mem, "%d", alive).at,
		       voters, (int)q->n_members - voters, quorum_lag(q));
	} else {
		json_object(&j, NULL);
		json_str(&j, "kind", STR("QuorumStatus"));
		json_i64(&j, "version", 1);
		json_i64(&j, "leader", q->leader);
		json_i64(&j, "epoch", q->epoch);
		json_i64(&j, "high_watermark", q->high_watermark);
		json_i64(&j, "voters", voters);
		json_i64(&j, "voters_up", alive);
		json_i64(&j, "observers", (int64_t)q->n_members - voters);
		json_i64(&j, "max_lag", quorum_lag(q));
		json_close(&j);
		json_end(&j);
	}
	if (q->leader < 0)
		return cli_fail(cli, CLI_FAILED,
				"controller %d knows no leader; start a majority of the voters",
				q->answered_by);
	if (alive < 0)
		return quorum_fail_without_leader(cli, q);
	return alive == voters ? CLI_OK : CLI_FAILED;
}

static void ago(struct out *o, bool has, int64_t at_ms, int64_t now_ms)
{
	if (has && at_ms >= 0)
		out_duration(o, i64_max(0, now_ms - at_ms));
	else
		out_none(o);
}

/* Known by the leader: a standby does not hear of the others. */
static void state_cell(struct out *o, const Weir__Quorum *q, const Weir__QuorumMember *m)
{
	bool up = quorum_is_up(q, m);

	if (!quorum_is_from_leader(q)) {
		out_none(o);
		return;
	}
	o->color = up ? OUT_PLAIN : OUT_YELLOW;
	out_z(o, up ? "up" : "silent");
}

/* The leader alone knows how far the others are. */
static void row(struct out *o, const Weir__Quorum *q, const Weir__QuorumMember *m, int64_t now_ms)
{
	char directory[UUID_TEXT] = "";
	int64_t leader_end = -1;
	struct uuid id;

	if (uuid_of(&m->directory_id, &id))
		uuid_text(id, directory);
	for (size_t i = 0; i < q->n_members; i++)
		if (q->members[i]->id == q->leader)
			leader_end = q->members[i]->log_end;
	out_i64(o, m->id);
	out_z(o, m->id == q->leader ? "leader" : m->is_voter ? "voter" : "observer");
	state_cell(o, q, m);
	if (m->host && m->has_port)
		out_z(o, arena_printf(&o->cli->mem, "%s:%d", m->host, m->port).at);
	else
		out_none(o);
	out_known(o, m->log_end);
	if (m->log_end >= 0 && leader_end >= 0)
		out_i64(o, leader_end - m->log_end);
	else
		out_none(o);
	ago(o, m->has_last_fetch_ms, m->last_fetch_ms, now_ms);
	ago(o, m->has_last_caught_up_ms, m->last_caught_up_ms, now_ms);
	out_z(o, directory);
	out_i64(o, q->leader);
	out_i64(o, q->epoch);
	out_i64(o, q->high_watermark);
}

/* ---- changes --------------------------------------------------------------------------------- */

static int id_of(struct cli *cli, int32_t *id)
{
	struct str s = str_of(cli->args[0]);

	if (parse_i32(s, id) == ERR_OK && *id >= 0)
		return CLI_OK;
	return cli_fail(cli, CLI_USAGE, "%s is not a controller: write its id, for example 104",
			cli->args[0]);
}

static bool directory_of(struct cli *cli, struct uuid *id, ProtobufCBinaryData *out)
{
	const char *text = cli_flag(cli, "directory");

	if (text == NULL)
		return true;
	if (uuid_parse(str_of(text), id) != ERR_OK) {
		(void)cli_fail(cli, CLI_USAGE, "--directory %s: not an id; see weir quorum -o wide",
			       text);
		return false;
	}
	*out = uuid_bytes(id);
	return true;
}

/* The body of a dry run has the same type, and shares the union's pointer. */
static int cmd_quorum_add_voter(struct cli *cli)
{
	Weir__AddVoter add = WEIR__ADD_VOTER__INIT;
	Weir__Request request = WEIR__REQUEST__INIT;
	struct uuid id;
	int code = id_of(cli, &add.id);

	if (code)
		return code;
	if (!directory_of(cli, &id, &add.directory_id))
		return CLI_USAGE;
	add.has_directory_id = add.directory_id.len > 0;
	add.has_timeout_ms = true;
	add.timeout_ms = (int32_t)cli->timeout_ms;
	request.body_case = cli_switch(cli, "dry-run") ? WEIR__REQUEST__BODY_CHECK_ADD_VOTER
						       : WEIR__REQUEST__BODY_ADD_VOTER;
	request.add_voter = &add;
	return change(cli, &request, "add the voter",
		      cli_switch(cli, "dry-run") ? "would become a voter" : "votes now");
}

static int cmd_quorum_remove_voter(struct cli *cli)
{
	Weir__RemoveVoter rm = WEIR__REMOVE_VOTER__INIT;
	Weir__Request request = WEIR__REQUEST__INIT;
	struct uuid id;
	int code = id_of(cli, &rm.id);

	if (code || (!cli_switch(cli, "dry-run") &&
		     (code = confirm(cli, "remove voter", cli->args[0], "weir quorum add-voter"))))
		return code;
	if (!directory_of(cli, &id, &rm.directory_id))
		return CLI_USAGE;
	rm.has_directory_id = rm.directory_id.len > 0;
	rm.has_timeout_ms = true;
	rm.timeout_ms = (int32_t)cli->timeout_ms;
	request.body_case = cli_switch(cli, "dry-run") ? WEIR__REQUEST__BODY_CHECK_REMOVE_VOTER
						       : WEIR__REQUEST__BODY_REMOVE_VOTER;
	request.remove_voter = &rm;
	return change(cli, &request, "remove the voter",
		      cli_switch(cli, "dry-run") ? "would lose its vote" : "has no vote now");
}

static int cmd_quorum_transfer_leader(struct cli *cli)
{
	Weir__TransferLeader transfer = WEIR__TRANSFER_LEADER__INIT;
	Weir__Request request = WEIR__REQUEST__INIT;
	int code = cli->n_args > 0 ? id_of(cli, &transfer.to) : CLI_OK;

	if (code)
		return code;
	transfer.has_to = cli->n_args > 0;
	request.body_case = cli_switch(cli, "dry-run") ? WEIR__REQUEST__BODY_CHECK_TRANSFER_LEADER
						       : WEIR__REQUEST__BODY_TRANSFER_LEADER;
	request.transfer_leader = &transfer;
	return change(cli, &request, "transfer the leadership",
		      cli_switch(cli, "dry-run") ? "would take over" : "takes over");
}

/* The leader responds when it begins a transfer, which fails if the successor has just died. */
static int send_change(struct cli *cli, const Weir__Request *request, const char *what,
		       Weir__Response **response)
{
	const Weir__Quorum *before;
	int code;

	if (request->body_case != WEIR__REQUEST__BODY_TRANSFER_LEADER || cli_switch(cli, "no-wait"))
		return link_call(cli, request, what, response);
	if ((code = quorum_load(cli, &before)) ||
	    (code = link_call(cli, request, what, response)) || (*response)->status->message)
		return code;
	return quorum_await_leader(
		cli, request->transfer_leader->has_to ? request->transfer_leader->to : -1,
		before->epoch, cli_flag(cli, "timeout") ? cli->timeout_ms : TRANSFER_MS);
}

static int change(struct cli *cli, const Weir__Request *request, const char *what, const char *done)
{
	static const struct out_column columns[] = { { "CONTROLLER", "controller", OUT_LEFT },
						     { "RESULT", "result", OUT_LEFT } };
	const char *who = cli->n_args > 0 ? cli->args[0] : "the one that is furthest";
	Weir__Response *response;
	struct out o;
	int code = send_change(cli, request, what, &response);

	if (code)
		return code;
	if (response->status->message) /* nothing was to be done */
		done = response->status->message;
	if (out_is_for_people(cli)) {
		printf("%s%s %s\n", cli->n_args > 0 ? "controller " : "",
		       cli->n_args > 0 ? who : "the most up-to-date controller", done);
		return CLI_OK;
	}
	out_begin(&o, cli, "QuorumChangeList", columns, ARRAY_LEN(columns));
	out_z(&o, who);
	out_z(&o, done);
	out_end(&o);
	return CLI_OK;
}

#define JSON_QUORUM_MEMBERS                                                                        \
	"QuorumMemberList[id:int role:str state:str? address:str? log_end:int? lag:int? "          \
	"last_heard_ms:int? caught_up_ms:int? directory_id:str leader:int epoch:int "              \
	"high_watermark:int]"

const struct cmd quorum_commands[] = {
	{ "quorum describe", "", 0, 0, "list the controllers with their role and lag",
	  "Exit code 1 if the quorum has no leader. In that case, connect to a controller\n"
	  "directly with --controller HOST:PORT.",
	  "weir quorum describe -o wide", .json = JSON_QUORUM_MEMBERS, .can_watch = true,
	  .run = cmd_quorum_describe },
	{ "quorum status", "", 0, 0, "show a short summary of the controller quorum",
	  "Exit code 1 if a voter does not respond or there is no leader, 3 if the leader cannot\n"
	  "be reached. Only the leader knows voters_up and max_lag; otherwise they are -1.",
	  "weir quorum status",
	  .json = "QuorumStatus{leader:int epoch:int high_watermark:int voters:int voters_up:int "
		  "observers:int max_lag:int}",
	  .can_watch = true, .run = cmd_quorum_status },
	{ "quorum replication", "", 0, 0,
	  "show how far each controller has replicated the metadata log",
	  "This is the same as weir quorum describe.", "weir quorum replication -w",
	  .json = JSON_QUORUM_MEMBERS, .can_watch = true, .run = cmd_quorum_describe },
	{ "quorum add-voter", "ID", 1, 1, "promote a controller from observer to voter",
	  "The command waits until the observer has caught up. A controller that lost its disk\n"
	  "returns with a new directory id: remove the old voter first.",
	  "weir quorum remove-voter 103 --yes\nweir quorum add-voter 103",
	  .json = "QuorumChangeList[controller:str result:str]", .run = cmd_quorum_add_voter,
	  .flags = { { "directory", 0, "ID", "only the controller with this directory id" },
		     FLAG_DRY_RUN } },
	{ "quorum remove-voter", "ID", 1, 1, "remove a controller from the voters",
	  "On a terminal, confirm by typing the id; otherwise pass --yes.",
	  "weir quorum remove-voter 103 --yes",
	  .json = "QuorumChangeList[controller:str result:str]", .run = cmd_quorum_remove_voter,
	  .flags = { { "directory", 0, "ID", "only the controller with this directory id" },
		     FLAG_DRY_RUN,
		     FLAG_YES } },
	{ "quorum transfer-leader", "[ID]", 0, 1,
	  "transfer the quorum's leadership to another controller",
	  "Waits for the new leader, for 5 s or --timeout. Exit code 1 if a controller other than\n"
	  "ID wins, 3 if none takes over.",
	  "weir quorum transfer-leader 102", .json = "QuorumChangeList[controller:str result:str]",
	  .run = cmd_quorum_transfer_leader, .flags = { FLAG_DRY_RUN } },
	{ "quorum recover", "DIR", 1, 1,
	  "start a new quorum after most controllers have lost their disks",
	  "DIR is the metadata.log.dir of a stopped controller that still has its data. When\n"
	  "restarted, that controller is the only voter. The command first shows what the\n"
	  "metadata holds and what may be missing, and asks for confirmation. If no controller\n"
	  "has its data, or DIR was restored from a backup, use --from-brokers. An empty DIR can\n"
	  "also be filled with --saved FILE.",
	  "weir quorum recover /var/lib/weir/controller-101\nweir quorum recover "
	  "/var/lib/weir/controller-101 --id 101 --from-brokers",
	  .json = "QuorumRecovery{controller:int cluster_id:str voters_before:[int] offset:int "
		  "epoch:int written:str? topics:int brokers:int brokers_asked:int users:int "
		  "users_lost:int copy:str}",
	  .complete = COMPLETE_FILES, .run = cmd_quorum_recover,
	  .flags = { { "accept-loss", 0, NULL,
		       "ignore newer metadata on brokers; unknown replicas become -stray" },
		     { "from-brokers", 0, NULL, "take the metadata from the running brokers" },
		     { "id", 0, "N", "the controller's node.id, if DIR is empty" },
		     { "force", 0, NULL, "replace an earlier recovery whose directory is lost" },
		     FLAG_YES } },
	{ 0 },
};
