/* config_loss.c - see config_loss.h. */
#include "controller/cli/model/config_loss.h"

#include "common/base/text.h"
#include "common/meta/remote_log.h"
#include "controller/cli/client/dispatch.h"
#include "controller/cli/base/out.h"
#include "controller/cli/base/times.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define ASK_MS 5000
#define UNKNOWN INT64_MIN
enum { DIRS_VERSION = 2 }; /* enough for the partitions' sizes, and known to Kafka 2.8 */
/* first: the first record with a timestamp; kept: the first one that is young enough */
enum mark { MARK_START, MARK_FIRST, MARK_END, MARK_KEPT, MARKS };

/* A partition whose limits become stricter. */
struct affected {
	struct str topic;
	int32_t number, leader;
	/* The new limits; -1: no stricter than before. */
	int64_t retention_ms, retention_bytes, compaction_lag_ms;
	bool is_compacted, starts_compacting, stops_tiering;
	const struct remote_log *remote; /* NULL: it has no records */
	int64_t offset[MARKS], size;     /* UNKNOWN until the leader responds */
};
struct survey {
	struct cli *cli;
	const struct image *image;
	struct affected *v; /* by topic and number */
	int32_t n;
};

/* ---- configs before and after ---------------------------------------------------------------- */

static bool can_delete(const Weir__AlterConfigsResource *change)
{
	static const char *const keys[] = { "retention.ms", "retention.bytes", "cleanup.policy",
					    "min.compaction.lag.ms", "remote.storage.enable" };

	for (size_t i = 0; i < change->n_configs; i++)
		for (size_t k = 0; k < ARRAY_LEN(keys); k++) {
			const struct conf_row *row = topic_conf_row(str_of(keys[k]));

			if (str_eq(str_of(change->configs[i]->name),
				   str_of(change->type == RESOURCE_TOPIC ? row->name : row->alias)))
				return change->type == RESOURCE_TOPIC ||
				       change->type == RESOURCE_BROKER;
		}
	return false;
}

static int compare_configs(const void *a, const void *b)
{
	return str_cmp(((const struct image_config *)a)->name,
		       ((const struct image_config *)b)->name);
}

/* Replaces a list of configs by a changed copy. */
static void patch_configs(struct cli *cli, const Weir__AlterConfigsResource *change,
			  struct image_config **list, int32_t *n)
{
	struct image_config *v =
		arena_must(&cli->mem, ((size_t)*n + change->n_configs) * sizeof(*v));

	for (int32_t i = 0; i < *n; i++)
		v[i] = (*list)[i];
	for (size_t i = 0; i < change->n_configs; i++) {
		struct str name = str_of(change->configs[i]->name);

		for (int32_t k = *n - 1; k >= 0; k--)
			if (str_eq(v[k].name, name))
				v[k] = v[--*n];
		if (change->configs[i]->op == WEIR__CONFIG_OP__CONFIG_SET)
			v[(*n)++] =
				(struct image_config){ .name = name,
						       .value = str_of(change->configs[i]->value) };
	}
	qsort(v, (size_t)*n, sizeof(*v), compare_configs);
	*list = v;
}

static void *copy_of(struct cli *cli, const void *from, size_t size)
{
	return memcpy(arena_must(&cli->mem, size), from, size);
}

/* A shallow copy of the topic with the change applied.  NULL: the change is for another topic. */
static const struct image_topic *patch_topic(struct cli *cli, const struct image_topic *old,
					     const Weir__AlterConfigsResource *change)
{
	struct image_topic *t;

	if (change->type != RESOURCE_TOPIC)
		return old;
	if (!str_eq(old->name, str_of(change->name)))
		return NULL;
	t = copy_of(cli, old, sizeof(*t));
	patch_configs(cli, change, &t->configs, &t->n_configs);
	return t;
}

