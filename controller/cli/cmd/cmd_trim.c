/* cmd_trim.c - weir topics trim: records below an offset, or older than a time, are deleted.
 *
 * Each leader is asked for its own partitions (DeleteRecords), many at a time.  What will go
 * is counted first: it is what the confirmation is about. */
#include "common/base/text.h"
#include "common/meta/mirrors.h"
#include "common/meta/remote_log.h"
#include "common/meta/topic_names.h"
#include "common/meta/restoring.h"
#include "common/wire/kerr.h"
#include "controller/cli/model/offsets.h"
#include "controller/cli/commands.h"
#include "controller/cli/model/configs.h"
#include "controller/cli/base/confirm.h"
#include "controller/cli/base/out.h"
#include "controller/cli/base/times.h"
#include "controller/cli/model/dry_run.h"
#include "controller/cli/model/trash/trash.h"
#include "controller/cli/model/recheck.h"
#include "kafka/delete_records.h"

#include <inttypes.h>
#include <stdio.h>
#include <time.h>

#define RETRY_FOR_MS 10000 /* several elections; a partition may have no leader for days */
#define WHY_MAX 512
#define AT_A_TIME 200 /* partitions: their leader does nothing else meanwhile */
enum { DELETE_VERSION = 2 };

struct trim {
	const struct image_topic *topic;
	int32_t partition; /* -1: all */
	int64_t offset;    /* -1: by time; ALL_OF_IT: asked for in so many words */
	int64_t time_ms;
};
#define ALL_OF_IT INT64_MAX

/* One partition from its old start to its new one. */
struct cut {
	int32_t partition;
	int64_t from, to, hw;
	int code; /* Kafka's */
};

static int read_bound(struct cli *cli, struct trim *out)
{
	const char *text = cli_flag(cli, "before");

	out->offset = -1;
	if (!text)
		return cli_fail(cli, CLI_USAGE,
				"name the records to delete: add --before OFFSET, or a time: "
				"--before 2026-03-01T12:00:00Z");
	if (strcmp(text, "latest") == 0) {
		out->offset = ALL_OF_IT;
		return CLI_OK;
	}
	if (parse_i64(str_of(text), &out->offset) == ERR_OK && out->offset >= 0)
		return CLI_OK;
	out->offset = -1;
	if (time_read(text, &out->time_ms))
		return CLI_OK;
	return cli_fail(cli, CLI_USAGE,
			"--before %s: write an offset, or a time in UTC as 2026-03-01T12:00:00Z",
			text);
}

/* Milliseconds or seconds since 1970, as Kafka and date write them; NULL: no time of these years.
 */
static const char *as_time(struct cli *cli, int64_t n)
{
	int64_t now_ms = time_now_ms(), ms = n > now_ms / 100 ? n : n * 1000;
	time_t at = (time_t)(ms / 1000);
	char text[32];
	struct tm tm;

	if (ms < now_ms / 2 || ms > now_ms * 2 || !gmtime_r(&at, &tm))
		return NULL;
	strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%SZ", &tm);
	return cli_z(cli, str_of(text));
}

/* An offset behind all that there is deletes everything: it is a time or a slip of the hand. */
static int refuse_beyond(struct cli *cli, const struct trim *t, const struct cut *cuts, int n)
{
	int64_t end = 0, records = 0;
	const char *time;

	for (int i = 0; i < n; i++) {
		end = i64_max(end, cuts[i].hw);
		records += cuts[i].to - cuts[i].from;
	}
	if (t->offset <= end || t->offset == ALL_OF_IT || records == 0)
		return CLI_OK;
	time = as_time(cli, t->offset);
	return cli_fail(cli, CLI_USAGE,
			"--before %" PRId64 " is not an offset of %s, which ends at %" PRId64
			": nothing was deleted; %s%s%s to delete all %" PRId64
			" records, write --before latest",
			t->offset, cli->args[0], end,
			time ? "if it is a time, write --before " : "", time ? time : "",
			time ? ";" : "", records);
}

