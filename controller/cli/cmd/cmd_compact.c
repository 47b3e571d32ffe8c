/* cmd_compact.c - weir topics compaction shows which partitions are dirty and when they are due;
 * weir topics compact compacts them now and shows the progress.
 *
 * Every broker compacts its own replicas, so every broker is asked for them. */
#include "common/base/map.h"
#include "common/base/text.h"
#include "common/meta/config/topic_conf.h"
#include "common/wire/kerr.h"
#include "controller/cli/base/terminal.h"
#include "controller/cli/client/dispatch.h"
#include "controller/cli/commands.h"
#include "controller/cli/compat/compat.h"
#include "controller/cli/model/configs.h"
#include "controller/cli/base/out.h"
#include "kafka/weir_compaction.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define ASK_MS 10000
#define LOOK_EVERY_MS 100
#define STARTS_MAX 10 /* of one replica, in one command */

enum { AT_REST, WAITING, AT_WORK }; /* weir_compaction.msg */

struct replica {
	const struct image_topic *topic;
	int32_t broker;
	struct weir_compaction_response_partition is;
	int64_t share;     /* of dirty bytes, in 10000 */
	bool is_unstarted; /* by this command: its figures may be those of an earlier one */
};
struct replicas {
	struct replica *v;
	int32_t n;
	struct cluster_parts parts;
};

static struct str make_key(struct cli *cli, struct str topic, int32_t partition, int32_t broker)
{
	return arena_printf(&cli->mem, "%.*s/%d/%d", (int)topic.n, topic.at, partition, broker);
}

/* The partitions of the chosen topics that have a replica there, less those in `started`. */
static int32_t list_for(struct cli *cli, const struct view *v, int32_t broker,
			const struct strmap *started, struct weir_compaction_request *in)
{
	struct view_walk w;
	int32_t n = 0;

	in->topics = arena_must(&cli->mem, ((size_t)v->image->n_topics + 1) * sizeof(*in->topics));
	in->n_topics = 0;
	view_walk_init(&w, v, cli->args, cli->n_args);
	while (view_walk_topic(&w)) {
		struct weir_compaction_request_topic *t = &in->topics[in->n_topics];

		if (!view_topic_conf(v, w.topic).is_compacted)
			continue;
		schema_init(&weir_compaction_request_topic_schema, t);
		t->name = w.topic->name;
		t->partitions = arena_must(&cli->mem,
					   (size_t)w.topic->n_partitions * sizeof(*t->partitions));
		for (int32_t p = 0; p < w.topic->n_partitions; p++)
			if (image_ids_has(&image_partition(w.topic, p)->replicas, broker) &&
			    !(started && strmap_find(started, make_key(cli, t->name, p, broker))))
				t->partitions[t->n_partitions++] = p;
		n += t->n_partitions;
		in->n_topics += t->n_partitions > 0;
	}
	return n;
}

static void take(struct cli *cli, struct replicas *to, const struct view *v, int32_t broker,
		 const struct weir_compaction_response *from)
{
	for (int32_t i = 0; i < from->n_topics; i++)
		for (int32_t j = 0; j < from->topics[i].n_partitions; j++) {
			const struct weir_compaction_response_partition *p =
				&from->topics[i].partitions[j];
			int64_t all = p->clean_bytes + p->dirty_bytes;

			to->v = cli_grow_array(cli, to->v, to->n, sizeof(*to->v));
			to->v[to->n++] = (struct replica){
				.topic = image_topic_named(v->image, from->topics[i].name),
				.broker = broker,
				.is = *p,
				.share = all > 0 ? p->dirty_bytes * 10000 / all : 0,
			};
		}
}

static bool is_internal(const struct replica *r)
{
	return compat_is_internal(r->topic->name);
}

static int dirtiest_first(const void *a, const void *b)
{
	const struct replica *x = a, *y = b;
	int order;

	if (x->share != y->share)
		return x->share > y->share ? -1 : 1;
	if (is_internal(x) != is_internal(y)) /* a hundred clean ones would hide the user's */
		return is_internal(x) ? 1 : -1;
	if ((order = str_cmp(x->topic->name, y->topic->name)) != 0)
		return order;
	if (x->is.partition_index != y->is.partition_index)
		return x->is.partition_index < y->is.partition_index ? -1 : 1;
	return x->broker < y->broker ? -1 : x->broker > y->broker;
}

