/* backup_append.c - see backup_append.h. */
#include "controller/cli/backup/backup_append.h"

#include "common/meta/restoring.h"
#include "common/wire/kerr.h"
#include "kafka/delete_records.h"
#include "kafka/weir_append.h"

#define REQUEST_BYTES (4 << 20)
#define PARTITION_BYTES (1 << 20)
#define DELETE_VERSION 2
#define KNOCK_MS 5000

struct appending {
	struct backup_cluster *cluster;
	const struct backup_dir *dir;
	struct codec_buf buffer;
	struct backup_progress progress;
};

static struct append_task *append_task_of(struct backup_task *t)
{
	return CONTAINER_OF(t, struct append_task, task);
}

static const Weir__BackupPartition *saved_of(const struct append_task *t)
{
	return t->source->partitions[t->task.number];
}

/* An older broker closes the connection, but answers other requests. */
static int probe_broker(struct backup_cluster *c, const struct image_broker *b, bool *is_probed)
{
	struct weir_append_response out;
	struct weir_append_request in = { 0 };
	struct kafka_call call = requests_make_call(API_WEIR_APPEND, 0, &in, &out);

	if (!backup_exchange(c, b->id, call)) {
		if (kafka_knock(c->cli, cluster_find_address(c->cli, b->id),
				cli_now_ms() + KNOCK_MS)) {
			*is_probed = false;
			return CLI_OK;
		}
		if (!backup_exchange(c, b->id, call))
			return cli_fail(
				c->cli, CLI_FAILED,
				"broker %d runs an older Weir that cannot restore a backup; "
				"upgrade every broker and controller first",
				b->id);
	}
	if (!out.error_code)
		return CLI_OK;
	return cli_fail_code(c->cli, out.error_code, out.error_message, "restore");
}

int backup_append_probe(struct backup_cluster *c)
{
	int code = CLI_OK;

	c->stalled_ms = 0;
	for (bool is_probed = false; !code && !is_probed;) {
		const struct image *image = c->view.image;

		is_probed = true;
		for (int32_t i = 0; !code && i < image->n_brokers; i++)
			if (!image->brokers[i]->is_fenced)
				code = probe_broker(c, image->brokers[i], &is_probed);
		if (!code && !is_probed)
			code = backup_cluster_retry(c, "reach the brokers");
	}
	return code;
}

/* ---- reading the plan's batches -------------------------------------------------------------- */

static void replace_producer_id(uint8_t *at, struct batch *b)
{
	if (b->producer_id < 0)
		return;
	b->producer_id = producer_id_as_restored(b->producer_id);
	batch_seal(at, b, at + BATCH_HEADER_BYTES, (size_t)b->size - BATCH_HEADER_BYTES);
	(void)batch_view(b, at, b->size);
}

/* Fills the buffer from the task's position, and moves that on. */
static int read_chunk(struct appending *a, struct append_task *t, int64_t offset, int64_t want)
{
	const Weir__BackupPartition *saved = saved_of(t);
	char path[BACKUP_PATH_BYTES];
	const char *problem;

	a->buffer.n = 0;
	if (t->reader && offset < t->plan.files_end)
		return t->reader->read(t, offset, &a->buffer);
	if (t->file >= saved->n_files) {
		if (t->file++ > saved->n_files || t->plan.tail.n == 0 ||
		    !codec_buf_room(&a->buffer, t->plan.tail.n))
			return cli_fail(a->cluster->cli, CLI_FAILED,
					"the files of %s-%d changed during the restore",
					t->source->name, t->task.number);
		memcpy(a->buffer.at, t->plan.tail.at, a->buffer.n = t->plan.tail.n);
		return CLI_OK;
	}
	backup_file_path(a->dir, t->source->name, t->task.number, saved->files[t->file], path);
	if ((problem = backup_read_batches(a->dir, path, saved->files[t->file], t->at, want,
					   &a->buffer)))
		return cli_fail(a->cluster->cli, CLI_FAILED, "%s: %s", path, problem);
	t->at += (int64_t)a->buffer.n;
	if (t->at == saved->files[t->file]->bytes) {
		t->file++;
		t->at = 0;
	}
	return CLI_OK;
}

