/* The planner of tiered storage, against a model of a log, its metadata and its store. */
#include "broker/core/tier/tier_plan.h"

#include "common/base/prng.h"
#include "tests/lib/test.h"

#define OFFSETS_MAX 1000
#define TICK_MS INT64_C(10)
#define TRASH_MS 3000
#define STORE_ID 7

struct world {
	struct prng prng;
	struct meta_rows *rows;
	struct image_topic topic;
	struct topic_conf conf;
	struct tier_state state;
	struct tier_facts f;
	int64_t end, positions[OFFSETS_MAX + 1], times[OFFSETS_MAX];
	int64_t bases[OFFSETS_MAX + 1]; /* of the local segments */
	int64_t trimmed_to;
	/* The object that is being written, and what its index needs. */
	struct remote_segment upload;
	uint32_t description;
	uint64_t upload_needs;
	struct meta_rows *upload_rows, *described_rows;
	int32_t n_begun, n_deleted, n_checkpoints, n_expired;
};

static struct tier_local_segment get_segment(const void *arg, int32_t i)
{
	const struct world *w = arg;
	int64_t base = w->bases[i], end = i + 1 < w->f.local.n ? w->bases[i + 1] : w->end;

	return (struct tier_local_segment){ base, end, w->positions[end] - w->positions[base],
					    base < end ? w->times[end - 1] : INT64_MAX };
}

static void refresh_facts(struct world *w)
{
	struct tier_local_log *l = &w->f.local;

	w->f.remote = meta_rows_at(w->rows, 0);
	for (l->first = 0; l->first < l->n && get_segment(w, l->first).end <= w->f.remote->end;)
		l->first++;
	l->start =
		w->f.topic ? i64_max(l->start, w->f.remote->is_open ? w->f.remote->start : 0) : 0;
}

static void apply_record(struct world *w, Weir__RemoteLogRecord *m)
{
	m->version++;
	EXPECT_OK(remote_logs_apply(&w->rows, m));
	refresh_facts(w);
}

static struct world *make_world(uint64_t seed)
{
	static const struct remote_log closed = { .store_id = STORE_ID };
	Weir__RemoteLogRecord m = remote_log_make_record(&closed);
	struct world *w = mem_alloc(sizeof(*w));

	prng_seed(&w->prng, seed);
	w->topic = (struct image_topic){ .name = STR("t"), .n_partitions = 1 };
	w->conf = (struct topic_conf){ .remote_storage = true, .remote_copy_interval_ms = -1 };
	w->f = (struct tier_facts){ .topic = &w->topic,
				    .conf = &w->conf,
				    .local = { .n = 1, .get_segment = get_segment, .arg = w },
				    .retention = { -1, -1 },
				    .former_retention = { -1, -1 },
				    .wall_ms = 1000000,
				    .tick_ms = TICK_MS,
				    .trash_ms = TRASH_MS,
				    .store_id = STORE_ID,
				    .may_delete = true };
	apply_record(w, &m);
	return w;
}

static void free_world(struct world *w)
{
	meta_rows_put(w->rows);
	meta_rows_put(w->upload_rows);
	meta_rows_put(w->described_rows);
	mem_free(w);
}

static void append_record(struct world *w, int64_t bytes, bool rolls)
{
	w->times[w->end] = w->f.wall_ms;
	w->positions[w->end + 1] = w->positions[w->end] + bytes;
	w->f.local.high_watermark = w->f.local.last_stable = ++w->end;
	if (rolls)
		w->bases[w->f.local.n++] = w->end;
}

static void retire_object(struct world *w, bool is_upload)
{
	Weir__RemoteLogRecord m = remote_log_make_record(w->f.remote);
	uint64_t *field = is_upload ? &m.upload_id : &m.checkpoint_id, id = *field;

	*field = 0;
	m.n_garbage_ids = m.n_garbage_due_ms = m.n_garbage_abandoned = id != 0;
	m.garbage_ids = &id;
	m.garbage_due_ms = &w->f.wall_ms;
	m.garbage_abandoned = &(protobuf_c_boolean){ is_upload };
	apply_record(w, &m);
}