/* With `started`, the brokers begin to compact the replicas that are not in it. */
static void ask_all(struct cli *cli, const struct view *v, const struct strmap *started,
		    struct replicas *out)
{
	const struct image *im = v->image;
	struct cluster_parts *parts = &out->parts;

	*out = (struct replicas){ 0 };
	parts->v = arena_must(&cli->mem, (size_t)im->n_brokers * sizeof(*parts->v));
	for (int32_t i = 0; i < im->n_brokers; i++) {
		struct weir_compaction_request *in = arena_must(&cli->mem, sizeof(*in));
		struct weir_compaction_response *response =
			arena_must(&cli->mem, sizeof(*response));

		in->begin = started != NULL;
		if (list_for(cli, v, im->brokers[i]->id, started, in) > 0)
			parts->v[parts->n++] = (struct cluster_part){
				.broker = im->brokers[i]->id,
				.call = requests_make_call(API_WEIR_COMPACTION, 0, in, response),
			};
	}
	cluster_send_each(cli, parts, ASK_MS);
	for (int i = 0; i < parts->n; i++)
		if (!parts->v[i].err)
			take(cli, out, v, parts->v[i].broker, parts->v[i].call.out);
	if (out->n > 0)
		qsort(out->v, (size_t)out->n, sizeof(*out->v), dirtiest_first);
}

static const char *name_of(struct cli *cli, const struct replica *r)
{
	return cli_name_partition(cli, r->topic->name, r->is.partition_index);
}

static const char *state_of(struct cli *cli, const struct replica *r)
{
	if (r->is.error_code)
		return kerr_name(r->is.error_code);
	if (r->is.state == AT_WORK)
		return arena_printf(&cli->mem, "at work, %" PRId64 " %%",
				    r->is.all_bytes > 0 ? r->is.done_bytes * 100 / r->is.all_bytes
							: 0)
			.at;
	if (!str_null(r->is.problem))
		return "put off";
	return r->is.state == WAITING ? "next" : "at rest";
}

static int say_silent(const struct replicas *all)
{
	if (all->parts.n_failed == 0)
		return CLI_OK;
	for (int32_t i = 0; i < all->parts.n; i++)
		if (all->parts.v[i].err)
			fprintf(stderr, "broker %d did not respond: its replicas are left out\n",
				all->parts.v[i].broker);
	return all->n > 0 ? CLI_PARTLY : CLI_UNREACHABLE;
}

static int refuse_others(struct cli *cli, const struct view *v)
{
	struct view_walk w;

	view_walk_init(&w, v, cli->args, cli->n_args);
	while (view_walk_topic(&w))
		if (!view_topic_conf(v, w.topic).is_compacted)
			return cli_fail(
				cli, CLI_USAGE,
				"%.*s is not compacted: its cleanup.policy is %s; weir configs set "
				"topics/%.*s cleanup.policy=compact changes that: compaction keeps "
				"only the last record of each key, and no record without a key",
				(int)w.topic->name.n, w.topic->name.at,
				view_topic_conf(v, w.topic).is_deleted
					? "delete"
					: "empty, or misspelt in a broker's file",
				(int)w.topic->name.n, w.topic->name.at);
	return CLI_OK;
}

static int load_view(struct cli *cli, struct view *v)
{
	int code = view_load(cli, v);

	if (code)
		return code;
	configs_learn_cleanup(cli, v, cli->n_args > 0 ? cli->args[0] : NULL);
	if ((code = view_has_topics(cli, v, cli->args, cli->n_args)) ||
	    (cli->n_args > 0 && (code = refuse_others(cli, v))))
		view_fini(v);
	return code;
}

/* ---- weir topics compaction ------------------------------------------------------------------ */

static void state_row(struct out *o, const struct replica *r)
{
	const struct weir_compaction_response_partition *p = &r->is;
	struct cli *cli = o->cli;

	out_z(o, name_of(cli, r));
	out_i64(o, r->broker);
	out_cell(o, arena_printf(&cli->mem, "%" PRId64 " %%", r->share / 100).at,
		 arena_printf(&cli->mem, "%.4f", (double)r->share / 10000).at);
	out_bytes(o, p->dirty_bytes);
	out_bytes(o, p->clean_bytes);
	o->color = str_null(p->problem) ? OUT_PLAIN : OUT_RED;
	out_z(o, state_of(cli, r));
	if (p->next_in_ms >= 0)
		out_duration(o, p->next_in_ms);
	else
		out_none(o);
	if (p->ended_ms > 0)
		out_z(o, text_of_time(cli, p->ended_ms));
	else
		out_none(o);
	if (str_null(p->problem))
		out_none(o);
	else
		out_str(o, p->problem);
}

