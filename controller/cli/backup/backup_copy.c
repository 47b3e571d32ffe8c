/* backup_copy.c - see backup_copy.h. */
#include "controller/cli/backup/backup_copy.h"

#include "common/base/uuid_pb.h"
#include "common/meta/remote_log.h"
#include "common/wire/batch.h"
#include "common/wire/kerr.h"
#include "controller/cli/backup/backup_txns.h"

#define FETCH_BYTES (8 << 20)
#define PARTITION_BYTES (4 << 20)
#define COMPACTED_SLACK_BYTES ((int64_t)64 << 20)
#define RESTARTS_MAX 10
#define QUIET_MS 5000 /* how long a moment without commits is looked for */
#define QUIET_TRIES_MIN 5

static struct copy_task *copy_task_of(struct backup_task *t)
{
	return CONTAINER_OF(t, struct copy_task, task);
}

/* The old files stay on the disk as long as an earlier generation refers to them. */
static void start_over(struct copy_task *t, int64_t offset, const char *note)
{
	t->saved->start_offset = t->saved->end_offset = offset;
	t->saved->n_files = 0;
	t->saved->last = NULL;
	t->saved->has_full_copy_bytes = t->is_incremental = false;
	t->note = note ? note : t->note;
}

static void *duplicate(struct arena *mem, const void *from, size_t n)
{
	return memcpy(arena_must(mem, n), from, n);
}

struct copy_task *backup_copy_add(struct backup_copy *c, const Weir__BackupTopic *topic,
				  int32_t number, const Weir__BackupPartition *before,
				  bool is_compacted)
{
	struct arena *mem = &c->cluster->mem;
	struct copy_task *t = arena_must(mem, sizeof(*t));
	Weir__BackupPartition *p = t->saved = arena_must(mem, sizeof(*p));

	t->task = (struct backup_task){ .topic = topic->name, .number = number };
	(void)uuid_of(&topic->id, &t->task.topic_id);
	t->checked_epoch = -1;
	backup_cluster_add(c->cluster, &t->task);
	weir__backup_partition__init(p);
	if (!before || before->n_files == 0)
		return t;
	*p = *before;
	p->n_files = 0;
	p->last = duplicate(mem, before->last, sizeof(*p->last));
	for (size_t i = 0; i < before->n_files; i++)
		BACKUP_PUSH(mem, p->files, p->n_files,
			    duplicate(mem, before->files[i], sizeof(Weir__BackupFile)));
	t->is_incremental = true;
	if (!backup_dir_has_files(c->dir, topic->name, number, p))
		start_over(t, 0, "copied again: a file of the backup was missing or truncated");
	/* Frequent runs never see compaction, and would keep every value that a key ever had. */
	if (is_compacted &&
	    (backup_partition_bytes(p) - COMPACTED_SLACK_BYTES) / 2 > p->full_copy_bytes)
		start_over(t, 0, "copied again: to drop compacted records");
	return t;
}

/* ---- the range of each log ------------------------------------------------------------------- */

static void move_start(struct copy_task *t, int64_t start)
{
	Weir__BackupPartition *p = t->saved;
	size_t n = 0;

	if (p->n_files == 0 || start >= p->end_offset) {
		start_over(t, start,
			   p->n_files > 0 && start > p->end_offset
				   ? "records were deleted before they were backed up"
				   : NULL);
		return;
	}
	if (start < p->start_offset) {
		start_over(t, start, "copied again: the log starts earlier than before");
		return;
	}
	while (p->files[n]->end_offset <= start)
		n++;
	p->n_files -= n;
	memmove(p->files, p->files + n, p->n_files * sizeof(Weir__BackupFile *));
	p->start_offset = start;
}

struct range_request {
	struct backup_copy *copy;
	int64_t time;
};

static int build_list_offsets(void *arg, struct backup_task **v, int n, struct kafka_call *call)
{
	const struct range_request *r = arg;
	struct arena *mem = &r->copy->cluster->cli->mem;

	*call = requests_build_list_offsets(mem, backup_make_queries(mem, v, n, r->time), n,
					    UP_TO_HIGH_WATERMARK, NULL);
	return CLI_OK;
}

static int handle_list_offsets(void *arg, const void *response)
{
	const struct range_request *r = arg;
	const struct list_offsets_response *out = response;
	struct backup_cluster *cluster = r->copy->cluster;
	int code = CLI_OK;

	for (int32_t i = 0; i < out->n_topics; i++)
		for (int32_t k = 0; !code && k < out->topics[i].n_partitions; k++) {
			const struct list_offsets_response_partition *p =
				&out->topics[i].partitions[k];
			struct backup_task *t =
				backup_task_of(cluster, out->topics[i].name, p->partition_index);

			if (t && p->error_code)
				code = backup_task_failed(cluster, t, p->error_code, STR(""));
			if (!t || p->error_code || p->offset < 0)
				continue;
			if (r->time == LIST_LATEST)
				copy_task_of(t)->target = p->offset;
			else
				move_start(copy_task_of(t), p->offset);
			t->is_pending = false;
			cluster->has_progress = true;
		}
	return code;
}