/* The same for the brokers' configs in the image.  *broker: the one broker that it is for. */
static const struct image *patch_image(struct cli *cli, const struct image *old,
				       const Weir__AlterConfigsResource *change, int32_t *broker)
{
	struct image *im = copy_of(cli, old, sizeof(*im));

	*broker = -1;
	if (change->type == RESOURCE_TOPIC)
		return im;
	if (parse_i32(str_of(change->name), broker)) {
		*broker = -1;
		patch_configs(cli, change, &im->broker_configs, &im->n_broker_configs);
	} else if (image_broker(im, *broker)) {
		im->brokers =
			copy_of(cli, im->brokers, (size_t)im->n_brokers * sizeof(*im->brokers));
		for (int32_t i = 0; i < im->n_brokers; i++) {
			if (im->brokers[i]->id != *broker)
				continue;
			struct image_broker *b = copy_of(cli, im->brokers[i], sizeof(*b));
			patch_configs(cli, change, &b->configs, &b->n_configs);
			im->brokers[i] = b;
		}
	}
	return im;
}

/* The new limit if it is stricter, else -1. */
static int64_t stricter_limit(bool applied, int64_t before, bool applies, int64_t after)
{
	return applies && after >= 0 && (!applied || before < 0 || after < before) ? after : -1;
}

static void add_if_affected(struct survey *s, const struct image_topic *t, int32_t number,
			    const struct topic_conf *before, const struct topic_conf *after)
{
	const struct remote_log *remote = remote_log_find(s->image, t->id, number);
	bool has_remote = remote && remote->n_segments > 0;
	struct affected a = {
		.topic = t->name,
		.number = number,
		.leader = image_partition(t, number)->leader,
		.retention_ms = stricter_limit(before->is_deleted, before->retention_ms,
					       after->is_deleted, after->retention_ms),
		.retention_bytes = stricter_limit(before->is_deleted, before->retention_bytes,
						  after->is_deleted, after->retention_bytes),
		.compaction_lag_ms = stricter_limit(true, before->min_compaction_lag_ms,
						    before->is_compacted && after->is_compacted,
						    after->min_compaction_lag_ms),
		.is_compacted = before->is_compacted,
		.starts_compacting = after->is_compacted && !before->is_compacted,
		.stops_tiering = has_remote && before->remote_storage && !after->remote_storage,
		.remote = has_remote ? remote : NULL,
		.offset = { UNKNOWN, UNKNOWN, UNKNOWN },
		.size = UNKNOWN,
	};

	if (a.retention_ms >= 0 || a.retention_bytes >= 0 || a.compaction_lag_ms >= 0 ||
	    a.starts_compacting || a.stops_tiering)
		s->v[s->n++] = a;
}

static void find_affected(struct survey *s, const struct view *v,
			  const Weir__AlterConfigsResource *change)
{
	int32_t broker;
	const struct image *next = patch_image(s->cli, v->image, change, &broker);
	size_t n = 0;

	for (int32_t i = 0; i < next->n_topics; i++)
		n += (size_t)image_topic_at(next, i)->n_partitions;
	s->v = arena_must(&s->cli->mem, (n + 1) * sizeof(*s->v));
	for (int32_t i = 0; i < next->n_topics; i++) {
		const struct image_topic *t = image_topic_at(v->image, i);
		const struct image_topic *patched = patch_topic(s->cli, t, change);

		for (int32_t p = 0; patched && p < t->n_partitions; p++) {
			int32_t at = broker >= 0 ? broker : image_partition(t, p)->leader;
			struct topic_conf before, after;

			if (broker >= 0 && !image_ids_has(&image_partition(t, p)->replicas, broker))
				continue;
			topic_conf_of(&v->fixed, v->image, at, t, &before);
			topic_conf_of(&v->fixed, next, at, patched, &after);
			add_if_affected(s, t, p, &before, &after);
		}
	}
}

/* ---- offsets and sizes ----------------------------------------------------------------------- */

static int compare_partitions(const void *a, const void *b)
{
	const struct affected *x = a, *y = b;
	int order = str_cmp(x->topic, y->topic);

	return order ? order : (x->number > y->number) - (x->number < y->number);
}

static struct affected *find_led(struct survey *s, struct str topic, int32_t number, int32_t leader)
{
	struct affected key = { .topic = topic, .number = number };
	struct affected *a = bsearch(&key, s->v, (size_t)s->n, sizeof(key), compare_partitions);

	return a && a->leader == leader ? a : NULL;
}

/* Younger records stay; -1: all do. */
static int64_t find_kept_age_ms(const struct affected *a)
{
	if (a->retention_ms < 0 || a->compaction_lag_ms < 0)
		return i64_max(a->retention_ms, a->compaction_lag_ms);
	return i64_min(a->retention_ms, a->compaction_lag_ms);
}

