/* The copier against a model of a source that responds as Kafka does. */
#include "broker/mirror/core/copier.h"

#include <stdlib.h>

#include "common/base/prng.h"
#include "common/wire/kerr.h"
#include "tests/lib/test.h"

#define BATCHES_MAX 600
#define BATCH_BYTES (BATCH_HEADER_BYTES + 8)
#define RESPONSE_BATCHES 3
#define STEPS_MAX 2000
#define WALL_MS INT64_C(1800000000000)
#define DAY_MS INT64_C(86400000)

struct model_batch {
	int64_t base, content, at_ms;
	int32_t n, n_left, epoch;
};
struct model_log {
	struct model_batch v[BATCHES_MAX];
	int32_t n;
	int64_t start, end;
	struct epoch_cache epochs;
};
struct world {
	struct model_log source, copy;
	int32_t epoch;         /* of the source's leader */
	int64_t uncommitted;   /* offsets above its high watermark */
	bool lacks_epochs;     /* its Fetch is older than version 12 */
	struct copy_view view; /* the settings and the clock */
	bool compacts;         /* these two as the source describes them */
	int64_t retention_ms;
	struct copier copier;
	int64_t n_written, n_requests;
	uint8_t frame[RESPONSE_BATCHES * BATCH_BYTES];
};
static struct world w;

static void encode_batch(const struct model_batch *m, uint8_t *at)
{
	struct batch b = { .base_offset = m->base,
			   .leader_epoch = m->epoch,
			   .magic = 2,
			   .last_offset_delta = m->n - 1,
			   .n_records = m->n_left,
			   .max_timestamp_ms = m->at_ms,
			   .producer_id = m->n_left > 0 ? 7 : -1,
			   .producer_epoch = -1,
			   .base_sequence = -1 };

	memcpy(at + BATCH_HEADER_BYTES, &m->content, sizeof(m->content));
	batch_seal(at, &b, at + BATCH_HEADER_BYTES, sizeof(m->content));
}

static int32_t find_batch(const struct model_log *l, int64_t offset)
{
	int32_t i = 0;

	while (i < l->n && l->v[i].base + l->v[i].n <= offset)
		i++;
	return i;
}

static void add_batch(struct model_log *l, struct model_batch b)
{
	ASSERT(l->n < BATCHES_MAX);
	l->v[l->n++] = b;
	l->end = b.base + b.n;
	epoch_cache_assign(&l->epochs, b.epoch, b.base);
}

static void truncate_log(struct model_log *l, int64_t offset)
{
	l->n = find_batch(l, offset);
	if (offset <= l->start)
		l->n = 0;
	l->start = i64_min(l->start, offset);
	l->end = l->n > 0 ? l->v[l->n - 1].base + l->v[l->n - 1].n : l->start;
	epoch_cache_truncate_end(&l->epochs, l->n > 0 ? l->end : 0);
}

static void trim_log(struct model_log *l, int64_t offset)
{
	int32_t gone = find_batch(l, offset);

	l->n -= gone;
	memmove(l->v, l->v + gone, (size_t)l->n * sizeof(l->v[0]));
	l->start = offset;
	l->end = i64_max(l->end, offset);
	epoch_cache_truncate_start(&l->epochs, offset);
}

static void compact_batch(int32_t i)
{
	w.source.n--;
	memmove(w.source.v + i, w.source.v + i + 1,
		(size_t)(w.source.n - i) * sizeof(w.source.v[0]));
}

static void produce(int32_t n_batches, int32_t n_records)
{
	for (int32_t i = 0; i < n_batches; i++)
		add_batch(&w.source,
			  (struct model_batch){ w.source.end, ++w.n_written, w.view.wall_ms,
						n_records, n_records, w.epoch });
}

static void pass_time(int64_t ms)
{
	w.view.now_ms += ms;
	w.view.wall_ms += ms;
}