static int list_offsets(struct backup_copy *c, int64_t time)
{
	static const struct backup_step step = { "list offsets", build_list_offsets,
						 handle_list_offsets };

	for (int i = 0; i < c->cluster->n_tasks; i++)
		c->cluster->tasks[i]->is_pending = true;
	return backup_cluster_run(c->cluster, &step, &(struct range_request){ c, time });
}

/* Reads the high watermarks, if possible at a moment when no transaction commits. */
static int choose_targets(struct backup_copy *c)
{
	int64_t deadline_ms = cli_now_ms() + QUIET_MS;
	int code = CLI_OK;

	c->is_atomic = false;
	for (int i = 0;
	     !code && !c->is_atomic && (i < QUIET_TRIES_MIN || cli_now_ms() < deadline_ms); i++) {
		struct txn_sample before;

		cli_sleep_ms(i % 7); /* out of step with a producer's rhythm */
		c->cluster->has_error = false;
		before = backup_txns_sample(c->cluster);
		if (c->cluster->has_error && (code = backup_cluster_reload(c->cluster)))
			return code;
		code = list_offsets(c, LIST_LATEST);
		c->is_atomic =
			!code && backup_txns_were_quiet(before, backup_txns_sample(c->cluster));
	}
	return code;
}

/* ---- fetching -------------------------------------------------------------------------------- */

/* In each leader epoch the last saved batch is fetched once more, to compare it. */
static bool must_compare(const struct copy_task *t)
{
	return t->saved->n_files > 0 && t->checked_epoch != t->task.leader_epoch;
}

static int build_fetch(void *arg, struct backup_task **v, int n, struct kafka_call *call)
{
	struct backup_copy *c = arg;
	struct arena *mem = &c->cluster->cli->mem;
	struct fetch_limits limits = { .partition_bytes = PARTITION_BYTES,
				       .total_bytes = FETCH_BYTES };
	struct partition_query *queries = backup_make_queries(mem, v, n, 0);

	for (int i = 0; i < n; i++) {
		const struct copy_task *t = copy_task_of(v[i]);

		queries[i].position = t->saved->end_offset - must_compare(t);
	}
	*call = requests_build_fetch(mem, queries, n, limits, NULL);
	return CLI_OK;
}

static int restart_copy(struct backup_copy *c, struct copy_task *t, const char *note)
{
	c->progress.total += t->saved->end_offset - t->saved->start_offset;
	c->cluster->has_progress = true;
	start_over(t, t->saved->start_offset, note);
	if (++t->n_restarts <= RESTARTS_MAX)
		return CLI_OK;
	return cli_fail(c->cluster->cli, CLI_FAILED,
			"%s-%d keeps changing under the backup (%s); see: weir cluster health",
			t->task.topic, t->task.number, note);
}

/* A file with deleted records takes no more, so that it can be removed soon. */
static int save_batches(struct backup_copy *c, struct copy_task *t, struct str batches,
			int64_t base_offset, const struct batch *last)
{
	Weir__BackupPartition *p = t->saved;
	Weir__BackupFile *f = p->n_files > 0 ? p->files[p->n_files - 1] : NULL;
	struct arena *mem = &c->cluster->mem;
	char path[BACKUP_PATH_BYTES];

	if (!f || !backup_file_can_grow(c->dir, f) ||
	    (f->base_offset < p->start_offset && f->generation < c->generation)) {
		weir__backup_file__init(f = arena_must(mem, sizeof(*f)));
		f->generation = c->generation;
		f->base_offset = base_offset;
		backup_file_begin(c->dir, f);
		BACKUP_PUSH(mem, p->files, p->n_files, f);
	}
	if (!p->last)
		weir__backup_batch__init(p->last = arena_must(mem, sizeof(*p->last)));
	p->last->base_offset = last->base_offset;
	p->last->leader_epoch = last->leader_epoch;
	p->last->crc = last->crc;
	c->progress.done += batch_last_offset(last) + 1 - p->end_offset;
	c->progress.bytes += (int64_t)batches.n;
	t->copied_bytes += (int64_t)batches.n;
	p->end_offset = f->end_offset = batch_last_offset(last) + 1;
	t->checked_epoch = t->task.leader_epoch;
	c->cluster->has_progress = true;
	backup_file_path(c->dir, t->task.topic, t->task.number, f, path);
	return backup_file_append(c->dir, path, f, batches);
}

/* False: there is no whole batch at `at`. */
static bool view_whole(struct batch *b, const uint8_t *at, const uint8_t *end)
{
	return at < end && batch_view(b, at, end - at) == BATCH_OK && b->size <= end - at;
}

