/* cmd_trim.c - weir topics trim: records below an offset, or older than a time, are deleted.
 *
 * Each leader is asked for its own partitions (DeleteRecords), many at a time.  What will go
 * is counted first: it is what the confirmation is about. */
#include "common/base/text.h"
#include "common/meta/mirrors.h"
#include "common/wire/kerr.h"
#include "controller/cli/client/broker_request.h"
#include "controller/cli/commands.h"
#include "controller/cli/model/configs.h"
#include "controller/cli/base/confirm.h"
#include "controller/cli/model/offsets.h"
#include "controller/cli/base/out.h"
#include "controller/cli/base/times.h"
#include "controller/cli/model/trash/trash.h"
#include "kafka/apis.h"
#include "kafka/delete_records.h"
#include "kafka/list_offsets.h"

#include <inttypes.h>
#include <stdio.h>
#include <time.h>

#define ASK_MS 10000
#define RETRY_MS 250
#define RETRY_FOR_MS 10000 /* several elections; a partition may have no leader for days */
#define WHY_MAX 512
#define AT_A_TIME 200 /* partitions: their leader does nothing else meanwhile */
enum { DELETE_VERSION = 2, OFFSETS_VERSION = 7, AS_CONSUMER = -1 };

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
	int code;        /* Kafka's */
	bool is_pending; /* planned, and no leader has responded to the deletion yet */
};

static bool lacks_leader(const struct cut *c)
{
	return c->code == KERR_LEADER_NOT_AVAILABLE || c->code == KERR_NOT_LEADER_OR_FOLLOWER ||
	       c->code == KERR_NETWORK_EXCEPTION;
}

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

/* A topic, or one of its partitions. */
static int read_what(struct cli *cli, const struct view *v, struct trim *out)
{
	const char *name = cli->args[0];
	struct topic_partition tp;

	out->partition = -1;
	out->topic = image_topic_named(v->image, str_of(name));
	if (out->topic || !strrchr(name, '-'))
		return out->topic ? CLI_OK : view_has_topics(cli, v, &name, 1);
	if (!cli_partition_arg(cli, name, &tp))
		return CLI_USAGE;
	name = cli_z(cli, tp.topic);
	out->topic = image_topic_named(v->image, tp.topic);
	out->partition = tp.partition;
	if (out->topic && tp.partition < out->topic->n_partitions)
		return CLI_OK;
	return cli_fail(cli, CLI_MISSING, "there is no %s (UNKNOWN_TOPIC_OR_PARTITION)",
			cli->args[0]);
}

/* The first offset whose record is as young as the bound; the high watermark when all are older. */
static enum err offset_at(struct cli *cli, const struct image_broker *leader, const struct trim *t,
			  int32_t partition, int64_t *out)
{
	struct list_offsets_request_partition p;
	struct list_offsets_request_topic topic;
	struct list_offsets_request in;
	struct list_offsets_response answer;
	enum err e;

	schema_init(&list_offsets_request_schema, &in);
	schema_init(&list_offsets_request_topic_schema, &topic);
	schema_init(&list_offsets_request_partition_schema, &p);
	p.partition_index = partition;
	p.timestamp = t->time_ms;
	topic.name = t->topic->name;
	topic.partitions = &p;
	topic.n_partitions = 1;
	in.replica_id = AS_CONSUMER;
	in.topics = &topic;
	in.n_topics = 1;
	e = broker_request(cli, leader,
			   &(struct kafka_call){ API_LIST_OFFSETS, OFFSETS_VERSION,
						 &list_offsets_request_schema,
						 &list_offsets_response_schema, &in, &answer },
			   ASK_MS);
	if (!e && (answer.n_topics != 1 || answer.topics[0].n_partitions != 1 ||
		   answer.topics[0].partitions[0].error_code))
		e = ERR_REFUSED;
	if (!e)
		*out = answer.topics[0].partitions[0].offset;
	return e;
}

