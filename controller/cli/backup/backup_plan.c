/* backup_plan.c - see backup_plan.h. */
#include "controller/cli/backup/backup_plan.h"

#include "common/base/map.h"
#include "common/wire/marker.h"

struct planning {
	struct partition_plan *plan;
	int64_t start, until_ms;
	int64_t newest_ms;
	bool is_stopped, is_unreadable;
	struct map open; /* producer id -> its epoch + 1 */
	struct codec_buf tail;
};

static void count_batch(struct planning *p, const struct batch *b)
{
	if (b->attributes & BATCH_CONTROL)
		map_remove(&p->open, (uint64_t)b->producer_id);
	else if (b->attributes & BATCH_TRANSACTIONAL)
		map_put(&p->open, (uint64_t)b->producer_id,
			(void *)((uintptr_t)(uint16_t)b->producer_epoch + 1));
	if (batch_newest_ms(b) >= 0)
		p->plan->oldest_ms = i64_min(p->plan->oldest_ms, b->max_timestamp_ms);
	p->newest_ms = i64_max(p->newest_ms, batch_newest_ms(b));
	p->plan->records += b->attributes & BATCH_CONTROL ? 0 : b->n_records;
	p->plan->bytes += b->size;
	p->plan->records_end = batch_last_offset(b) + 1;
}

/* The first batch is restored whole, but its records before the log start stay deleted.  Offsets
 * alone do not give their number, because compaction leaves gaps. */
static int32_t count_trimmed_records(const struct planning *p, const struct batch *b)
{
	struct str body = { (const char *)b->at + BATCH_HEADER_BYTES,
			    (size_t)b->size - BATCH_HEADER_BYTES };
	struct codec_state *codecs;
	struct record_walk walk;
	struct codec_buf plain;
	struct record r;
	int32_t n = 0;

	if (b->base_offset >= p->start || b->n_records == 0 || b->attributes & BATCH_CONTROL)
		return 0;
	codecs = codec_state_new();
	backup_buffer_init(&plain);
	if (codec_decompress(codecs, b->attributes & BATCH_CODEC_MASK, body, &plain) == ERR_OK) {
		record_walk_init(&walk, b, plain.at, plain.n);
		while (record_walk_next(&walk, &r) && r.offset < p->start)
			n++;
	}
	codec_buf_fini(&plain);
	codec_state_free(codecs);
	return n;
}

static uint8_t *extend_tail(struct planning *p, size_t n)
{
	bool has_room = codec_buf_room(&p->tail, n);

	ASSERT(has_room);
	p->tail.n += n;
	return p->tail.at + p->tail.n - n;
}

static void add_to_tail(struct planning *p, struct batch *b, struct str body)
{
	uint8_t *at = extend_tail(p, BATCH_HEADER_BYTES + body.n);

	b->magic = 2;
	b->size = (int64_t)(BATCH_HEADER_BYTES + body.n);
	if (body.n > 0)
		memcpy(at + BATCH_HEADER_BYTES, body.at, body.n);
	batch_seal(at, b, at + BATCH_HEADER_BYTES, body.n);
}

/* Shortens `records` and the header to the records before the first that is too late. */
static void keep_early_records(const struct planning *p, const struct batch *b, struct str *records,
			       struct batch *early)
{
	struct record_walk walk;
	struct record r;

	*early = *b;
	early->n_records = 0;
	early->max_timestamp_ms = -1;
	record_walk_init(&walk, b, (const uint8_t *)records->at, records->n);
	while (record_walk_next(&walk, &r) &&
	       (r.offset < p->start || r.timestamp_ms <= p->until_ms)) {
		early->n_records++;
		early->last_offset_delta = (int32_t)(r.offset - b->base_offset);
		early->max_timestamp_ms = i64_max(early->max_timestamp_ms, r.timestamp_ms);
		records->n = (size_t)((const char *)walk.at - records->at);
	}
}