static enum err read_header(void *arg, int64_t offset, struct batch *b)
{
	int32_t i = find_batch(&w.copy, offset);
	uint8_t at[BATCH_BYTES];

	(void)arg;
	if (i == w.copy.n)
		return ERR_NOT_FOUND;
	encode_batch(&w.copy.v[i], at);
	ASSERT(batch_view(b, at, sizeof(at)) == BATCH_OK);
	b->at = NULL;
	return ERR_OK;
}

static const struct copy_view *view(void)
{
	w.view.start = w.copy.start;
	w.view.end = w.view.high_watermark = w.copy.end;
	w.view.last_epoch = epoch_cache_latest(&w.copy.epochs);
	w.view.is_new = w.copy.end == 0;
	return &w.view;
}

static void begin(void)
{
	epoch_cache_fini(&w.source.epochs);
	epoch_cache_fini(&w.copy.epochs);
	w = (struct world){ .view = { .epochs = &w.copy.epochs,
				      .delete_retention_ms = -1,
				      .wall_ms = WALL_MS,
				      .read_header = read_header },
			    .retention_ms = -1 };
	epoch_cache_init(&w.source.epochs);
	epoch_cache_init(&w.copy.epochs);
	epoch_cache_assign(&w.source.epochs, 0, 0);
	copier_init(&w.copier, view());
}

/* The connection ends with each of these. */
static void elect(int32_t epoch)
{
	w.epoch = epoch;
	epoch_cache_assign(&w.source.epochs, epoch, w.source.end);
	copier_take_error(&w.copier, KERR_NOT_LEADER_OR_FOLLOWER, w.view.now_ms);
}

static void restore(int64_t offset)
{
	truncate_log(&w.source, offset);
	elect(i32_max(epoch_cache_latest(&w.source.epochs), 0));
}

static struct fetch_response_partition respond(struct copier_position at)
{
	struct epoch_entry e = epoch_cache_end_of(&w.source.epochs, at.last_epoch, w.source.end);
	bool checks_epoch = at.last_epoch >= 0 && !w.lacks_epochs;
	struct fetch_response_partition r;

	schema_init(&fetch_response_partition_schema, &r);
	r.high_watermark = w.source.end - w.uncommitted;
	r.log_start_offset = w.source.start;
	r.records = (struct records){ .at = w.frame };
	w.n_requests++;
	if (checks_epoch && e.epoch >= 0 && at.offset >= w.source.start &&
	    (e.epoch < at.last_epoch || e.start_offset < at.offset)) {
		r.diverging_epoch.epoch = e.epoch;
		r.diverging_epoch.end_offset = e.start_offset;
		return r;
	}
	if (at.offset < w.source.start || at.offset > w.source.end || (checks_epoch && e.epoch < 0))
		r.error_code = KERR_OFFSET_OUT_OF_RANGE;
	for (int32_t i = find_batch(&w.source, at.offset), n = 0;
	     !r.error_code && i < w.source.n && n < RESPONSE_BATCHES &&
	     w.source.v[i].base + w.source.v[i].n <= r.high_watermark;
	     i++, n++) {
		encode_batch(&w.source.v[i], w.frame + r.records.n);
		r.records.n += BATCH_BYTES;
	}
	return r;
}

static void append_records(struct records records)
{
	int64_t end = w.copy.end, bytes = 0, newest_ms = -1;

	for (int32_t at = 0; at < records.n; at += BATCH_BYTES) {
		struct batch b;

		ASSERT(batch_view(&b, records.at + at, BATCH_BYTES) == BATCH_OK);
		if (batch_last_offset(&b) < w.copy.end)
			continue;
		EXPECT_EQ(find_batch(&w.copy, b.base_offset), w.copy.n); /* it overlaps none */
		add_batch(&w.copy, w.source.v[find_batch(&w.source, b.base_offset)]);
		bytes += BATCH_BYTES;
		newest_ms = b.max_timestamp_ms;
	}
	copier_note_append(&w.copier, view(), bytes, w.copy.end - end, newest_ms);
}