/* The next planned batches that end behind `offset`, as they are sent; they lie in the buffer.
 * There must be one. */
static int read_planned(struct appending *a, struct append_task *t, int64_t offset, int64_t want,
			struct str *out)
{
	const Weir__BackupPartition *saved = saved_of(t);
	int code = CLI_OK;
	struct batch b;

	for (*out = (struct str){ 0 }; !code && out->n == 0; want = PARTITION_BYTES) {
		bool is_tail;

		while (t->file < saved->n_files && (offset >= t->plan.files_end ||
						    offset >= saved->files[t->file]->end_offset)) {
			t->file++;
			t->at = 0;
		}
		is_tail = t->file >= saved->n_files;
		code = read_chunk(a, t, offset, want);
		for (size_t i = 0; !code && i < a->buffer.n; i += (size_t)b.size) {
			(void)batch_view(&b, a->buffer.at + i, (int64_t)(a->buffer.n - i));
			if (!is_tail && b.base_offset >= t->plan.files_end)
				break;
			if (batch_last_offset(&b) < offset ||
			    (!is_tail && batch_last_offset(&b) < saved->start_offset))
				continue;
			/* Sealing again must not hide damage that came after the plan's check. */
			if (!batch_crc_ok(&b))
				return cli_fail(a->cluster->cli, CLI_FAILED,
						"the files of %s-%d changed during the restore",
						t->source->name, t->task.number);
			replace_producer_id(a->buffer.at + i, &b);
			*out = (struct str){ out->at ? out->at : (const char *)b.at,
					     out->n + (size_t)b.size };
		}
	}
	return code;
}

/* ---- appending ------------------------------------------------------------------------------- */

static int build_append(void *arg, struct backup_task **v, int n, struct kafka_call *call)
{
	struct appending *a = arg;
	struct arena *mem = &a->cluster->cli->mem;
	struct weir_append_request *in = schema_new(&weir_append_request_schema, mem, 1);
	int64_t room = REQUEST_BYTES;
	int code = CLI_OK;

	*call = requests_make_call(API_WEIR_APPEND, 0, in, NULL);
	in->timeout_ms = (int32_t)i64_min(a->cluster->cli->timeout_ms / 2, INT32_MAX);
	in->topics = schema_new(&weir_append_request_topic_schema, mem, n);
	for (int i = 0; !code && i < n; i++) {
		struct append_task *t = append_task_of(v[i]);
		struct weir_append_request_topic *topic = &in->topics[in->n_topics];
		struct str records = STR("");

		if (t->is_in_doubt)
			t->log_end = -1;
		if (t->log_end >= 0 && (room <= 0 || (t->reader && t->reader->must_wait(t)))) {
			v[i]->leader = -1;
			continue;
		}
		if ((t->is_in_doubt = t->log_end >= 0))
			code = read_planned(a, t, t->log_end, PARTITION_BYTES, &records);
		records = arena_str(mem, records);
		room -= (int64_t)records.n;
		a->progress.bytes += (int64_t)records.n;
		in->n_topics++;
		topic->name = str_of(v[i]->topic);
		topic->n_partitions = 1;
		topic->partitions = schema_new(&weir_append_request_partition_schema, mem, 1);
		topic->partitions->partition_index = v[i]->number;
		topic->partitions->expected_end = t->log_end;
		topic->partitions->records = (struct records){ .at = (const uint8_t *)records.at,
							       .n = (int32_t)records.n };
	}
	return code;
}