/* The answer comes when the followers have deleted, too, or after --timeout. */
static void delete_below(struct cli *cli, const struct image_broker *leader,
			 const struct image_topic *t, struct cut **cuts, int n)
{
	struct delete_records_request_topic topic;
	struct delete_records_request in;
	struct delete_records_response out;
	bool is_answered;

	schema_init(&delete_records_request_schema, &in);
	schema_init(&delete_records_request_topic_schema, &topic);
	topic.name = t->name;
	topic.partitions = schema_new(&delete_records_request_partition_schema, &cli->mem, n);
	topic.n_partitions = n;
	for (int i = 0; i < n; i++) {
		topic.partitions[i].partition_index = cuts[i]->partition;
		topic.partitions[i].offset = cuts[i]->to;
	}
	in.topics = &topic;
	in.n_topics = 1;
	in.timeout_ms = (int32_t)i64_min(cli->timeout_ms, INT32_MAX);
	is_answered =
		!broker_request(cli, leader,
				&(struct kafka_call){ API_DELETE_RECORDS, DELETE_VERSION,
						      &delete_records_request_schema,
						      &delete_records_response_schema, &in, &out },
				(int64_t)in.timeout_ms + ASK_MS) &&
		out.n_topics == 1;
	for (int i = 0; i < n; i++) {
		cuts[i]->code = KERR_NETWORK_EXCEPTION;
		for (int32_t j = 0; is_answered && j < out.topics[0].n_partitions; j++) {
			const struct delete_records_response_partition *p =
				&out.topics[0].partitions[j];

			if (p->partition_index != cuts[i]->partition)
				continue;
			cuts[i]->code = p->error_code;
			cuts[i]->to = p->error_code ? cuts[i]->to : p->low_watermark;
		}
		cuts[i]->is_pending = lacks_leader(cuts[i]);
	}
}

static void delete_at(struct cli *cli, const struct image_broker *leader,
		      const struct image_topic *t, struct cut *cuts, int n)
{
	struct cut *some[AT_A_TIME];
	int n_some = 0;

	for (int i = 0; i < n; i++) {
		if (image_partition(t, cuts[i].partition)->leader == leader->id &&
		    cuts[i].is_pending)
			some[n_some++] = &cuts[i];
		if (n_some == AT_A_TIME || (n_some > 0 && i == n - 1)) {
			delete_below(cli, leader, t, some, n_some);
			n_some = 0;
		}
	}
}

static struct cut plan_cut(struct cli *cli, const struct view *v, const struct trim *t,
			   int32_t partition, const struct replica_offsets *at)
{
	const struct image_broker *leader =
		image_broker(v->image, image_partition(t->topic, partition)->leader);
	struct cut c = { .partition = partition, .from = at->start, .to = t->offset, .hw = at->hw };

	if (!leader || at->hw < 0)
		c.code = KERR_LEADER_NOT_AVAILABLE;
	else if (t->offset < 0 && offset_at(cli, leader, t, partition, &c.to))
		c.code = KERR_NETWORK_EXCEPTION;
	else if (c.to < 0)
		c.to = at->hw;
	c.to = i64_max(c.from, i64_min(c.to, at->hw));
	if (!c.code && c.to > c.from && !view_topic_conf(v, t->topic).is_deleted) {
		c.code = KERR_POLICY_VIOLATION;
		c.to = c.from;
	}
	c.is_pending = !c.code && c.to > c.from;
	return c;
}

/* A step works on the cuts that still lack a leader's response; false when none is left. */
typedef bool trim_step(struct cli *, const struct view *, const struct trim *, struct cut *, int n);

static bool plan_cuts(struct cli *cli, const struct view *v, const struct trim *t, struct cut *cuts,
		      int n)
{
	const char *name = cli_z(cli, t->topic->name);
	bool has_more = false;
	struct offsets at;

	offsets_load(cli, v, &name, 1, &at);
	for (struct cut *c = cuts; c < cuts + n; c++) {
		if (lacks_leader(c))
			*c = plan_cut(cli, v, t, c->partition,
				      offsets_find(&at, t->topic, c->partition));
		has_more |= lacks_leader(c);
	}
	return has_more;
}

static bool apply_cuts(struct cli *cli, const struct view *v, const struct trim *t,
		       struct cut *cuts, int n)
{
	bool has_more = false;

	for (int32_t i = 0; i < v->image->n_brokers; i++)
		delete_at(cli, v->image->brokers[i], t->topic, cuts, n);
	for (const struct cut *c = cuts; c < cuts + n; c++)
		has_more |= c->is_pending;
	return has_more;
}

