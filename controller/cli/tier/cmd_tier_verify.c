/* cmd_tier_verify.c - weir tier verify.
 *
 * What should exist is read before the objects are checked and again afterwards.  A finding counts
 * only if both readings support it, so uploads and retention cause no false alarm. */
#include "common/meta/health/health.h"
#include "controller/cli/backup/backup_progress.h"
#include "controller/cli/base/json.h"
#include "controller/cli/base/out.h"
#include "controller/cli/client/dispatch.h"
#include "controller/cli/commands.h"
#include "controller/cli/model/tiered.h"
#include "controller/cli/tier/extents.h"
#include "controller/cli/tier/owners.h"

#define PROGRESS_EXTENTS (8 * BUCKET_THREADS)
#define STORE_ID_BYTES_MAX 64
#define SKIPPED_BY_QUICK "the checksums and batches of the records"

struct partition_check {
	const char *name; /* "orders-0" */
	struct stored_partition stored;
	const struct remote_log *log; /* NULL: it has none, or there is no cluster */
	struct extents expected;
	int64_t local_start; /* of its leader; -1: unknown; 0 for a deleted topic */
};

struct problem {
	const char *partition, *text;
	enum grade grade;
};

struct verification {
	struct cli *cli;
	struct bucket bucket;
	struct catalog catalog;
	const char *cluster_id;
	struct image *before, *after; /* NULL without a cluster */
	struct partition_check *checks;
	struct problem *problems;
	const char **unowned;
	int n_checks, n_problems, n_unowned;
	int64_t n_segments, bytes;
	enum grade grade;
};

static void add_problem(struct verification *v, const char *partition, enum grade grade,
			const char *text)
{
	struct problem problem = { partition, text, grade };

	BUCKET_PUSH(&v->bucket, v->problems, v->n_problems, problem);
	v->grade = grade_combine(v->grade, grade);
}

/* ---- what should exist ----------------------------------------------------------------------- */

static bool is_selected(const struct cli *cli, const struct stored_topic *t)
{
	return cli->n_args == 0 || catalog_is_named(t, cli->args[0]);
}

static void add_check(struct verification *v, const char *topic, struct stored_partition stored,
		      const struct remote_log *log)
{
	struct partition_check c = { .stored = stored, .log = log };

	c.name = bucket_printf(&v->bucket, "%s-%d", topic, stored.name.partition);
	BUCKET_PUSH(&v->bucket, v->checks, v->n_checks, c);
}

/* The objects of a deleted topic may be half gone, so it is checked only on request. */
static void select_from_bucket(struct verification *v)
{
	for (int i = 0; i < v->catalog.n_topics; i++) {
		const struct stored_topic *t = &v->catalog.topics[i];

		if (!is_selected(v->cli, t))
			continue;
		if (t->is_deleted &&
		    (v->cli->n_args == 0 || strcmp(v->cli->args[0], t->id_text) != 0)) {
			fprintf(stderr,
				"note: the deleted topic %s is checked only by its id, %s\n",
				text_of_user(v->cli, t->name), t->id_text);
			continue;
		}
		for (int32_t k = 0; k < t->n_partitions; k++)
			add_check(v, t->name, t->partitions[k], NULL);
	}
}

static void select_from_metadata(struct verification *v)
{
	struct tiered_partitions all = tiered_list_partitions(v->cli, v->before);
	const struct partition_task *starts =
		tiered_query_offsets(v->cli, all, LIST_EARLIEST_LOCAL);

	for (int i = 0; i < all.n; i++) {
		const struct tiered_partition *p = &all.v[i];
		struct stored_partition stored = { .name = { v->cluster_id, p->topic_id, p->number,
							     0 } };
		const struct remote_log *log = p->log && p->log->is_open ? p->log : NULL;

		for (int k = 0; k < v->catalog.n_topics; k++)
			if (uuid_eq(v->catalog.topics[k].id, p->topic_id) &&
			    p->number < v->catalog.topics[k].n_partitions)
				stored = v->catalog.topics[k].partitions[p->number];
		if (!log && !p->is_enabled)
			continue;
		add_check(v, p->name, stored, log);
		v->checks[v->n_checks - 1].local_start =
			p->topic ? dispatch_get_offset(&starts[i]) : 0;
	}
}

/* ---- reading the objects --------------------------------------------------------------------- */

static void check_extent(struct bucket *b, void *extent)
{
	extent_download(b, extent);
	extent_release(extent);
}

static void read_partition(struct verification *v, struct partition_check *c,
			   struct backup_progress *progress)
{
	struct bucket *b = &v->bucket;