/* One fetch and what follows from it.  False: the copier has stopped, or the poll was empty. */
static bool step(void)
{
	struct fetch_response_partition r;
	struct copier_position at, then;
	enum copier_action action;

	if (w.copier.broker < 0 && !copier_take_leader(&w.copier, view(), 1, w.epoch)) {
		pass_time(1000);
		return true;
	}
	if (copier_start(&w.copier, view()) == COPIER_STOP)
		return false;
	at = copier_get_position(&w.copier, view());
	r = respond(at);
	action = copier_take_response(&w.copier, view(), &r);
	if (action == COPIER_GET_RANGE)
		action = copier_take_range(&w.copier, view(), w.source.start, r.high_watermark);
	if (action == COPIER_GET_RETENTION &&
	    copier_take_retention(&w.copier, view(), w.compacts, w.retention_ms) == COPIER_FETCH)
		return true;
	if (action == COPIER_APPEND)
		append_records(r.records);
	if (action == COPIER_SKIP) {
		w.copy.end = w.copier.source_start;
		w.copy.start = w.copy.n > 0 ? w.copy.start : w.copy.end;
		copier_note_skip(&w.copier, view());
	}
	then = copier_get_position(&w.copier, view());
	return action != COPIER_FETCH || r.error_code || at.offset != then.offset ||
	       at.last_epoch != then.last_epoch;
}

static struct copier_report settle(void)
{
	int steps = 0;

	while (steps < STEPS_MAX && step())
		steps++;
	EXPECT(steps < STEPS_MAX);
	return copier_describe(&w.copier, view(), false);
}

static void begin_with_copy(int32_t n_batches, int32_t n_records)
{
	begin();
	produce(n_batches, n_records);
	EXPECT_EQ(settle().state, MIRROR_PARTITION_COPYING);
	EXPECT_EQ(w.copy.end, w.source.end);
	w.n_requests = 0;
}

static bool says(const char *words)
{
	char reason[COPIER_REASON_MAX];

	copier_explain(&w.copier, view(), "dr", "DETAIL", reason, sizeof(reason));
	return strstr(reason, words) != NULL || FAIL("no \"%s\" in: %s", words, reason);
}

static void obey_truncation(struct copier_report r)
{
	truncate_log(&w.copy, r.truncate_offset);
	copier_init(&w.copier, view());
}

TEST(a_clean_election_costs_no_extra_fetch)
{
	begin_with_copy(10, 2);
	elect(1);
	produce(2, 2);
	EXPECT_EQ(settle().lag_records, 0);
	EXPECT_EQ(w.n_requests, 2); /* with the empty poll */
}

/* Replicas of the source compact at different times, so either side may have the empty batch. */
TEST(an_emptied_batch_is_no_divergence)
{
	for (int variant = 0; variant < 4; variant++) {
		struct model_log *log = variant & 1 ? &w.source : &w.copy;
		struct model_batch *last;

		begin_with_copy(10, 3);
		last = &log->v[log->n - 1];
		last->n_left = 0;
		if (variant & 2) { /* as a repair leaves it */
			last->base += last->n - 1;
			last->n = 1;
		}
		elect(1);
		produce(2, 2);
		EXPECT_EQ(settle().state, MIRROR_PARTITION_COPYING);
		EXPECT_EQ(w.copy.end, w.source.end);
	}
}

TEST(an_unclean_election_stops_at_the_exact_offset)
{
	for (int lacks_epochs = 0; lacks_epochs < 2; lacks_epochs++) {
		begin_with_copy(100, 2);
		w.lacks_epochs = lacks_epochs;
		truncate_log(&w.source, 60);
		elect(1);
		produce(200, 1);
		EXPECT_EQ(settle().state, MIRROR_PARTITION_DIVERGED);
		EXPECT_EQ(settle().truncate_offset, 60);
		EXPECT_EQ(w.copy.end, 200);
		EXPECT(w.n_requests <= (lacks_epochs ? 12 : 2));
		EXPECT(says("from offset 60 on") && says("weir mirror resume dr"));
		obey_truncation(settle());
		EXPECT_EQ(settle().lag_records, 0);
	}
}

