/* unclean_loss.c - compares the log end offsets and newest timestamps of replicas.
 *
 * Each live replica is queried as a debugging consumer, and the longest log is the reference.
 * Records that only a dead replica holds cannot be counted, except from a local cluster's files. */
#include "controller/cli/model/unclean_loss.h"
#include "common/base/text.h"
#include "common/meta/remote_log.h"
#include "common/meta/replica_dirs.h"
#include "controller/cli/client/dispatch.h"
#include "controller/cli/local/local.h"
#include "controller/cli/base/out.h"
#include "controller/cli/offline/segments.h"

#include <inttypes.h>
#include <stdio.h>

#define ASK_MS 2000

struct candidate {
	int32_t broker;
	bool answers;
	int64_t end, newest_ms; /* newest -1: no record, or not known */
};

struct candidates {
	struct candidate v[IMAGE_REPLICAS_MAX];
	int32_t n;
	struct image_ids silent;  /* replicas that do not answer */
	struct image_ids missing; /* those of them whose broker runs without their directory */
	int64_t best_end, best_newest_ms;
	bool has_complete_log; /* a member of the ISR or ELR was measured to its end */
};

/* Any other replica may lack committed records. */
static bool is_eligible(const struct image_partition *p, int32_t broker)
{
	return image_ids_has(&p->isr, broker) || image_ids_has(&p->elr, broker);
}

/* A dead replica of a local cluster can be read where it lies.  False: there are no files of it, or
 * they cannot be read to their end. */
static bool read_files(struct cli *cli, const struct view *v, int32_t broker, const char *partition,
		       struct candidates *to)
{
	struct partition_reader r;
	int64_t end = 0, newest_ms = -1;
	struct local l;
	enum err e;

	local_init(&l, cli);
	if (cli_flag(cli, "saved") || !local_holds(&l, broker, v->controller->cluster_id) ||
	    partition_reader_open(&r, cli, local_partition_dir(&l, broker, partition)))
		return false;
	while (!(e = partition_reader_next(&r))) {
		const struct batch *b = partition_reader_batch(&r);

		if (!batch_crc_ok(b) || b->base_offset < end)
			break;
		end = batch_last_offset(b) + 1;
		newest_ms = i64_max(newest_ms, b->max_timestamp_ms);
	}
	partition_reader_close(&r);
	to->best_end = i64_max(to->best_end, end);
	to->best_newest_ms = i64_max(to->best_newest_ms, newest_ms);
	return e == ERR_NOT_FOUND && r.n_segments > 0;
}

static bool ask_offset(struct cli *cli, const struct image_broker *b, struct str topic,
		       int32_t partition, int64_t time, int64_t *offset, int64_t *timestamp)
{
	const struct list_offsets_response_partition *answer;
	struct partition_tasks one = { 0 };

	dispatch_add_task(cli, &one, topic, partition, b->id, time);
	dispatch_list_offsets(cli, &one, UP_TO_LOG_END, ASK_MS);
	if (!(answer = one.v->result))
		return false;
	*offset = answer->offset;
	*timestamp = answer->timestamp;
	return true;
}

/* Such a replica responds only if a part of it has been fetched again. */
static void add_missing_candidates(struct cli *cli, const struct view *v, struct str topic,
				   int32_t partition, struct candidates *out)
{
	for (int32_t i = 0; i < out->missing.n; i++) {
		struct candidate c = { .broker = out->missing.v[i], .newest_ms = -1 };
		int64_t ignored;

		if (!ask_offset(cli, image_broker(v->image, c.broker), topic, partition,
				LIST_LATEST, &c.end, &ignored))
			c.end = 0;
		out->best_end = i64_max(out->best_end, c.end);
		out->v[out->n++] = c;
	}
}

/* A leader that is behind the remote log continues at its end. */
static void add_remote_log(const struct remote_log *remote, struct candidates *all)
{
	if (!remote || !remote->is_open)
		return;
	all->best_end = i64_max(all->best_end, remote->end);
	for (int32_t i = 0; i < all->n; i++)
		all->v[i].end = i64_max(all->v[i].end, remote->end);
}

static void ask_candidates(struct cli *cli, const struct view *v, const struct image_topic *t,
			   int32_t partition, const char *name, struct candidates *out)
{
	const struct image_partition *p = image_partition(t, partition);
	int64_t ignored;

	*out = (struct candidates){ .best_end = -1, .best_newest_ms = -1 };
	for (int32_t i = 0; i < p->replicas.n; i++) {
		const struct image_broker *b = image_broker(v->image, p->replicas.v[i]);
		struct candidate c = { .broker = p->replicas.v[i], .newest_ms = -1 };

		if (b && !b->is_fenced && replica_dirs_is_missing(v->image, p, c.broker)) {
			out->silent.v[out->silent.n++] = c.broker;
			out->missing.v[out->missing.n++] = c.broker;
			continue;
		}
		c.answers = b && !b->is_fenced &&
			    ask_offset(cli, b, t->name, partition, LIST_LATEST, &c.end, &ignored);
		if (!c.answers && !read_files(cli, v, c.broker, name, out)) {
			out->silent.v[out->silent.n++] = c.broker;
			continue;
		}
		out->has_complete_log |= is_eligible(p, c.broker);
		if (!c.answers)
			continue;
		if (!ask_offset(cli, b, t->name, partition, LIST_MAX_TIMESTAMP, &ignored,
				&c.newest_ms))
			c.newest_ms = -1;
		out->best_end = i64_max(out->best_end, c.end);
		out->best_newest_ms = i64_max(out->best_newest_ms, c.newest_ms);
		out->v[out->n++] = c;
	}
	if (out->n == 0)
		add_missing_candidates(cli, v, t->name, partition, out);
	add_remote_log(remote_log_find(v->image, t->id, partition), out);
}