static void load_offsets(struct survey *s, enum mark mark)
{
	struct partition_tasks tasks = { 0 };
	int64_t now_ms = time_now_ms();

	for (const struct affected *a = s->v; a < s->v + s->n; a++) {
		int64_t time_ms = mark == MARK_END ? LIST_LATEST : LIST_EARLIEST;
		int64_t age_ms = find_kept_age_ms(a);
		bool is_needless = mark == MARK_FIRST && !a->is_compacted;

		if (mark == MARK_KEPT && age_ms >= 0 && age_ms < now_ms)
			time_ms = now_ms - age_ms;
		dispatch_add_task(s->cli, &tasks, a->topic, a->number,
				  is_needless ? DISPATCH_SKIP : DISPATCH_LEADER,
				  mark == MARK_FIRST ? 0 : time_ms);
	}
	dispatch_list_offsets(s->cli, &tasks, UP_TO_HIGH_WATERMARK, ASK_MS);
	for (int i = 0; i < tasks.n; i++)
		if (!tasks.v[i].error)
			s->v[i].offset[mark] = dispatch_get_offset(&tasks.v[i]);
}

/* Of both tiers.  Local records that are uploaded already count once. */
static int64_t estimate_size(const struct affected *a, int64_t local_bytes)
{
	const struct remote_log *r = a->remote;
	double tail;

	if (!r)
		return local_bytes;
	tail = (double)(i64_max(a->offset[MARK_END], r->end) - r->end) * (double)r->bytes /
	       (double)(r->end - r->start);
	return i64_max(local_bytes,
		       r->bytes + (tail < (double)local_bytes ? (int64_t)tail : local_bytes));
}

static void take_sizes(struct survey *s, int32_t broker,
		       const struct describe_log_dirs_response_topic *t)
{
	for (int32_t i = 0; i < t->n_partitions; i++) {
		struct affected *a = find_led(s, t->name, t->partitions[i].partition_index, broker);

		if (a && !t->partitions[i].is_future_key)
			a->size = estimate_size(a, t->partitions[i].partition_size);
	}
}

static void load_sizes(struct survey *s)
{
	struct kafka_call call = requests_build_describe_log_dirs(true, NULL);
	struct cluster_parts all;

	call.version = DIRS_VERSION;
	all = cluster_request_all(s->cli, call, ASK_MS);
	for (int b = 0; b < all.n; b++) {
		const struct describe_log_dirs_response *out = all.v[b].call.out;

		for (int32_t i = 0; !all.v[b].err && i < out->n_results; i++)
			for (int32_t k = 0; k < out->results[i].n_topics; k++)
				take_sizes(s, all.v[b].broker, &out->results[i].topics[k]);
	}
}

/* ---- sums ------------------------------------------------------------------------------------ */

static const char *describe_limits(struct cli *cli, const struct affected *a)
{
	char bytes[256];
	struct text t;

	text_init(&t, bytes, sizeof(bytes));
	if (a->retention_ms >= 0)
		text_printf(&t, "retention.ms is %s", text_of_duration(cli, a->retention_ms));
	if (a->retention_bytes >= 0)
		text_printf(&t, "%sretention.bytes is %s per partition", t.n ? ", " : "",
			    text_of_bytes(cli, a->retention_bytes));
	if (a->starts_compacting)
		text_printf(&t, "%scompaction keeps only the last record of each key",
			    t.n ? ", " : "");
	if (a->compaction_lag_ms >= 0)
		text_printf(&t, "%scompaction removes the older records of a key after %s",
			    t.n ? ", " : "", text_of_duration(cli, a->compaction_lag_ms));
	if (a->stops_tiering)
		text_printf(&t, "%sthe records in the object store are given up", t.n ? ", " : "");
	return cli_z(cli, (struct str){ t.at, t.n });
}