TEST(the_loss_of_one_record_is_found_without_new_ones)
{
	begin_with_copy(5, 1);
	truncate_log(&w.source, 4);
	elect(1);
	EXPECT_EQ(settle().truncate_offset, 4);
}

TEST(a_restored_source_that_reuses_its_epoch_is_found_by_content)
{
	begin_with_copy(100, 2);
	restore(84);
	produce(100, 2);
	EXPECT_EQ(settle().truncate_offset, 84);
}

TEST(a_recreated_topic_is_believed_only_when_its_epoch_stays_low)
{
	begin();
	elect(7);
	produce(5, 2);
	settle();
	restore(0);
	produce(9, 2);
	EXPECT(step());
	EXPECT_EQ(copier_describe(&w.copier, view(), false).state, MIRROR_PARTITION_WAITING);
	EXPECT(says("stale"));
	EXPECT_EQ(settle().truncate_offset, 0);
	EXPECT(w.view.now_ms >= COPIER_STALE_METADATA_MS);
}

TEST(a_copy_of_which_nothing_agrees_begins_again_below_its_start)
{
	for (int32_t n_new = 2; n_new <= 20; n_new += 18) {
		begin_with_copy(10, 2);
		trim_log(&w.copy, 12);
		restore(0);
		produce(n_new, 2);
		EXPECT_EQ(settle().truncate_offset, 0);
	}
}

TEST(stale_metadata_does_not_move_a_working_partition)
{
	begin();
	elect(7);
	settle();
	EXPECT(!copier_take_leader(&w.copier, view(), 2, 6));
	EXPECT(!copier_take_leader(&w.copier, view(), -1, 7));
	EXPECT(!copier_take_leader(&w.copier, view(), 1, 7));
	pass_time(DAY_MS);
	EXPECT(!copier_take_leader(&w.copier, view(), 2, 6));
	EXPECT_EQ(settle().state, MIRROR_PARTITION_COPYING);
}

TEST(a_lagging_high_watermark_is_no_divergence)
{
	begin_with_copy(10, 2);
	elect(1);
	w.uncommitted = 6;
	EXPECT_EQ(settle().state, MIRROR_PARTITION_WAITING);
	EXPECT(says("has not committed"));
	w.uncommitted = 0;
	produce(1, 2);
	EXPECT_EQ(settle().state, MIRROR_PARTITION_COPYING);
	EXPECT_EQ(w.copy.end, 22);
}

TEST(a_diverged_partition_recovers_with_the_source)
{
	struct model_log *whole = mem_alloc(sizeof(*whole));

	begin_with_copy(10, 2);
	*whole = w.source;
	truncate_log(&w.source, 10);
	elect(0);
	EXPECT_EQ(settle().state, MIRROR_PARTITION_DIVERGED);
	whole->epochs = w.source.epochs;
	w.source = *whole;
	elect(1);
	EXPECT_EQ(settle().state, MIRROR_PARTITION_COPYING);
	mem_free(whole);
}

TEST(a_copy_that_was_compacted_beyond_the_difference_is_copied_again)
{
	begin_with_copy(10, 2);
	w.view.compacted_to = 16;
	truncate_log(&w.source, 10);
	elect(1);
	EXPECT_EQ(settle().truncate_offset, 0);
}