static void commit_upload(struct world *w)
{
	struct remote_segment *s = &w->upload;
	int64_t length = s->end - s->base;
	Weir__RemoteLogRecord m;

	retire_object(w, false);
	m = remote_log_make_record(w->f.remote);
	m.n_segment_ids = m.n_segment_lengths = m.n_segment_timestamps = length > 0;
	m.n_segment_bytes = m.n_segment_epochs = length > 0;
	m.segments_base = s->base;
	m.segment_ids = &s->id;
	m.segment_lengths = &length;
	m.segment_timestamps = &s->max_timestamp_ms;
	m.segment_bytes = &s->bytes;
	m.segment_epochs = &s->last_epoch;
	m.end = s->end;
	m.upload_id = 0;
	m.checkpoint_id = length > 0 ? 0 : s->id;
	m.uploaded_ms = length > 0 ? w->f.wall_ms : m.uploaded_ms;
	m.description = w->description;
	w->n_checkpoints += length == 0;
	apply_record(w, &m);
	meta_rows_put(w->described_rows);
	w->described_rows = meta_rows_get(w->upload_rows);
	tier_note_commit(&w->state, &w->f, w->upload_needs);
}

static bool is_retained(const struct world *w, struct tier_limits limits, int64_t offset)
{
	return (limits.ms < 0 || w->f.wall_ms - w->times[offset] <= limits.ms) &&
	       (limits.bytes < 0 || w->positions[w->end] - w->positions[offset + 1] < limits.bytes);
}

static void check_raise(struct world *w, struct tier_request q)
{
	EXPECT(q.offset > w->f.remote->start && q.offset <= w->f.local.high_watermark);
	EXPECT(q.offset <= w->trimmed_to || !is_retained(w, w->f.retention, q.offset - 1));
	EXPECT(q.keep_ms >= (is_retained(w, w->f.former_retention, q.offset - 1) ? TRASH_MS : 1));
	w->n_expired += q.offset > w->trimmed_to;
}

static void apply_request(struct world *w, struct tier_request q)
{
	Weir__RemoteLogRecord m;

	if (q.action == TIER_RAISE_START)
		check_raise(w, q);
	if (q.action != TIER_RAISE_START || q.offset > w->f.remote->end)
		retire_object(w, true);
	if (q.action == TIER_CLOSE)
		retire_object(w, false);
	m = remote_log_make_record(w->f.remote);
	m.is_open = q.action != TIER_CLOSE;
	m.uploaded_ms = q.action == TIER_OPEN ? w->f.wall_ms : m.uploaded_ms;
	if (q.action == TIER_BEGIN) {
		w->state.nonce = (uint32_t)++w->n_begun;
		m.upload_id = (uint64_t)m.version << 32 | w->state.nonce;
	} else {
		m.start = q.offset;
		m.end = i64_max(m.end, q.offset);
		m.has_trimmed_due_ms = true;
		m.trimmed_due_ms = w->f.wall_ms + q.keep_ms;
	}
	apply_record(w, &m);
}

static void start_upload(struct world *w, enum tier_upload kind)
{
	const struct remote_log *r = w->f.remote;
	struct remote_segment *s = &w->upload;

	*s = (struct remote_segment){ .id = r->upload_id, .base = r->end, .end = r->end };
	if (kind == TIER_UPLOAD_SEGMENT) {
		s->end = i64_min(get_segment(w, w->f.local.first).end, w->f.local.last_stable);
		s->bytes = (int32_t)(w->positions[s->end] - w->positions[s->base]);
		s->max_timestamp_ms = w->times[s->end - 1];
		EXPECT(w->f.local.start <= s->base && s->base < s->end);
		EXPECT(!w->conf.remote_copy_disabled);
	}
	w->description = tier_hash_description(&w->f, s->end);
	w->upload_needs = r->n_segments ? remote_log_get_segment(r, 0).id : s->id;
	meta_rows_put(w->upload_rows);
	w->upload_rows = meta_rows_get(w->rows);
}