	catalog_load_indexes(b, &c->stored);
	if (c->log)
		c->expected = extents_follow_metadata(b, &c->stored, c->log);
	else if (!v->before)
		c->expected = extents_follow_chain(b, &c->stored, false);
	for (int i = 0; i < c->expected.n; i++) {
		struct extent *e = &c->expected.v[i];

		if (i % PROGRESS_EXTENTS == 0 && !cli_switch(v->cli, "quick"))
			bucket_run_each(b, check_extent, e,
					i32_min(c->expected.n - i, PROGRESS_EXTENTS), sizeof(*e));
		if (b->failure)
			return;
		v->bytes += e->problem ? 0 : e->chunk->range.bytes;
		progress->done = progress->bytes = v->bytes;
		backup_progress_show(progress);
	}
	v->n_segments += c->expected.n_segments;
}

static void read_partitions(struct verification *v)
{
	struct backup_progress progress;

	backup_progress_begin(&progress, v->cli, "verified");
	for (int i = 0; i < v->n_checks; i++)
		progress.total += catalog_sum_bytes(&v->checks[i].stored);
	for (int i = 0; i < v->n_checks; i++)
		read_partition(v, &v->checks[i], &progress);
	backup_progress_end(&progress);
}

/* ---- judging --------------------------------------------------------------------------------- */

static bool has_gap(struct extents list)
{
	for (int i = 0; i < list.n; i++)
		if (list.v[i].problem)
			return true;
	return false;
}

/* Local retention trusts the metadata, so it will delete the last copy. */
static const char *describe_gap(struct verification *v, const struct partition_check *c,
				const struct extent *e)
{
	const char *text = extent_describe_gap(&v->bucket, e);

	if (!c->log || c->log->deleted_ms || c->local_start < 0 || c->local_start >= e->end)
		return text;
	return bucket_printf(
		&v->bucket,
		"%s; the leader has the offsets from %lld on until local retention deletes "
		"them: raise local.retention.ms and local.retention.bytes",
		text, (long long)i64_max(c->local_start, e->base));
}

/* Reports those within the log's current range. */
static void report_gaps(struct verification *v, const struct partition_check *c,
			struct extents list, int64_t start, int64_t end)
{
	for (int i = 0; i < list.n; i++)
		if (list.v[i].problem && list.v[i].end > start && list.v[i].base < end)
			add_problem(v, c->name, GRADE_CRITICAL, describe_gap(v, c, &list.v[i]));
}

static void judge_by_bucket(struct verification *v, const struct partition_check *c)
{
	struct stored_partition now = c->stored;

	if (has_gap(c->expected))
		catalog_load_partition(&v->bucket, &now);
	if (c->stored.problem)
		add_problem(v, c->name, GRADE_CRITICAL, c->stored.problem);
	else if (!c->stored.head)
		add_problem(v, c->name, GRADE_CRITICAL, CATALOG_NO_INDEX);
	if (!c->stored.head || v->bucket.failure)
		return;
	catalog_warn_of_unindexed_log(&v->bucket, &c->stored, "checked");
	if (!now.head || (now.head->is_deleted && !c->stored.head->is_deleted))
		add_problem(v, c->name, GRADE_UNKNOWN, "it was deleted during the check");
	else
		report_gaps(v, c, c->expected, now.head->log_start, now.head->log_end);
}

static uint64_t get_newest_id(const struct remote_log *log)
{
	if (log->checkpoint_id || log->n_segments == 0)
		return log->checkpoint_id;
	return remote_log_get_segment(log, log->n_segments - 1).id;
}

/* `now` was read after the local start, so an upload in between shows no gap. */
static void judge_local_start(struct verification *v, const struct partition_check *c,
			      const struct remote_log *now)
{
	if (c->local_start < 0)
		add_problem(v, c->name, GRADE_UNKNOWN,
			    "its leader does not say where its local log starts");
	else if (now->n_segments > 0 && c->local_start > now->end)
		add_problem(v, c->name, GRADE_CRITICAL,
			    bucket_printf(&v->bucket,
					  "offsets %lld to %lld are missing between the tiers; see "
					  "weir cluster check",
					  (long long)now->end, (long long)c->local_start - 1));
}