/* False: only trimmed records are too late, so the batch stays whole. */
static bool split_batch(struct planning *p, const struct batch *b)
{
	struct str body = { (const char *)b->at + BATCH_HEADER_BYTES,
			    (size_t)b->size - BATCH_HEADER_BYTES };
	struct codec_state *codecs = codec_state_new();
	int codec = b->attributes & BATCH_CODEC_MASK;
	struct codec_buf plain, packed;
	struct batch early = { 0 };
	bool is_split;

	backup_buffer_init(&plain);
	backup_buffer_init(&packed);
	p->is_unreadable = codec_decompress(codecs, codec, body, &plain) != ERR_OK;
	body = (struct str){ (const char *)plain.at, plain.n };
	if (!p->is_unreadable)
		keep_early_records(p, b, &body, &early);
	is_split = p->is_unreadable || b->base_offset >= p->start || early.n_records < b->n_records;
	if (is_split && early.n_records > 0 && batch_last_offset(&early) >= p->start) {
		p->is_unreadable =
			codec_compress(codecs, codec, CODEC_LEVEL_DEFAULT, body, &packed) != ERR_OK;
		add_to_tail(p, &early, (struct str){ (const char *)packed.at, packed.n });
		count_batch(p, &early);
		p->plan->records -= count_trimmed_records(p, b);
	}
	codec_buf_fini(&plain);
	codec_buf_fini(&packed);
	codec_state_free(codecs);
	return is_split;
}

static void plan_batch(void *arg, const struct batch *b)
{
	struct planning *p = arg;

	if (p->is_stopped || batch_last_offset(b) < p->start)
		return;
	if (batch_newest_ms(b) > p->until_ms &&
	    ((b->attributes & (BATCH_CONTROL | BATCH_LOG_APPEND_TIME)) || split_batch(p, b))) {
		p->is_stopped = true;
		return;
	}
	count_batch(p, b);
	p->plan->records -= count_trimmed_records(p, b);
	p->plan->files_end = p->plan->records_end;
}

static void finish_tail(struct planning *p)
{
	struct partition_plan *plan = p->plan;

	plan->end = plan->records_end;
	MAP_FOR (slot, &p->open) {
		uint8_t marker[MARKER_BYTES_MAX];
		size_t n = marker_write(marker, &(struct marker){ .is_commit = false },
					(int64_t)slot->key, (int16_t)((uintptr_t)slot->value - 1),
					i64_max(p->newest_ms, 0));

		batch_stamp(marker, marker, plan->end++, 0);
		memcpy(extend_tail(p, n), marker, n);
		plan->n_open++;
	}
	if (plan->bytes == 0 && plan->end > 0)
		add_to_tail(p,
			    &(struct batch){ .base_offset = plan->end - 1,
					     .base_timestamp_ms = -1,
					     .max_timestamp_ms = -1,
					     .producer_id = -1,
					     .producer_epoch = -1,
					     .base_sequence = -1 },
			    STR(""));
}

int backup_plan_partition(const struct backup_dir *d, struct backup_scan *scan,
			  const Weir__BackupTopic *t, int32_t number, int64_t until_ms,
			  struct arena *mem, struct partition_plan *plan)
{
	const Weir__BackupPartition *saved = t->partitions[number];
	struct planning p = { .plan = plan, .start = saved->start_offset, .until_ms = until_ms };
	char path[BACKUP_PATH_BYTES];
	const char *problem = NULL;
	int code;

	*plan = (struct partition_plan){ .records_end = p.start, .oldest_ms = INT64_MAX };
	map_init(&p.open, 0);
	codec_buf_init(&p.tail, SIZE_MAX / 4);
	scan->each = plan_batch;
	scan->arg = &p;
	for (size_t i = 0; !problem && !p.is_stopped && i < saved->n_files; i++) {
		backup_file_path(d, t->name, number, saved->files[i], path);
		problem = backup_scan_file(d, scan, path, saved->files[i],
					   &(struct backup_cursor){ 0 });
	}
	if (!problem && p.is_unreadable)
		problem = "the batch at the given time cannot be decompressed";
	finish_tail(&p);
	plan->tail = arena_str(mem, (struct str){ (const char *)p.tail.at, p.tail.n });
	codec_buf_fini(&p.tail);
	map_fini(&p.open);
	scan->arg = NULL;
	if (!problem)
		return CLI_OK;
	if ((code = backup_dir_check_store(d)))
		return code;
	return cli_fail(d->cli, CLI_FAILED,
			"%s: %s. Nothing was changed; name the other topics, or an earlier "
			"--generation",
			path, problem);
}