/* The log must end with one of the plan's batches, or be empty at its start or the plan's end. */
static int check_resume(struct appending *a, struct append_task *t,
			const struct weir_append_response_partition *r)
{
	bool is_ours = r->last_crc < 0 && (r->log_end == 0 || r->log_end == t->plan.end);
	struct str batches;
	struct batch b;
	int code;

	t->file = 0;
	t->at = 0;
	if (r->last_crc >= 0 && r->log_end <= t->plan.end) {
		if ((code = read_planned(a, t, r->log_end - 1, PARTITION_BYTES, &batches)))
			return code;
		(void)batch_view(&b, (const uint8_t *)batches.at, (int64_t)batches.n);
		is_ours = batch_last_offset(&b) + 1 == r->log_end && b.crc == r->last_crc;
		t->file = 0;
		t->at = 0;
	}
	if (is_ours)
		return CLI_OK;
	return cli_fail(
		a->cluster->cli, CLI_UNSAFE,
		"%s-%d ends at offset %lld with data that is not from this backup; stop its "
		"producers, delete the topic and restore again",
		t->task.topic, t->task.number, (long long)r->log_end);
}

static int take_response(struct appending *a, struct append_task *t,
			 const struct weir_append_response_partition *r)
{
	bool had_records = t->is_in_doubt;
	int code;

	if (r->error_code == KERR_OFFSET_OUT_OF_RANGE) {
		backup_note_problem(a->cluster, "%s-%d: its log end keeps moving", t->task.topic,
				    t->task.number);
		return CLI_OK;
	}
	if (r->error_code)
		return backup_task_failed(a->cluster, &t->task, r->error_code, r->error_message);
	if (!had_records && (code = check_resume(a, t, r)))
		return code;
	t->is_in_doubt = false;
	t->log_end = r->log_end;
	t->task.is_pending = t->log_end < t->plan.end;
	/* Reading the log end alone is no progress: a full disk would be retried for ever. */
	a->cluster->has_progress |= had_records || !t->task.is_pending;
	return CLI_OK;
}

static int handle_append(void *arg, const void *response)
{
	const struct weir_append_response *out = response;
	struct appending *a = arg;
	int code = CLI_OK;

	if (out->error_code)
		return cli_fail_code(a->cluster->cli, out->error_code, out->error_message,
				     "restore");
	for (int32_t i = 0; i < out->n_topics; i++)
		for (int32_t k = 0; !code && k < out->topics[i].n_partitions; k++) {
			const struct weir_append_response_partition *r =
				&out->topics[i].partitions[k];
			struct backup_task *t =
				backup_task_of(a->cluster, out->topics[i].name, r->partition_index);

			if (t)
				code = take_response(a, append_task_of(t), r);
		}
	a->progress.done = a->progress.bytes;
	backup_progress_show(&a->progress);
	return code;
}

/* ---- log starts ------------------------------------------------------------------------------ */

static int build_trim(void *arg, struct backup_task **v, int n, struct kafka_call *call)
{
	struct backup_cluster *c = arg;
	struct delete_records_request *in =
		schema_new(&delete_records_request_schema, &c->cli->mem, 1);

	*call = requests_make_call(API_DELETE_RECORDS, DELETE_VERSION, in, NULL);
	in->timeout_ms = (int32_t)i64_min(c->cli->timeout_ms / 2, INT32_MAX);
	in->n_topics = n;
	in->topics = schema_new(&delete_records_request_topic_schema, &c->cli->mem, n);
	for (int i = 0; i < n; i++) {
		struct delete_records_request_topic *t = &in->topics[i];

		t->name = str_of(v[i]->topic);
		t->n_partitions = 1;
		t->partitions =
			schema_new(&delete_records_request_partition_schema, &c->cli->mem, 1);
		t->partitions->partition_index = v[i]->number;
		t->partitions->offset = saved_of(append_task_of(v[i]))->start_offset;
	}
	return CLI_OK;
}