int cmd_topics_compaction(struct cli *cli)
{
	static const struct out_column columns[] = {
		{ "PARTITION", "partition", OUT_LEFT }, { "BROKER", "broker", OUT_RIGHT },
		{ "DIRTY", "dirty_ratio", OUT_RIGHT },  { "BYTES", "dirty_bytes", OUT_RIGHT },
		{ "CLEAN", "clean_bytes", OUT_RIGHT },  { "STATE", "state", OUT_LEFT },
		{ "IN", "next_in_ms", OUT_RIGHT },      { "LAST", "last", OUT_LEFT },
		{ "PROBLEM", "problem", OUT_LEFT },
	};
	struct replicas all;
	struct view v;
	struct out o;
	int code = load_view(cli, &v);

	if (code)
		return code;
	ask_all(cli, &v, NULL, &all);
	out_begin(&o, cli, "CompactionList", columns, ARRAY_LEN(columns));
	for (int32_t i = 0; i < all.n; i++)
		state_row(&o, &all.v[i]);
	out_end(&o);
	code = say_silent(&all);
	view_fini(&v);
	return code;
}

/* ---- weir topics compact --------------------------------------------------------------------- */

static bool is_busy(const struct replica *r)
{
	return r->is.error_code == 0 && str_null(r->is.problem) &&
	       (r->is.state == AT_WORK || (r->is.state == WAITING && r->is.next_in_ms == 0));
}

static int32_t n_busy(const struct replicas *all, int64_t *done, int64_t *of)
{
	int32_t n = 0;

	*done = *of = 0;
	for (int32_t i = 0; i < all->n; i++) {
		const struct weir_compaction_response_partition *p = &all->v[i].is;

		if (!is_busy(&all->v[i]))
			continue;
		n++;
		*done += p->done_bytes;
		*of += p->state == AT_WORK ? p->all_bytes : p->clean_bytes + 2 * p->dirty_bytes;
	}
	return n;
}

/* One line on a terminal, drawn again and again. */
static void wait_for_all(struct cli *cli, const struct view *v, int64_t until_ms)
{
	struct replicas all;
	int64_t done, of;
	bool is_shown = isatty(STDERR_FILENO) && out_is_for_people(cli);
	int32_t n;

	ask_all(cli, v, NULL, &all);
	while ((n = n_busy(&all, &done, &of)) > 0 && cli_now_ms() < until_ms) {
		if (is_shown)
			terminal_show_status("%d replicas to go, %" PRId64 " %% of %s", n,
					     of > 0 ? done * 100 / of : 0, text_of_bytes(cli, of));
		cli_sleep_ms(LOOK_EVERY_MS);
		ask_all(cli, v, NULL, &all);
	}
	if (is_shown)
		terminal_clear_status();
}

static bool is_in_sync(const struct replica *r)
{
	return image_ids_has(&image_partition(r->topic, r->is.partition_index)->isr, r->broker);
}

static struct str make_replica_key(struct cli *cli, const struct replica *r)
{
	return make_key(cli, r->topic->name, r->is.partition_index, r->broker);
}

/* A replica that is not in sync may yet fetch older records, so its start does not count. */
static void start_remaining(struct cli *cli, const struct view *v, struct strmap *started)
{
	struct replicas asked;

	ask_all(cli, v, started, &asked);
	for (struct replica *r = asked.v; r < asked.v + asked.n; r++)
		if (!r->is.error_code && is_in_sync(r))
			strmap_put(started, make_replica_key(cli, r), r);
}

/* A restart, or a move to another log directory, makes a replica forget the request. */
static bool mark_unstarted(struct cli *cli, struct replicas *all, struct strmap *started)
{
	bool is_any = false;

	for (struct replica *r = all->v; r < all->v + all->n; r++) {
		struct str key = make_replica_key(cli, r);

		if (r->is.error_code || r->is.bytes_before < 0)
			strmap_remove(started, key);
		r->is_unstarted = is_in_sync(r) ? !strmap_find(started, key)
						: r->is.error_code || r->is.bytes_before < 0;
		is_any |= r->is_unstarted;
	}
	return is_any;
}

/* Moves add and remove replicas meanwhile, so the results are those of the last assignment.
 * After an error there is no view. */