static int take_batches(struct backup_copy *c, struct copy_task *t, const uint8_t *from,
			const uint8_t *end, int64_t high_watermark)
{
	int64_t next = t->saved->end_offset, base_offset = -1;
	const uint8_t *at = from;
	struct batch b, last = { 0 };

	for (; next < t->target && view_whole(&b, at, end); at += b.size) {
		bool is_first = t->saved->n_files == 0 && at == from; /* may straddle the start */

		if (!batch_crc_ok(&b) || (is_first ? batch_last_offset(&b) : b.base_offset) < next)
			return cli_fail(c->cluster->cli, CLI_FAILED,
					"%s-%d: the leader's batch at offset %lld is corrupt; see: "
					"weir partitions verify %s",
					t->task.topic, t->task.number, (long long)next,
					t->task.topic);
		if (b.base_offset > next || b.n_records <= b.last_offset_delta) {
			if (t->is_incremental)
				return restart_copy(c, t,
						    "copied again: compacted since the last run");
			if (c->follows_compaction && high_watermark > t->target) {
				t->target = high_watermark;
				c->is_atomic = false;
			}
			c->needs_pass |= !c->follows_compaction;
		}
		base_offset = at == from ? b.base_offset : base_offset;
		next = batch_last_offset(&b) + 1;
		last = b;
	}
	if (at == from)
		return CLI_OK;
	return save_batches(c, t, (struct str){ (const char *)from, (size_t)(at - from) },
			    base_offset, &last);
}

static struct str explain_error(const struct backup_copy *c, const struct copy_task *t, int error)
{
	const struct remote_log *remote =
		remote_log_find(c->cluster->view.image, t->task.topic_id, t->task.number);

	if (error == KERR_KAFKA_STORAGE_ERROR && remote && remote->is_open &&
	    t->saved->end_offset - must_compare(t) < remote->end)
		return STR("the leader cannot read these records from the cluster's object store");
	return STR("");
}

static int take_partition(struct backup_copy *c, struct copy_task *t,
			  const struct fetch_response_partition *r)
{
	const uint8_t *at = r->records.at, *end = r->records.n > 0 ? at + r->records.n : at;
	const Weir__BackupBatch *last = t->saved->last;
	struct batch b;

	if (r->error_code == KERR_OFFSET_OUT_OF_RANGE) { /* the next pass reads the range again */
		t->task.is_pending = false;
		c->needs_pass = c->cluster->has_progress = true;
		return CLI_OK;
	}
	if (r->error_code)
		return backup_task_failed(c->cluster, &t->task, r->error_code,
					  explain_error(c, t, r->error_code));
	if (must_compare(t)) {
		if (!view_whole(&b, at, end))
			return CLI_OK;
		if (b.base_offset != last->base_offset || b.leader_epoch != last->leader_epoch ||
		    b.crc != last->crc)
			return restart_copy(c, t, "copied again: compacted or truncated");
		t->checked_epoch = t->task.leader_epoch;
		c->cluster->has_progress = true;
		at += b.size;
	}
	if (r->high_watermark < t->target && r->high_watermark <= t->saved->end_offset) {
		t->task.is_pending = false; /* truncated during the pass */
		c->needs_pass = c->cluster->has_progress = true;
	}
	return take_batches(c, t, at, end, r->high_watermark);
}

static bool is_copied(const struct copy_task *t)
{
	return t->saved->end_offset >= t->target && !must_compare(t);
}

static int handle_fetch(void *arg, const void *response)
{
	const struct fetch_response *out = response;
	struct backup_copy *c = arg;
	int code = CLI_OK;

	if (out->error_code)
		backup_note_problem(c->cluster, "%s", kerr_name(out->error_code));
	for (int32_t i = 0; i < out->n_responses; i++) {
		const struct fetch_response_topic *r = &out->responses[i];
		const struct image_topic *topic =
			image_topic_by_id(c->cluster->view.image, r->topic_id);

		for (int32_t k = 0; topic && !code && k < r->n_partitions; k++) {
			struct backup_task *t = backup_task_of(c->cluster, topic->name,
							       r->partitions[k].partition_index);

			if (!t)
				continue;
			code = take_partition(c, copy_task_of(t), &r->partitions[k]);
			t->is_pending &= !is_copied(copy_task_of(t));
		}
	}
	backup_progress_show(&c->progress);
	return code;
}

int backup_copy_pass(struct backup_copy *c)
{
	static const struct backup_step step = { "fetch records", build_fetch, handle_fetch };
	int code;

	c->needs_pass = false;
	if ((code = choose_targets(c)) || (code = list_offsets(c, LIST_EARLIEST)))
		return code;
	c->progress.total = c->progress.done;
	for (int i = 0; i < c->cluster->n_tasks; i++) {
		struct copy_task *t = copy_task_of(c->cluster->tasks[i]);

		if (t->saved->n_files > 0 && t->target < t->saved->end_offset)
			start_over(t, t->saved->start_offset,
				   "copied again: the log was truncated");
		t->task.is_pending = !is_copied(t);
		c->progress.total += i64_max(t->target - t->saved->end_offset, 0);
	}
	code = backup_cluster_run(c->cluster, &step, c);
	for (int i = 0; i < c->cluster->n_tasks; i++) {
		struct copy_task *t = copy_task_of(c->cluster->tasks[i]);

		t->is_incremental &= !is_copied(t);
	}
	return code;
}