static void add_partition(struct topic_loss *to, const struct affected *a)
{
	int64_t start = a->offset[MARK_START], kept = a->offset[MARK_KEPT], all;
	double share;

	if (start < 0 || a->offset[MARK_END] < 0 || kept == UNKNOWN) {
		to->n_unchecked++;
		return;
	}
	/* Compaction removes the first records without moving the log start. */
	start = i64_max(start, a->offset[MARK_FIRST]);
	if (a->stops_tiering && kept >= 0)
		kept = i64_max(kept, a->remote->end);
	if ((all = a->offset[MARK_END] - start) <= 0)
		return;
	to->of_records += all;
	to->n_unchecked += a->retention_bytes >= 0 && a->size < 0;
	share = kept < 0 || a->starts_compacting
			? 1
			: (double)i64_min(i64_max(kept - start, 0), all) / (double)all;
	if (a->retention_bytes >= 0 && a->size > a->retention_bytes &&
	    share < 1 - (double)a->retention_bytes / (double)a->size)
		share = 1 - (double)a->retention_bytes / (double)a->size;
	if (share <= 0)
		return;
	to->records += i64_max((int64_t)(share * (double)all + 0.5), 1);
	to->bytes =
		a->size < 0 || to->bytes < 0 ? -1 : to->bytes + (int64_t)(share * (double)a->size);
}

void config_loss_find(struct cli *cli, struct view *v, const Weir__AlterConfigsResource *change,
		      struct config_loss *loss)
{
	struct survey s = { .cli = cli, .image = v->image };

	*loss = (struct config_loss){ .is_relevant = can_delete(change) };
	loss->is_partial = loss->is_relevant && change->type == RESOURCE_BROKER &&
			   (cli->unseen &
			    (WEIR__HIDDEN_PART__HIDDEN_TOPICS | WEIR__HIDDEN_PART__HIDDEN_CONFIGS));
	if (!loss->is_relevant || v->image->n_topics == 0)
		return;
	configs_learn_cleanup(cli, v, change->type == RESOURCE_TOPIC ? change->name : NULL);
	find_affected(&s, v, change);
	if (s.n == 0)
		return;
	load_offsets(&s, MARK_START);
	load_offsets(&s, MARK_FIRST);
	load_offsets(&s, MARK_KEPT);
	load_offsets(&s, MARK_END);
	load_sizes(&s);
	loss->v = arena_must(&cli->mem, (size_t)v->image->n_topics * sizeof(*loss->v));
	for (int32_t i = 0; i < s.n;) {
		struct topic_loss t = { .topic = s.v[i].topic,
					.reason = describe_limits(cli, &s.v[i]) };

		for (; i < s.n && str_eq(s.v[i].topic, t.topic); i++)
			add_partition(&t, &s.v[i]);
		if (t.records > 0 || t.n_unchecked > 0)
			loss->v[loss->n++] = t;
	}
}

/* ---- output ---------------------------------------------------------------------------------- */

void config_loss_warn(struct cli *cli, const struct config_loss *loss, const char *verb)
{
	if (loss->is_partial)
		fprintf(stderr, "warning: records may be deleted in topics that you are not "
				"authorized to describe\n");
	for (const struct topic_loss *t = loss->v; t && t < loss->v + loss->n; t++) {
		const char *name = text_of_user_str(cli, t->topic);

		if (t->records > 0)
			fprintf(stderr,
				"warning: %s: up to %" PRId64 " of %" PRId64
				" records (%s) %s deleted: %s\n",
				name, t->records, t->of_records,
				t->bytes < 0 ? "size unknown" : text_of_bytes(cli, t->bytes), verb,
				t->reason);
		if (t->n_unchecked > 0)
			fprintf(stderr,
				"warning: %s: records may be deleted in %d partition%s that could "
				"not be checked (no leader, no response, a storage error or not "
				"authorized): %s\n",
				name, t->n_unchecked, t->n_unchecked == 1 ? "" : "s", t->reason);
	}
}

const char *config_loss_json(struct cli *cli, const struct config_loss *loss)
{
	size_t cap = 3;
	struct text json;

	for (int32_t i = 0; i < loss->n; i++)
		cap += 6 * loss->v[i].topic.n + 160;
	text_init(&json, arena_must(&cli->mem, cap), cap);
	text_printf(&json, "[");
	for (int32_t i = 0; i < loss->n; i++) {
		const struct topic_loss *t = &loss->v[i];

		text_printf(&json, "%s{\"topic\":", i ? "," : "");
		text_json(&json, t->topic);
		text_printf(
			&json, ",\"records\":%" PRId64 ",\"bytes\":%s,\"unchecked_partitions\":%d}",
			t->records,
			t->bytes < 0 ? "null" : arena_printf(&cli->mem, "%" PRId64, t->bytes).at,
			t->n_unchecked);
	}
	text_printf(&json, "]");
	return json.at;
}