static int handle_trim(void *arg, const void *response)
{
	const struct delete_records_response *out = response;
	struct backup_cluster *c = arg;
	int code = CLI_OK;

	for (int32_t i = 0; i < out->n_topics; i++)
		for (int32_t k = 0; !code && k < out->topics[i].n_partitions; k++) {
			const struct delete_records_response_partition *r =
				&out->topics[i].partitions[k];
			struct backup_task *t =
				backup_task_of(c, out->topics[i].name, r->partition_index);

			if (t && r->error_code == KERR_OFFSET_OUT_OF_RANGE) {
				backup_note_problem(c,
						    "%s-%d: the new leader's high watermark lags",
						    t->topic, t->number);
			} else if (t && r->error_code) {
				code = backup_task_failed(c, t, r->error_code, STR(""));
			} else if (t) {
				t->is_pending = false;
				c->has_progress = true;
			}
		}
	return code;
}

static int build_start_query(void *arg, struct backup_task **v, int n, struct kafka_call *call)
{
	struct arena *mem = &((struct backup_cluster *)arg)->cli->mem;

	*call = requests_build_list_offsets(mem, backup_make_queries(mem, v, n, LIST_EARLIEST), n,
					    UP_TO_HIGH_WATERMARK, NULL);
	return CLI_OK;
}

static int handle_starts(void *arg, const void *response)
{
	const struct list_offsets_response *out = response;
	struct backup_cluster *c = arg;
	int code = CLI_OK;

	for (int32_t i = 0; i < out->n_topics; i++)
		for (int32_t k = 0; !code && k < out->topics[i].n_partitions; k++) {
			const struct list_offsets_response_partition *r =
				&out->topics[i].partitions[k];
			struct backup_task *t =
				backup_task_of(c, out->topics[i].name, r->partition_index);

			if (t && r->error_code) {
				code = backup_task_failed(c, t, r->error_code, STR(""));
			} else if (t && r->offset > saved_of(append_task_of(t))->start_offset) {
				code = cli_fail(c->cli, CLI_UNSAFE,
						"%s-%d was trimmed before offset %lld during the "
						"restore; delete the topic and restore again",
						t->topic, t->number, (long long)r->offset);
			} else if (t) {
				t->is_pending = false;
				c->has_progress = true;
			}
		}
	return code;
}

/* Brokers cannot tell another client's trim from the restore's own. */
static int check_starts(struct backup_cluster *c)
{
	static const struct backup_step step = { "check log starts", build_start_query,
						 handle_starts };

	for (int i = 0; i < c->n_tasks; i++)
		c->tasks[i]->is_pending = !c->tasks[i]->is_deleted;
	return backup_cluster_run(c, &step, c);
}

int backup_append_all(struct backup_cluster *c, const struct backup_dir *dir)
{
	static const struct backup_step append = { "append records", build_append, handle_append };
	static const struct backup_step trim = { "set log starts", build_trim, handle_trim };
	struct appending a = { .cluster = c, .dir = dir };
	int code = check_starts(c);

	if (code)
		return code;
	backup_buffer_init(&a.buffer);
	backup_progress_begin(&a.progress, c->cli, "restored");
	for (int i = 0; i < c->n_tasks; i++) {
		append_task_of(c->tasks[i])->log_end = -1;
		c->tasks[i]->is_pending = true;
		a.progress.total += append_task_of(c->tasks[i])->plan.bytes;
	}
	code = backup_cluster_run(c, &append, &a);
	backup_progress_end(&a.progress);
	codec_buf_fini(&a.buffer);
	for (int i = 0; i < c->n_tasks; i++)
		c->tasks[i]->is_pending = saved_of(append_task_of(c->tasks[i]))->start_offset > 0;
	code = code ? code : backup_cluster_run(c, &trim, c);
	code = code ? code : check_starts(c);
	for (int i = 0; !code && i < c->n_tasks; i++)
		if (c->tasks[i]->is_deleted)
			code = cli_fail(c->cli, CLI_FAILED,
					"topic %s was deleted during the restore",
					c->tasks[i]->topic);
	return code;
}