static void time_cell(struct out *o, int64_t ms)
{
	if (ms < 0)
		out_none(o);
	else
		out_z(o, text_of_time(o->cli, ms));
}

/* A silent replica may have more records than are visible, and a damaged one had more. */
static bool is_loss_exact(const struct candidates *all)
{
	return all->silent.n == 0 && all->has_complete_log;
}

static void loss_cells(struct out *o, const struct candidates *all, int64_t lost)
{
	bool is_exact = is_loss_exact(all);

	o->color = lost || !is_exact ? OUT_RED : OUT_PLAIN;
	if (is_exact)
		out_i64(o, lost);
	else if (lost)
		out_cell(o, arena_printf(&o->cli->mem, "at least %" PRId64, lost).at, "null");
	else
		out_cell(o, "not known", "null");
	if (lost || is_exact)
		out_i64(o, lost);
	else
		out_none(o);
}

static void candidate_row(struct out *o, const char *name, const struct candidates *all,
			  const struct candidate *c)
{
	int64_t lost = all->best_end - c->end;

	out_z(o, name);
	out_i64(o, c->broker);
	out_i64(o, c->end);
	time_cell(o, c->newest_ms);
	loss_cells(o, all, lost);
	time_cell(o, lost ? c->newest_ms : -1);
	time_cell(o, lost ? all->best_newest_ms : -1);
	out_ids(o, all->silent.v, all->silent.n);
}

/* What the table says is what will have been agreed to. */
static void agree(const struct candidates *all, Weir__AgreedLoss *to)
{
	for (size_t i = 0; i < to->n_candidates; i++)
		for (int32_t k = 0; k < all->n; k++) {
			Weir__LossCandidate *c = to->candidates[i];

			if (all->v[k].broker != c->broker)
				continue;
			c->records = all->best_end - all->v[k].end;
			c->has_is_exact = true;
			c->is_exact = is_loss_exact(all);
			c->has_records = c->is_exact || c->records > 0;
		}
}

void unclean_loss_measure(struct cli *cli, const struct view *v, Weir__ElectLeaders *needed)
{
	for (size_t i = 0; i < needed->n_partitions; i++) {
		Weir__ElectPartition *p = needed->partitions[i];
		const struct image_topic *t = image_topic_named(v->image, str_of(p->topic));
		struct candidates all;

		ask_candidates(cli, v, t, p->partition,
			       cli_name_partition(cli, t->name, p->partition), &all);
		agree(&all, p->agreed);
	}
}

static void partition_rows(struct out *o, const struct view *v, const struct image_topic *t,
			   int32_t partition, Weir__AgreedLoss *agreed)
{
	const char *name = cli_name_partition(o->cli, t->name, partition);
	struct candidates all;

	ask_candidates(o->cli, v, t, partition, name, &all);
	agree(&all, agreed);
	for (int32_t i = 0; i < all.n; i++)
		candidate_row(o, name, &all, &all.v[i]);
	if (all.n == 0)
		fprintf(stderr, "%s: none of its replicas responds, so no leader can be elected\n",
			name);
	else if (all.missing.n)
		fprintf(stderr,
			"%s: its log directory on broker %s is missing: the election gives up the "
			"records that are only there\n",
			name, text_of_ids(o->cli, all.missing.v, all.missing.n));
	else if (all.silent.n)
		fprintf(stderr,
			"%s: broker %s does not respond: records that only it holds cannot be "
			"counted\n",
			name, text_of_ids(o->cli, all.silent.v, all.silent.n));
	else if (!all.has_complete_log)
		fprintf(stderr,
			"%s: no replica is known to be complete: records that were damaged or "
			"removed cannot be counted\n",
			name);
}

void unclean_loss_print(struct cli *cli, const struct view *v, Weir__ElectLeaders *needed)
{
	static const struct out_column columns[] = {
		{ "PARTITION", "partition", OUT_LEFT }, { "CANDIDATE", "candidate", OUT_RIGHT },
		{ "LOG END", "end", OUT_RIGHT },        { "NEWEST RECORD", "newest", OUT_LEFT },
		{ "WOULD LOSE", "lost", OUT_RIGHT },    { "AT LEAST", "lost_at_least", OUT_WIDE },
		{ "FROM", "lost_from", OUT_LEFT },      { "TO", "lost_to", OUT_LEFT },
		{ "NOT SEEN", "silent", OUT_LEFT },
	};
	struct out o;

	out_begin(&o, cli, "UncleanCandidateList", columns, ARRAY_LEN(columns));
	for (size_t i = 0; i < needed->n_partitions; i++) {
		Weir__ElectPartition *p = needed->partitions[i];

		partition_rows(&o, v, image_topic_named(v->image, str_of(p->topic)), p->partition,
			       p->agreed);
	}
	out_end(&o);
}