TEST(a_gap_needs_an_order_that_covers_it)
{
	begin_with_copy(5, 2);
	produce(10, 2);
	trim_log(&w.source, 20);
	EXPECT_EQ(settle().state, MIRROR_PARTITION_GAP);
	EXPECT_EQ(settle().gap_end, 20);
	EXPECT(says("offsets 10 to 19"));
	trim_log(&w.source, 24);
	w.view.gap_end = 20;
	copier_recheck(&w.copier);
	EXPECT_EQ(settle().gap_end, 24);
	w.view.gap_end = 24;
	copier_recheck(&w.copier);
	EXPECT_EQ(settle().state, MIRROR_PARTITION_COPYING);
	EXPECT_EQ(w.copy.end, 30);
	EXPECT_EQ(copier_get_trim(&w.copier, view()), -1);
}

TEST(deletions_are_followed_only_by_a_copy_that_was_compared)
{
	begin_with_copy(5, 2);
	w.view.follows_deletions = true;
	produce(10, 2);
	trim_log(&w.source, 20);
	EXPECT_EQ(settle().state, MIRROR_PARTITION_GAP);
	EXPECT_EQ(copier_get_trim(&w.copier, view()), -1);
	w.view.gap_end = 20;
	copier_recheck(&w.copier);
	EXPECT_EQ(settle().state, MIRROR_PARTITION_COPYING);
	EXPECT_EQ(copier_get_trim(&w.copier, view()), 20);
	copier_recheck(&w.copier);
	EXPECT_EQ(copier_get_trim(&w.copier, view()), -1);
}

TEST(a_new_copy_begins_at_the_sources_start)
{
	begin();
	produce(10, 2);
	trim_log(&w.source, 7);
	EXPECT_EQ(settle().state, MIRROR_PARTITION_COPYING);
	EXPECT_EQ(w.copy.start, 7);
}

static enum mirror_partition_state return_to_compacted_log(int64_t away_ms, bool has_hole,
							   bool restarts)
{
	begin_with_copy(5, 2);
	w.view.delete_retention_ms = DAY_MS;
	produce(5, 2);
	if (has_hole)
		compact_batch(8);
	pass_time(away_ms);
	if (restarts)
		copier_init(&w.copier, view());
	return settle().state;
}

TEST(only_an_old_copy_that_finds_a_hole_is_stale)
{
	for (int restarts = 0; restarts < 2; restarts++) {
		EXPECT_EQ(return_to_compacted_log(DAY_MS, true, restarts),
			  MIRROR_PARTITION_COPYING);
		EXPECT_EQ(return_to_compacted_log(9 * DAY_MS, false, restarts),
			  MIRROR_PARTITION_COPYING);
		EXPECT_EQ(return_to_compacted_log(DAY_MS + 1, true, restarts),
			  MIRROR_PARTITION_STALE);
		EXPECT(says("delete.retention.ms"));
	}
	w.view.gap_end = settle().gap_end;
	copier_recheck(&w.copier);
	EXPECT_EQ(settle().state, MIRROR_PARTITION_COPYING);
}

TEST(a_delayed_response_does_not_make_an_old_copy_complete)
{
	begin_with_copy(5, 2);
	w.view.delete_retention_ms = DAY_MS;
	pass_time(DAY_MS);
	w.view.response_age_ms = DAY_MS;
	copier_note_range(&w.copier, view(), 0, w.source.end, w.view.now_ms);
	w.view.response_age_ms = 0;
	produce(5, 2);
	compact_batch(8);
	pass_time(1);
	EXPECT_EQ(settle().state, MIRROR_PARTITION_STALE);
}

/* The hole is older than the copy, so no tombstone in it is needed. */
TEST(a_slow_first_copy_of_a_log_that_is_no_longer_compacted_is_not_stale)
{
	for (int compacts = 0; compacts < 2; compacts++) {
		begin();
		w.compacts = compacts;
		w.retention_ms = DAY_MS;
		produce(20, 2);
		compact_batch(10);
		EXPECT(step());
		pass_time(2 * DAY_MS);
		EXPECT_EQ(settle().state,
			  compacts ? MIRROR_PARTITION_STALE : MIRROR_PARTITION_COPYING);
	}
}