/* Returns one task per cut.  A partition that has failed is not waited for again. */
static const struct partition_task *list_offsets(struct cli *cli, const struct trim *t,
						 struct cut *cuts, int n, int64_t time_ms)
{
	struct partition_tasks tasks = { .leader_wait_ms = RETRY_FOR_MS };

	for (int i = 0; i < n; i++)
		dispatch_add_task(cli, &tasks, t->topic->name, cuts[i].partition,
				  cuts[i].code ? DISPATCH_SKIP : DISPATCH_LEADER, time_ms);
	dispatch_list_offsets(cli, &tasks, UP_TO_HIGH_WATERMARK, CLUSTER_REQUEST_MS);
	for (int i = 0; i < tasks.n; i++)
		if (tasks.v[i].error == KERR_KAFKA_STORAGE_ERROR)
			cuts[i].code = KERR_KAFKA_STORAGE_ERROR;
		else if (tasks.v[i].error && !cuts[i].code)
			cuts[i].code = KERR_LEADER_NOT_AVAILABLE;
	return tasks.v;
}

/* The high watermark is read first: a record that arrives after a lookup by time has found none
 * must not be deleted. */
static void plan_cuts(struct cli *cli, const struct view *v, const struct trim *t, struct cut *cuts,
		      int n)
{
	const struct partition_task *hws = list_offsets(cli, t, cuts, n, LIST_LATEST);
	const struct partition_task *starts = list_offsets(cli, t, cuts, n, LIST_EARLIEST);
	const struct partition_task *at_time =
		t->offset < 0 ? list_offsets(cli, t, cuts, n, t->time_ms) : NULL;

	for (int i = 0; i < n; i++) {
		int64_t bound = at_time ? dispatch_get_offset(&at_time[i]) : t->offset;
		struct cut *c = &cuts[i];

		c->hw = dispatch_get_offset(&hws[i]);
		c->from = dispatch_get_offset(&starts[i]);
		c->to = i64_max(c->from, bound < 0 ? c->hw : i64_min(bound, c->hw));
		if (!c->code && c->to > c->from && !view_topic_conf(v, t->topic).is_deleted)
			c->code = KERR_POLICY_VIOLATION;
		if (c->code)
			c->to = c->from;
	}
}

/* The response comes when the followers have deleted, too, or after --timeout. */
static struct kafka_call build_delete(struct cli *cli, const struct partition_query *v, int n,
				      const void *arg)
{
	struct delete_records_request *in =
		schema_new(&delete_records_request_schema, &cli->mem, 1);
	struct delete_records_request_partition *p = arena_must(&cli->mem, (size_t)n * sizeof(*p));
	const struct image_topic *topic = arg;

	for (int i = 0; i < n; i++) {
		p[i].partition_index = v[i].partition;
		p[i].offset = v[i].position;
	}
	in->topics = arena_must(&cli->mem, sizeof(*in->topics));
	in->topics[in->n_topics++] = (struct delete_records_request_topic){ topic->name, p, n };
	in->timeout_ms = (int32_t)i64_min(cli->timeout_ms, INT32_MAX);
	return requests_make_call(API_DELETE_RECORDS, DELETE_VERSION, in, NULL);
}

/* A new topic of the same name is not the one that was confirmed. */
static bool is_same_topic(struct cli *cli, const void *arg)
{
	const struct image_topic *confirmed = arg, *now;
	struct view fresh;
	bool is_same;

	if (view_load(cli, &fresh))
		return false;
	now = image_topic_named(fresh.image, confirmed->name);
	is_same = now && uuid_eq(now->id, confirmed->id);
	view_fini(&fresh);
	return is_same;
}