static void judge_by_metadata(struct verification *v, const struct partition_check *c)
{
	const struct stored_partition *p = &c->stored;
	const struct remote_log *now =
		remote_log_find(v->after, p->name.topic_id, p->name.partition);
	uint64_t newest_id = c->log ? get_newest_id(c->log) : 0;
	struct bucket *b = &v->bucket;
	int n_problems = v->n_problems;

	if (!c->log || (newest_id == 0 && !p->head)) {
		add_problem(v, c->name, GRADE_UNKNOWN, "nothing is uploaded yet");
		return;
	}
	if (!now || !now->is_open) {
		add_problem(v, c->name, GRADE_UNKNOWN, "it was deleted during the check");
		return;
	}
	judge_local_start(v, c, now);
	report_gaps(v, c, c->expected, now->start, now->end);
	if (v->n_problems > n_problems)
		return;
	/* Brokers can read it.  A restore needs the newest index and its chain, too. */
	if (p->problem)
		add_problem(v, c->name, GRADE_CRITICAL, p->problem);
	else if ((!p->head || p->head->id < newest_id) && newest_id == get_newest_id(now))
		add_problem(v, c->name, GRADE_CRITICAL,
			    bucket_printf(b, "%s is missing",
					  catalog_format_key(b, p, newest_id, TIER_INDEX)));
	else if (p->head && (int64_t)(p->head->id >> 32) > now->version)
		add_problem(v, c->name, GRADE_CRITICAL,
			    bucket_printf(
				    b,
				    "%s is newer than the metadata, and a restore would follow it",
				    catalog_format_key(b, p, p->head->id, TIER_INDEX)));
	else
		report_gaps(v, c, extents_follow_chain(b, p, false), now->start, now->end);
}

/* Brokers refuse a store without the right id. */
static void check_store_id(struct verification *v)
{
	const struct remote_log *log = meta_rows_at(v->before->remote_logs, 0);
	struct bucket *b = &v->bucket;
	const char *key = bucket_printf(b, "%s/store-id", v->cluster_id);
	const char *id = bucket_printf(b, "%016llx", (unsigned long long)log->store_id);
	struct text why = BUCKET_WHY;
	struct store_bytes found;
	enum err e = store_get_bytes(b->store, key, STORE_ID_BYTES_MAX, &found, &why);

	bucket_note_result(b, e, &why);
	if (!b->failure && (e || !str_has_prefix((struct str){ found.at, found.n }, str_of(id))))
		add_problem(v, NULL, GRADE_CRITICAL,
			    bucket_printf(b,
					  "%s should contain %s: it is lost, or this is not the "
					  "cluster's store",
					  key, id));
	mem_free(found.at);
}

/* The metadata names an object from before it is written until after it is deleted.  So one that
 * exists both before and after an image without it has no owner.  True: such an object is a
 * complete segment. */
static bool find_unowned(struct verification *v, const struct stored_partition *p)
{
	struct bucket *b = &v->bucket;
	bool has_segment = false;
	struct map owned;

	owners_collect_ids(v->after, p, &owned);
	for (int i = 0; i < p->n_objects && !b->failure; i++) {
		int n_before = v->n_unowned;

		if (map_find(&owned, p->objects[i].name.id))
			continue;
		for (enum tier_part part = TIER_LOG; part <= TIER_INDEX; part++) {
			const char *key = catalog_format_key(b, p, p->objects[i].name.id, part);
			struct text why = BUCKET_WHY;
			int64_t bytes;

			if (!bucket_note_result(b, b->store->get_size(b->store, key, &bytes, &why),
						&why))
				BUCKET_PUSH(b, v->unowned, v->n_unowned, key);
		}
		has_segment |= v->n_unowned - n_before > 1;
	}
	map_fini(&owned);
	return has_segment;
}

static void judge_owners(struct verification *v, const struct stored_topic *t)
{
	const char *advice = bucket_printf(
		&v->bucket,
		"the store has segments that the metadata lacks, as after a recovery. They may be "
		"the only copies: save them with weir tier restore %s --unowned --as NAME, then "
		"delete the objects without an owner",
		t->id_text);

	for (int32_t i = 0; i < t->n_partitions; i++)
		if (find_unowned(v, &t->partitions[i]))
			add_problem(v, bucket_printf(&v->bucket, "%s-%d", t->name, i),
				    GRADE_WARNING, advice);
}

static void judge_all(struct verification *v)
{
	if (v->before && meta_rows_n(v->before->remote_logs) > 0 && !v->bucket.failure)
		check_store_id(v);
	if (v->n_problems > 0 && v->catalog.n_topics == 0)
		return; /* in another store, every object is missing */
	for (int i = 0; i < v->n_checks && !v->bucket.failure; i++)
		if (v->before)
			judge_by_metadata(v, &v->checks[i]);
		else
			judge_by_bucket(v, &v->checks[i]);
	for (int i = 0; v->before && i < v->catalog.n_topics; i++)
		if (is_selected(v->cli, &v->catalog.topics[i]))
			judge_owners(v, &v->catalog.topics[i]);
	if (v->bucket.failure)
		add_problem(v, NULL, GRADE_UNKNOWN, v->bucket.failure);
	else if (v->bytes == 0 && v->grade == GRADE_OK)
		add_problem(v, NULL, GRADE_UNKNOWN, "there are no remote records to check");
}