TEST(a_first_copy_of_an_old_compacted_log_survives_a_restart)
{
	begin();
	w.view.delete_retention_ms = DAY_MS;
	produce(20, 2);
	compact_batch(10);
	pass_time(100 * DAY_MS);
	w.view.began_wall_ms = w.view.wall_ms;
	EXPECT(step());
	copier_init(&w.copier, view());
	EXPECT_EQ(settle().state, MIRROR_PARTITION_COPYING);
}

TEST(the_lag_is_as_of_the_last_contact)
{
	struct copier_report r;

	begin_with_copy(5, 2);
	pass_time(7000);
	copier_note_range(&w.copier, view(), 0, 10, w.view.now_ms);
	pass_time(3000);
	copier_note_range(&w.copier, view(), 0, 30, w.view.now_ms);
	copier_lose_leader(&w.copier, COPIER_WAITS_FOR_CONNECTION, w.view.now_ms);
	pass_time(5 * DAY_MS);
	r = copier_describe(&w.copier, view(), false);
	EXPECT_EQ(r.state, MIRROR_PARTITION_WAITING);
	EXPECT_EQ(r.lag_records, 20);
	EXPECT_EQ(r.lag_bytes, 10 * BATCH_BYTES);
	EXPECT_EQ(r.lag_ms, 3000);
	EXPECT_EQ(r.source_age_ms, 5 * DAY_MS);
	EXPECT(says("cannot be reached: DETAIL"));
	EXPECT_EQ(copier_describe(&w.copier, view(), true).state, MIRROR_PARTITION_IDLE);
}

TEST(errors_name_their_remedy)
{
	struct fetch_response_partition r;
	char old[40] = { [16] = 1 };

	begin_with_copy(1, 1);
	r = respond((struct copier_position){ 1, 0 });
	r.error_code = KERR_FENCED_LEADER_EPOCH;
	r.current_leader.leader_id = 3;
	r.current_leader.leader_epoch = 1;
	EXPECT_EQ(copier_take_response(&w.copier, view(), &r), COPIER_RETRY);
	EXPECT_EQ(w.copier.broker, 3);
	copier_take_error(&w.copier, KERR_TOPIC_AUTHORIZATION_FAILED, 0);
	EXPECT(says("READ"));
	copier_take_error(&w.copier, KERR_KAFKA_STORAGE_ERROR, 0);
	EXPECT(says("KAFKA_STORAGE_ERROR"));
	copier_note_refusal(&w.copier, (struct str){ old, sizeof(old) });
	EXPECT(says("0.10 or older"));
	copier_note_refusal(&w.copier, STR(""));
	EXPECT(says("DETAIL"));
	EXPECT_EQ(copier_describe(&w.copier, view(), true).state, MIRROR_PARTITION_INVALID);
}

/* ---- seeded walks ---------------------------------------------------------------------------- */

/* Of the offsets that the source still has, or has yet to write; INT64_MAX: none. */
static int64_t find_first_difference(void)
{
	for (int32_t i = find_batch(&w.copy, w.source.start); i < w.copy.n; i++) {
		int32_t j = find_batch(&w.source, w.copy.v[i].base);

		if (j == w.source.n || w.source.v[j].content != w.copy.v[i].content)
			return w.copy.v[i].base;
	}
	return INT64_MAX;
}

static void change_source(struct prng *dice, bool may_lose)
{
	uint64_t n_offsets = (uint64_t)(w.source.end - w.source.start) + 1;
	int64_t offset = w.source.start + (int64_t)prng_below(dice, n_offsets);
	int32_t n = 1 + (int32_t)prng_below(dice, 4);

	switch (prng_below(dice, may_lose ? 8 : 6)) {
	case 0: elect(w.epoch + n); break;
	case 1: copier_init(&w.copier, view()); break;
	case 2:
		if (!may_lose)
			trim_log(&w.source, offset);
		break;
	case 6:
		truncate_log(&w.source, offset);
		elect(w.epoch + 1);
		break;
	case 7: restore(offset); break;
	default: produce(1 + (int32_t)prng_below(dice, 6), n);
	}
}