static void apply_cuts(struct cli *cli, const struct trim *t, struct cut *cuts, int n)
{
	static const struct partition_api api = { API_DELETE_RECORDS, AT_A_TIME, build_delete,
						  is_same_topic };
	struct partition_tasks tasks = { .leader_wait_ms = RETRY_FOR_MS };

	for (const struct cut *c = cuts; c < cuts + n; c++)
		dispatch_add_task(cli, &tasks, t->topic->name, c->partition,
				  c->to > c->from ? DISPATCH_LEADER : DISPATCH_SKIP, c->to);
	dispatch_to_partitions(cli, &tasks, &api, t->topic, cli->timeout_ms);
	for (int i = 0; i < tasks.n; i++) {
		const struct delete_records_response_partition *deleted = tasks.v[i].result;

		if (deleted)
			cuts[i].to = deleted->low_watermark;
		else if (tasks.v[i].replica != DISPATCH_SKIP)
			cuts[i].code = tasks.v[i].error;
	}
}

static bool is_unconfirmed(const struct cut *c)
{
	return c->code == KERR_REQUEST_TIMED_OUT || c->code == KERR_NETWORK_EXCEPTION;
}

static void cut_row(struct out *o, const struct trim *t, const struct cut *c, const char *result)
{
	int64_t to = c->code && !is_unconfirmed(c) ? c->from : c->to;

	out_z(o, cli_name_partition(o->cli, t->topic->name, c->partition));
	out_i64(o, c->from);
	out_i64(o, to);
	out_i64(o, to - c->from);
	o->color = c->code ? OUT_RED : OUT_PLAIN;
	out_z(o, c->code ? "failed" : c->to == c->from ? "is as it was" : result);
	if (c->code)
		out_z(o, kerr_name(c->code));
	else
		out_none(o);
}

static int print_cuts(struct cli *cli, const struct trim *t, const struct cut *cuts, int n,
		      const char *result)
{
	static const struct out_column columns[] = {
		{ "PARTITION", "partition", OUT_LEFT }, { "OLD START", "old_start", OUT_RIGHT },
		{ "START", "start", OUT_RIGHT },        { "RECORDS", "deleted", OUT_RIGHT },
		{ "RESULT", "result", OUT_LEFT },       { "ERROR", "error", OUT_LEFT },
	};
	const char *name = cli_z(cli, t->topic->name);
	int failed = 0, kept = 0, unconfirmed = 0;
	struct out o;

	out_begin(&o, cli, "TrimList", columns, ARRAY_LEN(columns));
	for (int i = 0; i < n; i++) {
		cut_row(&o, t, &cuts[i], result);
		failed += cuts[i].code != 0;
		kept += cuts[i].code == KERR_POLICY_VIOLATION;
		unconfirmed += is_unconfirmed(&cuts[i]) && cuts[i].to > cuts[i].from;
	}
	out_end(&o);
	if (unconfirmed > 0 && !cli_switch(cli, "dry-run"))
		fprintf(stderr,
			"note: in %d of the partitions that failed, the records may be deleted "
			"nevertheless: not all replicas have confirmed it. See: weir topics "
			"describe %s\n",
			unconfirmed, name);
	if (n > 0 && failed == n && kerr_is_denial(cuts->code))
		return cli_fail_code(cli, cuts->code, STR("that needs Delete on the topic"),
				     "cannot trim %s", name);
	if (kept > 0 && topic_name_internal(t->topic->name))
		return cli_fail(
			cli, failed < n ? CLI_PARTLY : CLI_FAILED,
			"%s is not trimmed: its old records are still in use, and compaction "
			"removes the others",
			name);
	if (kept > 0)
		return cli_fail(cli, failed < n ? CLI_PARTLY : CLI_FAILED,
				"%s is not trimmed: its cleanup.policy does not include delete; "
				"weir configs set topics/%s cleanup.policy=compact,delete allows "
				"trimming, and also lets retention.ms delete records",
				name, name);
	return failed == 0 ? CLI_OK : failed < n ? CLI_PARTLY : CLI_FAILED;
}

static const char *describe_undo(const struct view *v, const struct trim *t)
{
	return remote_log_find_next(v->image, t->topic->id, 0)
		       ? "for the trash's time, weir tier restore --trimmed with weir trash restore"
		       : "while they are in the trash, weir trash restore";
}