/* ---- the command ----------------------------------------------------------------------------- */

static void print_json(const struct verification *v)
{
	struct json j = { 0 };

	json_object(&j, NULL);
	json_str(&j, "kind", STR("TierCheck"));
	json_i64(&j, "version", 1);
	json_str(&j, "verdict", str_of(health_format_outcome(v->grade)));
	json_str(&j, "against", str_of(v->before ? "metadata" : "indexes"));
	json_str(&j, "skipped", str_of(cli_switch(v->cli, "quick") ? SKIPPED_BY_QUICK : NULL));
	json_i64(&j, "partitions", v->n_checks);
	json_i64(&j, "segments", v->n_segments);
	json_i64(&j, "bytes", v->bytes);
	json_array(&j, "problems");
	for (int i = 0; i < v->n_problems; i++) {
		json_object(&j, NULL);
		json_str(&j, "partition", str_of(v->problems[i].partition));
		json_str(&j, "verdict", str_of(health_format_outcome(v->problems[i].grade)));
		json_str(&j, "problem", str_of(v->problems[i].text));
		json_close(&j);
	}
	json_close(&j);
	if (v->before) {
		json_array(&j, "unowned");
		for (int i = 0; i < v->n_unowned; i++)
			json_str(&j, NULL, str_of(v->unowned[i]));
		json_close(&j);
	} else {
		json_str(&j, "unowned", (struct str){ 0 });
	}
	json_close(&j);
	json_end(&j);
}

static void print_text(const struct verification *v)
{
	struct cli *cli = v->cli;

	for (int i = 0; i < v->n_problems; i++) {
		const struct problem *p = &v->problems[i];

		printf("%s: %s\n", text_of_user(cli, p->partition ? p->partition : "store"),
		       text_of_user(cli, p->text));
	}
	for (int i = 0; i < v->n_unowned; i++)
		printf("no owner, so no broker will delete it: %s\n", v->unowned[i]);
	printf("%s: partitions %d, segments %lld, %s, checked against %s\n",
	       health_format_outcome(v->grade), v->n_checks, (long long)v->n_segments,
	       text_of_bytes(cli, v->bytes),
	       v->before ? "the cluster's metadata" : "the store's newest indexes");
	if (cli_switch(cli, "quick"))
		puts("not checked with --quick: " SKIPPED_BY_QUICK);
	if (!v->before)
		puts("not checked without a cluster: the loss of whole topics or of the newest "
		     "objects, and owners");
}

static int run_verification(struct verification *v)
{
	struct cli *cli = v->cli;

	v->catalog = catalog_load(&v->bucket, v->cluster_id);
	if (v->before)
		select_from_metadata(v);
	else
		select_from_bucket(v);
	if (v->n_checks == 0 && cli->n_args > 0 && !v->bucket.failure)
		return tiered_report_missing(cli, cli->args[0]);
	read_partitions(v);
	int code = v->before ? owners_load_image(cli, &v->after) : CLI_OK;

	if (code)
		return code;
	judge_all(v);
	if (cli->format == FORMAT_JSON || cli->format == FORMAT_JSONL)
		print_json(v);
	else
		print_text(v);
	if (v->grade == GRADE_UNKNOWN)
		return CLI_UNREACHABLE;
	return v->grade == GRADE_OK ? CLI_OK : CLI_FAILED;
}

static int load_cluster(struct verification *v, struct view *view)
{
	int code = view_load(v->cli, view);

	if (code)
		return code;
	view_require_controller(v->cli, view);
	if (v->cli->late_code)
		return v->cli->late_code;
	if (v->cluster_id && strcmp(v->cluster_id, view->controller->cluster_id) != 0)
		return cli_fail(v->cli, CLI_USAGE,
				"this cluster's id is %s; to check another, give --store and name "
				"no cluster",
				view->controller->cluster_id);
	v->cluster_id = view->controller->cluster_id;
	return owners_load_image(v->cli, &v->before);
}

int cmd_tier_verify(struct cli *cli)
{
	struct verification v = { .cli = cli, .cluster_id = cli_flag(cli, "cluster-id") };
	struct view view = { 0 };
	int code = bucket_is_standalone(cli) ? CLI_OK : load_cluster(&v, &view);

	if (!code) {
		code = bucket_open(&v.bucket, cli, &view);
		code = code ? code : run_verification(&v);
		bucket_close(&v.bucket);
	}
	image_put(v.before);
	image_put(v.after);
	view_fini(&view);
	return code;
}