static int compact_replicas(struct cli *cli, struct view *v, struct replicas *all)
{
	int64_t until_ms = cli_now_ms() + cli->wait_ms;
	struct strmap started;
	int code = load_view(cli, v);

	strmap_init(&started, 0);
	for (int round = 1; !code; round++) {
		start_remaining(cli, v, &started);
		wait_for_all(cli, v, until_ms);
		view_fini(v);
		if ((code = load_view(cli, v)))
			break;
		ask_all(cli, v, NULL, all);
		if (!mark_unstarted(cli, all, &started) || round == STARTS_MAX ||
		    cli_now_ms() >= until_ms)
			break;
		cli_sleep_ms(LOOK_EVERY_MS);
	}
	strmap_fini(&started);
	return code;
}

static const char *result_of(const struct replica *r)
{
	if (is_busy(r))
		return "goes on";
	return r->is.open_from >= 0 || !is_in_sync(r) ? "in part" : "compacted";
}

static int print_results(struct cli *cli, const struct replicas *all)
{
	static const struct out_column columns[] = {
		{ "PARTITION", "partition", OUT_LEFT },
		{ "BROKER", "broker", OUT_RIGHT },
		{ "BEFORE", "bytes_before", OUT_RIGHT },
		{ "AFTER", "bytes_after", OUT_RIGHT },
		{ "RECORDS GONE", "records_gone", OUT_RIGHT },
		{ "RESULT", "result", OUT_LEFT },
		{ "PROBLEM", "problem", OUT_LEFT },
	};
	int32_t failed = 0;
	struct out o;

	out_begin(&o, cli, "CompactedList", columns, ARRAY_LEN(columns));
	for (int32_t i = 0; i < all->n; i++) {
		const struct replica *r = &all->v[i];
		bool is_forgotten = r->is.bytes_before < 0;
		bool is_bad = r->is.error_code || !str_null(r->is.problem) || r->is_unstarted;

		failed += is_bad;
		out_z(&o, name_of(cli, r));
		out_i64(&o, r->broker);
		out_bytes(&o, is_forgotten ? r->is.bytes_after : r->is.bytes_before);
		out_bytes(&o, r->is.bytes_after);
		out_i64(&o, r->is.records_gone);
		o.color = is_bad ? OUT_RED : OUT_PLAIN;
		out_z(&o, is_bad ? "failed" : result_of(r));
		if (r->is.error_code)
			out_z(&o, kerr_name(r->is.error_code));
		else if (!str_null(r->is.problem))
			out_str(&o, r->is.problem);
		else if (r->is_unstarted)
			out_z(&o, "it has just moved or restarted: run the command again");
		else if (!is_in_sync(r))
			out_z(&o, "it is not in sync, and may still fetch older records");
		else if (r->is.open_from >= 0)
			out_str(&o, arena_printf(&cli->mem,
						 "a transaction is open from offset %" PRId64
						 " on: weir txn list",
						 r->is.open_from));
		else
			out_none(&o);
	}
	out_end(&o);
	return failed == 0 ? CLI_OK : failed < all->n ? CLI_PARTLY : CLI_FAILED;
}

static void say_lags(struct cli *cli, const struct view *v)
{
	struct view_walk w;

	view_walk_init(&w, v, cli->args, cli->n_args);
	while (view_walk_topic(&w)) {
		int64_t ms = view_topic_conf(v, w.topic).min_compaction_lag_ms;

		if (ms > 0)
			fprintf(stderr,
				"%.*s: segments with records younger than "
				"min.compaction.lag.ms=%" PRId64 " stay as they are\n",
				(int)w.topic->name.n, w.topic->name.at, ms);
	}
}

static int say_busy(struct cli *cli, const struct replicas *all)
{
	int64_t done, of;
	int32_t n = n_busy(all, &done, &of);

	if (n == 0)
		return CLI_OK;
	fprintf(stderr,
		"%d of %d replicas are not compacted yet after %s; compaction continues: watch it "
		"with weir topics compaction -w, or raise --timeout\n",
		n, all->n, text_of_duration(cli, cli->wait_ms));
	return CLI_UNREACHABLE;
}

int cmd_topics_compact(struct cli *cli)
{
	struct replicas all;
	struct view v;
	int code = compact_replicas(cli, &v, &all), silent, busy;

	if (code)
		return code;
	code = print_results(cli, &all);
	say_lags(cli, &v);
	silent = say_silent(&all);
	busy = say_busy(cli, &all);
	view_fini(&v);
	return code ? code : silent ? silent : busy;
}
