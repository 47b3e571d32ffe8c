/* unclean_loss.c - compares the logs of a partition's replicas.
 *
 * The newest log is the reference.  It need not be the longest: a deposed leader may have a tail
 * that was never committed.  Records that only a dead replica holds cannot be counted, except from
 * a local cluster's files. */
#include "controller/cli/model/unclean_loss.h"
#include "common/base/text.h"
#include "common/meta/remote_log.h"
#include "common/meta/replica_dirs.h"
#include "controller/cli/local/local.h"
#include "controller/cli/base/out.h"
#include "controller/cli/model/replica_log.h"

#include <inttypes.h>
#include <stdio.h>

struct candidate {
	int32_t broker;
	int64_t end, newest_ms; /* newest -1: no record, or not known */
	int64_t valid_end;      /* from there on it differs from the newest log */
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

static bool read_local_files(struct cli *cli, const struct view *v, struct replica_log *log)
{
	const char *name = cli_name_partition(cli, log->partition.topic, log->partition.partition);
	struct local l;

	local_init(&l, cli);
	return !cli_flag(cli, "saved") && local_holds(&l, log->broker, v->controller->cluster_id) &&
	       replica_log_read(cli, log, local_partition_dir(&l, log->broker, name));
}

/* Returns the replicas that may lead. */
static struct image_ids measure_logs(struct cli *cli, const struct view *v,
				     const struct image_partition *p, struct replica_log *logs,
				     struct candidates *out)
{
	struct image_ids live = { .n = 0 };