static void walk(uint64_t seed)
{
	bool may_lose = seed % 2;
	struct prng dice;

	prng_seed(&dice, seed);
	begin();
	w.lacks_epochs = prng_chance(&dice, 1, 4);
	w.view.follows_deletions = true;
	w.view.gap_end = INT64_MAX; /* every gap is accepted */
	for (int round = 0; round < 20 && !test_failed(); round++) {
		struct copier_report r;

		for (uint64_t n = 1 + prng_below(&dice, 4); n > 0; n--) {
			change_source(&dice, may_lose);
			if (prng_chance(&dice, 1, 2))
				(void)step();
		}
		r = settle();
		if (r.state == MIRROR_PARTITION_DIVERGED) {
			EXPECT(may_lose);
			EXPECT_EQ(r.truncate_offset, find_first_difference());
			obey_truncation(r);
			r = settle();
		}
		EXPECT_EQ(r.state, MIRROR_PARTITION_COPYING);
		EXPECT_EQ(find_first_difference(), INT64_MAX);
		EXPECT_EQ(w.copy.end, w.source.end);
		if (test_failed())
			FAIL("seed %llu, round %d", (unsigned long long)seed, round);
	}
}

TEST(a_copy_equals_its_source_or_stops_at_the_first_difference)
{
	const char *more = getenv("COPIER_SEEDS");
	uint64_t n = more ? strtoull(more, NULL, 10) : 400;

	for (uint64_t seed = 0; seed < n && !test_failed(); seed++)
		walk(seed);
}

static int64_t pick_number(struct prng *dice)
{
	static const int64_t edges[] = { INT64_MIN, -2, -1, 0, INT32_MAX, INT64_MAX };

	if (prng_chance(dice, 1, 2))
		return (int64_t)prng_below(dice, 50);
	return edges[prng_below(dice, ARRAY_LEN(edges))];
}

static void garble_response(struct prng *dice, struct fetch_response_partition *r)
{
	size_t at = prng_below(dice, sizeof(w.frame));

	switch (prng_below(dice, 5)) {
	case 0: r->high_watermark = pick_number(dice); break;
	case 1: r->log_start_offset = pick_number(dice); break;
	case 2:
		r->diverging_epoch.epoch = (int32_t)prng_below(dice, 4) - 1;
		r->diverging_epoch.end_offset = pick_number(dice);
		break;
	case 3: r->records.n = (int32_t)at - 1; break;
	default: w.frame[at] = (uint8_t)prng_u64(dice);
	}
}

TEST(garbled_responses_keep_positions_and_orders_within_the_copy)
{
	struct prng dice;

	prng_seed(&dice, 1);
	begin_with_copy(20, 2);
	produce(5, 2);
	w.view.delete_retention_ms = 0;
	for (int i = 0; i < 20000 && !test_failed(); i++) {
		struct fetch_response_partition r;
		struct copier_position at;
		struct copier_report report;

		if (prng_chance(&dice, 1, 8) || w.copier.phase == COPIER_STOPPED)
			copier_recheck(&w.copier);
		pass_time(1);
		EXPECT_EQ(copier_start(&w.copier, view()), COPIER_FETCH);
		at = copier_get_position(&w.copier, view());
		r = respond(at);
		garble_response(&dice, &r);
		(void)copier_take_response(&w.copier, view(), &r);
		report = copier_describe(&w.copier, view(), false);
		EXPECT(at.offset >= 0 && at.offset <= w.copy.end);
		if (report.state == MIRROR_PARTITION_GAP)
			EXPECT_EQ(report.truncate_offset, w.copy.end);
		else
			EXPECT(report.truncate_offset >= -1 && report.truncate_offset < w.copy.end);
		EXPECT(report.lag_records >= 0 && report.lag_bytes >= 0 && report.lag_ms >= -1);
	}
}