static void delete_garbage(struct world *w)
{
	const struct remote_log *r = w->f.remote;
	const struct remote_log *described =
		r->is_open && w->described_rows ? meta_rows_at(w->described_rows, 0) : NULL;
	Weir__RemoteLogRecord m = remote_log_make_record(r);
	uint64_t ids[TIER_DELETE_BATCH];
	int32_t n = tier_plan_deletion(&w->state, &w->f, ids);

	for (int32_t i = 0; i < n; i++) {
		EXPECT(remote_log_get_garbage(r, remote_log_find_garbage(r, ids[i])).due_ms <=
		       w->f.wall_ms);
		EXPECT(w->f.may_delete && (!described || ids[i] != described->upload_id));
		for (int32_t k = 0; described && k < described->n_segments; k++)
			EXPECT(ids[i] != remote_log_get_segment(described, k).id);
	}
	w->n_deleted += n;
	m.forgotten_ids = ids;
	m.n_forgotten_ids = (size_t)n;
	apply_record(w, &m);
}

static void run_ticks(struct world *w, int n)
{
	for (int i = 0; i < n; i++) {
		bool is_uploading = w->upload.id != 0 && w->upload.id == w->f.remote->upload_id;
		bool is_up = !w->f.is_store_failing;
		enum tier_upload kind;
		struct tier_request q;

		w->f.wall_ms += TICK_MS;
		w->f.mono_ms += TICK_MS;
		refresh_facts(w);
		tier_note_facts(&w->state, &w->f);
		w->state.is_tail_due = true;
		kind = tier_plan_upload(&w->state, &w->f);
		w->f.has_upload_slot = kind && is_up && !is_uploading;
		w->f.is_uploaded = is_uploading && is_up && prng_chance(&w->prng, 1, 2);
		if (w->f.has_upload_slot && tier_owns_upload(&w->state, w->f.remote))
			start_upload(w, kind);
		if (is_up)
			delete_garbage(w);
		q = tier_plan_request(&w->state, &w->f);
		if (q.action == TIER_COMMIT)
			commit_upload(w);
		else if (q.action)
			apply_request(w, q);
	}
}

static void change_leader(struct world *w)
{
	w->state = (struct tier_state){ 0 };
	w->upload.id = 0;
}

static void delete_topic(struct world *w)
{
	Weir__RemoteLogRecord m = remote_log_make_record(w->f.remote);

	w->f.topic = NULL;
	w->f.conf = NULL;
	w->f.local = (struct tier_local_log){ 0 };
	m.deleted_ms = w->f.wall_ms;
	apply_record(w, &m);
	change_leader(w);
}

static int64_t draw_below(struct world *w, int64_t n)
{
	return (int64_t)prng_below(&w->prng, (uint64_t)n);
}

static void draw_event(struct world *w)
{
	int64_t event = draw_below(w, 100), bytes = 1 + draw_below(w, 200);

	if (event < 40)
		append_record(w, bytes, event < 6);
	else if (event == 40)
		change_leader(w);
	else if (event == 41)
		w->f.is_store_failing = bytes < 60;
	else if (event == 42)
		w->conf.remote_copy_disabled = bytes < 60;
	else if (event == 43)
		w->f.may_delete = bytes > 60;
	else if (event == 44)
		w->f.local.start = w->f.remote->end;
	else if (event == 45)
		w->state.trim_to = w->trimmed_to = i64_max(w->trimmed_to, w->end - bytes);
	else if (event == 46)
		w->topic.n_partitions++;
}

TEST(only_what_is_expired_or_trimmed_goes_and_no_object_stays)
{
	int32_t n_expired = 0;

	for (uint64_t seed = 0; seed < 200; seed++) {
		struct world *w = make_world(seed);

		w->f.retention.ms = seed & 1 ? draw_below(w, 3000) : -1;
		w->f.retention.bytes = seed & 2 ? draw_below(w, 10000) : -1;
		if (seed & 4)
			w->f.former_retention = w->f.retention;
		w->conf.remote_copy_interval_ms = draw_below(w, 500);
		for (int i = 0; i < OFFSETS_MAX; i++) {
			run_ticks(w, 1);
			draw_event(w);
		}
		w->f.is_store_failing = w->conf.remote_copy_disabled = false;
		w->f.may_delete = true;
		run_ticks(w, 1000);
		if (w->f.remote->end != w->end || w->f.remote->n_garbage != 0 ||
		    w->f.remote->description != tier_hash_description(&w->f, w->end))
			FAIL("seed %d does not settle", (int)seed);
		if (seed & 8)
			delete_topic(w);
		w->conf = (struct topic_conf){ .remote_delete_on_disable = true };
		run_ticks(w, 400);
		if (w->f.remote->is_open || w->n_deleted != w->n_begun)
			FAIL("seed %d leaves objects", (int)seed);
		n_expired += w->n_expired;
		free_world(w);
	}
	EXPECT(n_expired > 1000);
}