static void warn_of_earlier_trims(const char *topic, const struct cut *cuts, int n)
{
	for (int i = 0; i < n; i++)
		if (cuts[i].from > 0) {
			fprintf(stderr,
				"note: --purge also deletes the earlier trims of these partitions "
				"from the trash; see: weir trash list %s\n",
				topic);
			return;
		}
}

/* Records that were trimmed during the prompt would be purged too. */
static int recheck_starts(struct cli *cli, const struct trim *t, const struct cut *cuts, int n)
{
	struct cut *now = arena_must(&cli->mem, (size_t)n * sizeof(*now));
	const struct partition_task *starts;

	if (!cli_switch(cli, "purge") || cli_switch(cli, "yes"))
		return CLI_OK;
	memcpy(now, cuts, (size_t)n * sizeof(*now));
	starts = list_offsets(cli, t, now, n, LIST_EARLIEST);
	for (int i = 0; i < n; i++) {
		if (now[i].code != cuts[i].code)
			return recheck_refuse(cli, "a partition became unavailable");
		if (!now[i].code && dispatch_get_offset(&starts[i]) > cuts[i].to)
			return recheck_refuse(cli, "later records were deleted");
	}
	return CLI_OK;
}

static int trim(struct cli *cli, const struct view *v, const struct trim *t)
{
	struct cut *cuts = arena_must(&cli->mem, (size_t)t->topic->n_partitions * sizeof(*cuts));
	const char *name = cli_z(cli, t->topic->name);
	int n = 0, code, purge_code = CLI_OK;
	char why[WHY_MAX];

	if (mirror_topic_is_read_only(t->topic)) {
		mirror_explain_read_only(t->topic, why, sizeof(why));
		return cli_fail(cli, CLI_FAILED, "%s", why);
	}
	if (restore_is_running(image_topic_config(t->topic, STR(RESTORE_CONFIG))))
		return cli_fail(
			cli, CLI_UNSAFE,
			"%s is being restored: finish the restore first, or delete the topic",
			name);
	for (int32_t p = 0; p < t->topic->n_partitions; p++)
		if (t->partition < 0 || t->partition == p)
			cuts[n++] = (struct cut){ .partition = p };
	plan_cuts(cli, v, t, cuts, n);
	if ((code = refuse_beyond(cli, t, cuts, n)))
		return code;
	if (cli_switch(cli, "purge"))
		warn_of_earlier_trims(name, cuts, n);
	if (cli_switch(cli, "dry-run")) {
		dry_run_require(cli, ACL_DELETE, ACL_TOPIC, t->topic->name);
		code = print_cuts(cli, t, cuts, n, "would be deleted");
		return !code && cli_switch(cli, "purge") ? trash_check_purge(cli, v, name) : code;
	}
	if ((code = confirm(cli, "delete records of", cli->args[0],
			    cli_switch(cli, "purge") ? NULL : describe_undo(v, t))) ||
	    (code = recheck_topics(cli, METADATA_BASIC, v, &name, 1)) ||
	    (code = recheck_starts(cli, t, cuts, n)))
		return code;
	apply_cuts(cli, t, cuts, n);
	code = print_cuts(cli, t, cuts, n, "deleted");
	if (cli_switch(cli, "purge") && code != CLI_FAILED)
		purge_code = trash_purge_trimmed(cli, v, t->topic, t->partition);
	return code ? code : purge_code;
}

int cmd_topics_trim(struct cli *cli)
{
	struct offsets chosen;
	struct trim t;
	struct view v;
	int code = read_bound(cli, &t);

	if (code || (code = view_load(cli, &v)))
		return code;
	if (!(code = offsets_select(cli, &v, cli->args[0], &chosen))) {
		t.topic = chosen.v->topic;
		t.partition = str_eq(t.topic->name, str_of(cli->args[0])) ? -1 : chosen.v->number;
		configs_learn_cleanup(cli, &v, cli_z(cli, t.topic->name));
		code = trim(cli, &v, &t);
	}
	view_fini(&v);
	return code;
}