/* Runs the step with current metadata, and retries it while leaders move. */
static void run_step(struct cli *cli, const struct view *v, const struct trim *t, struct cut *cuts,
		     int n, trim_step *step)
{
	int64_t deadline_ms = 0;
	struct view fresh;

	while (!view_load(cli, &fresh)) {
		struct trim now = *t;
		bool has_more;

		fresh.fixed = v->fixed;
		now.topic = image_topic_named(fresh.image, t->topic->name);
		/* A new topic of the same name is not the one that was confirmed. */
		has_more = now.topic && uuid_eq(now.topic->id, t->topic->id) &&
			   step(cli, &fresh, &now, cuts, n);
		view_fini(&fresh);
		if (!deadline_ms)
			deadline_ms = cli_now_ms() + i64_min(RETRY_FOR_MS, cli->timeout_ms);
		if (!has_more || cli_now_ms() >= deadline_ms)
			return;
		cli_sleep_ms(RETRY_MS);
	}
}

static void cut_row(struct out *o, const struct trim *t, const struct cut *c, const char *result)
{
	/* Without an answer it may have been done. */
	bool is_refused =
		c->code && c->code != KERR_REQUEST_TIMED_OUT && c->code != KERR_NETWORK_EXCEPTION;
	int64_t to = is_refused ? c->from : c->to;

	out_z(o, arena_printf(&o->cli->mem, "%.*s-%d", (int)t->topic->name.n, t->topic->name.at,
			      c->partition)
			 .at);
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
	int failed = 0, kept = 0;
	struct out o;

	out_begin(&o, cli, "TrimList", columns, ARRAY_LEN(columns));
	for (int i = 0; i < n; i++) {
		cut_row(&o, t, &cuts[i], result);
		failed += cuts[i].code != 0;
		kept += cuts[i].code == KERR_POLICY_VIOLATION;
	}
	out_end(&o);
	if (kept > 0)
		return cli_fail(cli, failed < n ? CLI_PARTLY : CLI_FAILED,
				"%s is not trimmed: its cleanup.policy does not include delete; "
				"weir configs set topics/%s cleanup.policy=compact,delete allows "
				"trimming, and also lets retention.ms delete records",
				name, name);
	return failed == 0 ? CLI_OK : failed < n ? CLI_PARTLY : CLI_FAILED;
}

static int trim(struct cli *cli, const struct view *v, const struct trim *t)
{
	struct cut *cuts = arena_must(&cli->mem, (size_t)t->topic->n_partitions * sizeof(*cuts));
	int n = 0, code, purge_code = CLI_OK;
	char why[WHY_MAX];

	if (mirror_topic_is_read_only(t->topic)) {
		mirror_explain_read_only(t->topic, why, sizeof(why));
		return cli_fail(cli, CLI_FAILED, "%s", why);
	}
	for (int32_t p = 0; p < t->topic->n_partitions; p++)
		if (t->partition < 0 || t->partition == p)
			cuts[n++] =
				(struct cut){ .partition = p, .code = KERR_LEADER_NOT_AVAILABLE };
	run_step(cli, v, t, cuts, n, plan_cuts);
	if ((code = refuse_beyond(cli, t, cuts, n)))
		return code;
	if (cli_switch(cli, "dry-run"))
		return print_cuts(cli, t, cuts, n, "would be deleted");
	if ((code = confirm(cli, "delete records of", cli->args[0],
			    cli_switch(cli, "purge")
				    ? NULL
				    : "while they are in the trash, weir trash restore")))
		return code;
	for (int i = 0; i < n; i++)
		if (cuts[i].is_pending)
			cuts[i].code = KERR_LEADER_NOT_AVAILABLE; /* until a leader responds */
	run_step(cli, v, t, cuts, n, apply_cuts);
	code = print_cuts(cli, t, cuts, n, "deleted");
	if (cli_switch(cli, "purge") && code != CLI_FAILED)
		purge_code = trash_purge_trimmed(cli, v, t->topic, t->partition);
	return code ? code : purge_code;
}

int cmd_topics_trim(struct cli *cli)
{
	struct trim t;
	struct view v;
	int code = read_bound(cli, &t);

	if (code || (code = view_load(cli, &v)))
		return code;
	if (!(code = read_what(cli, &v, &t))) {
		configs_learn_cleanup(cli, &v, cli_z(cli, t.topic->name));
		code = trim(cli, &v, &t);
	}
	view_fini(&v);
	return code;
}