static struct world *make_uploaded(int n_segments)
{
	struct world *w = make_world(1);

	for (int i = 0; i < n_segments; i++)
		append_record(w, 100, true);
	run_ticks(w, 10 * n_segments + 20);
	EXPECT_EQ(w->f.remote->end, n_segments);
	return w;
}

TEST(an_outage_stops_neither_retention_nor_switching_off)
{
	struct world *w = make_uploaded(3);

	w->f.is_store_failing = true;
	for (int i = 0; i < 4; i++)
		append_record(w, 100, true);
	w->f.retention.bytes = 200;
	run_ticks(w, 1);
	EXPECT_EQ(w->f.remote->start, 5);
	w->conf.remote_storage = false;
	run_ticks(w, 5);
	EXPECT(w->f.remote->is_open);
	w->conf.remote_delete_on_disable = true;
	run_ticks(w, 1);
	EXPECT(!w->f.remote->is_open);
	free_world(w);
}

TEST(a_closed_segment_waits_for_stability_and_either_lag)
{
	struct world *w = make_uploaded(0);

	w->conf.remote_copy_lag_ms = 1000;
	w->conf.remote_copy_lag_bytes = 150;
	for (int i = 0; i < 3; i++)
		append_record(w, 100, true);
	w->f.local.last_stable = 2;
	run_ticks(w, 50);
	EXPECT_EQ(w->f.remote->end, 1);
	run_ticks(w, 100);
	EXPECT_EQ(w->f.remote->end, 2);
	free_world(w);
}

TEST(the_copy_interval_outlasts_leaders)
{
	struct world *w = make_uploaded(0);

	w->conf.remote_copy_interval_ms = 1000;
	append_record(w, 100, false);
	for (int i = 0; i < 4; i++) {
		EXPECT_EQ(w->f.remote->end, 0);
		change_leader(w);
		run_ticks(w, 25);
	}
	EXPECT_EQ(w->f.remote->end, 1);
	free_world(w);
}

TEST(frequent_trims_cause_few_checkpoints_and_still_free_space)
{
	struct world *w = make_uploaded(600);

	for (int i = 1; i < 600; i++) {
		w->state.trim_to = w->trimmed_to = i;
		run_ticks(w, 1);
	}
	EXPECT(w->n_checkpoints <= 16);
	EXPECT(w->n_deleted > 250);
	free_world(w);
}

TEST(a_gap_or_another_store_stops_uploads_and_deletions)
{
	for (int is_gap = 0; is_gap < 2; is_gap++) {
		struct world *w = make_uploaded(3);

		w->state.trim_to = w->trimmed_to = 1;
		run_ticks(w, 30);
		append_record(w, 100, true);
		append_record(w, 100, true);
		w->f.local.start = is_gap ? 4 : 1;
		w->f.store_id += !is_gap;
		run_ticks(w, 500);
		EXPECT_EQ(w->f.remote->end, 3);
		EXPECT_EQ(w->f.remote->n_garbage, 1);
		free_world(w);
	}
}

TEST(a_deleted_topic_stays_for_the_trash_time_and_until_the_gate_agrees)
{
	struct world *w = make_uploaded(3);

	delete_topic(w);
	run_ticks(w, TRASH_MS / TICK_MS - 1);
	w->f.may_delete = false;
	run_ticks(w, 100);
	EXPECT_EQ(w->f.remote->n_segments, 3);
	w->f.may_delete = true;
	run_ticks(w, 20);
	EXPECT_EQ(w->n_deleted, w->n_begun);
	free_world(w);
}