	for (struct replica_log *log = logs; log < logs + p->replicas.n; log++) {
		const struct image_broker *b = image_broker(v->image, log->broker);
		bool is_up = b && !b->is_fenced;

		if (is_up && replica_dirs_is_missing(v->image, p, log->broker))
			out->missing.v[out->missing.n++] = log->broker;
		else if (is_up && replica_log_query(cli, log))
			live.v[live.n++] = log->broker;
		if (image_ids_has(&live, log->broker) ||
		    (!image_ids_has(&out->missing, log->broker) && read_local_files(cli, v, log)))
			out->has_complete_log |= is_eligible(p, log->broker);
		else
			out->silent.v[out->silent.n++] = log->broker;
	}
	if (live.n > 0)
		return live;
	/* A replica of a missing directory responds only if a part of it has been fetched again. */
	for (struct replica_log *log = logs; log < logs + p->replicas.n; log++)
		if (image_ids_has(&out->missing, log->broker))
			(void)!replica_log_query(cli, log);
	return out->missing;
}

static void warn_uncompared(struct cli *cli, const struct replica_log *a,
			    const struct replica_log *b)
{
	fprintf(stderr,
		"warning: %s: the leader epochs of brokers %d and %d could not be compared, so the "
		"longer log wins, even if its end was never committed\n",
		cli_name_partition(cli, a->partition.topic, a->partition.partition), a->broker,
		b->broker);
}

static void compare_logs(struct cli *cli, const struct image_partition *p, struct replica_log *logs,
			 const struct image_ids *live, struct candidates *out)
{
	const struct replica_log *newest = logs;

	for (struct replica_log *log = logs; log < logs + p->replicas.n; log++) {
		/* It is a mirror's source's, or damaged: no CRC covers a batch's epoch. */
		if (log->last_epoch > p->leader_epoch)
			log->last_epoch = EPOCH_NONE;
		if (replica_log_is_newer(log, newest))
			newest = log;
	}
	for (const struct replica_log *log = logs; log < logs + p->replicas.n; log++) {
		int64_t valid_end;

		if (!replica_log_find_divergence(cli, log, newest, &valid_end) && log != newest &&
		    log->newest_ms >= 0 && newest->newest_ms >= 0)
			warn_uncompared(cli, log, newest);
		out->best_end = i64_max(out->best_end, valid_end);
		out->best_newest_ms = i64_max(out->best_newest_ms, log->newest_ms);
		if (image_ids_has(live, log->broker))
			out->v[out->n++] = (struct candidate){ log->broker, log->end,
							       log->newest_ms, valid_end };
	}
}

/* A leader that is behind the remote log continues at its end. */
static void add_remote_log(const struct remote_log *remote, struct candidates *all)
{
	if (!remote || !remote->is_open)
		return;
	all->best_end = i64_max(all->best_end, remote->end);
	for (struct candidate *c = all->v; c < all->v + all->n; c++) {
		c->end = i64_max(c->end, remote->end);
		c->valid_end = i64_max(c->valid_end, remote->end);
	}
}

static void ask_candidates(struct cli *cli, const struct view *v, const struct image_topic *t,
			   int32_t partition, struct candidates *out)
{
	const struct image_partition *p = image_partition(t, partition);
	struct replica_log logs[IMAGE_REPLICAS_MAX];
	struct image_ids live;

	*out = (struct candidates){ .best_end = -1, .best_newest_ms = -1 };
	for (int32_t i = 0; i < p->replicas.n; i++)
		replica_log_init(&logs[i], (struct topic_partition){ t->name, partition },
				 p->replicas.v[i]);
	live = measure_logs(cli, v, p, logs, out);
	compare_logs(cli, p, logs, &live, out);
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
	int64_t lost = all->best_end - c->valid_end;

	out_z(o, name);
	out_i64(o, c->broker);
	out_i64(o, c->end);
	time_cell(o, c->newest_ms);
	loss_cells(o, all, lost);
	time_cell(o, lost && c->valid_end == c->end ? c->newest_ms : -1);
	time_cell(o, lost ? all->best_newest_ms : -1);
	out_ids(o, all->silent.v, all->silent.n);
	if (c->valid_end < c->end)
		fprintf(stderr,
			"%s: the last %" PRId64
			" record(s) of broker %d are from a replaced leader, "
			"and its successor did not have them\n",
			name, c->end - c->valid_end, c->broker);
}

/* What the table says is what will have been agreed to. */
static void agree(const struct candidates *all, Weir__AgreedLoss *to)
{
	for (size_t i = 0; i < to->n_candidates; i++)
		for (int32_t k = 0; k < all->n; k++) {
			Weir__LossCandidate *c = to->candidates[i];

			if (all->v[k].broker != c->broker)
				continue;
			c->records = all->best_end - all->v[k].valid_end;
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

		ask_candidates(cli, v, t, p->partition, &all);
		agree(&all, p->agreed);
	}
}

/* False: it has no candidate. */
static bool partition_rows(struct out *o, const struct view *v, const struct image_topic *t,
			   int32_t partition, Weir__AgreedLoss *agreed)
{
	const char *name = cli_name_partition(o->cli, t->name, partition);
	struct candidates all;

	ask_candidates(o->cli, v, t, partition, &all);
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
	return all.n > 0 || all.missing.n > 0;
}

size_t unclean_loss_print(struct cli *cli, const struct view *v, Weir__ElectLeaders *needed)
{
	static const struct out_column columns[] = {
		{ "PARTITION", "partition", OUT_LEFT }, { "CANDIDATE", "candidate", OUT_RIGHT },
		{ "LOG END", "end", OUT_RIGHT },        { "NEWEST RECORD", "newest", OUT_LEFT },
		{ "WOULD LOSE", "lost", OUT_RIGHT },    { "AT LEAST", "lost_at_least", OUT_WIDE },
		{ "FROM", "lost_from", OUT_LEFT },      { "TO", "lost_to", OUT_LEFT },
		{ "NOT SEEN", "silent", OUT_LEFT },
	};
	size_t n_hopeless = 0;
	struct out o;

	out_begin(&o, cli, "UncleanCandidateList", columns, ARRAY_LEN(columns));
	for (size_t i = 0; i < needed->n_partitions; i++) {
		Weir__ElectPartition *p = needed->partitions[i];

		n_hopeless += !partition_rows(&o, v, image_topic_named(v->image, str_of(p->topic)),
					      p->partition, p->agreed);
	}
	out_end(&o);
	return n_hopeless;
}
