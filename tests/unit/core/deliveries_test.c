#include "broker/core/share/acquisition.h"

#include "common/base/text.h"
#include "tests/lib/test.h"
#include "tests/unit/core/deliveries_check.h"

enum { ANN = 1, BOB = 2, LOCK_MS = 1000, BATCH = 10 };

static const struct delivery_rules usual = {
	.lock_ms = LOCK_MS, .deliveries_max = 5, .locks_max = 100, .may_renew = true
};

struct fetch {
	uint64_t member, session;
	int32_t records, batch_size;
	bool is_record_limit;
	int64_t now_ms, end; /* the log has batches of BATCH records up to `end`; 0: endless */
};

static char shown[512];

static void begin(struct deliveries *d, struct delivery_rules rules)
{
	deliveries_load(d, &rules, &(struct stored_deliveries){ 0 }, INT64_MAX);
}

/* Returns the acquired ranges as "first-last:count". */
static const char *fetch(struct deliveries *d, struct fetch f)
{
	struct acquisition a = { .deliveries = d,
				 .holder = { f.member ? f.member : ANN, f.session },
				 .now_ms = f.now_ms,
				 .batch_size = f.batch_size ? f.batch_size : 500,
				 .is_record_limit = f.is_record_limit };
	struct text t;
	int64_t at;

	while (f.records > 0 && (at = acquisition_find_next(&a)) < (f.end ? f.end : INT64_MAX))
		f.records -= acquisition_take(&a, at - at % BATCH + BATCH - 1, f.records);
	acquisition_finish(&a);
	deliveries_check(d);
	text_init(&t, shown, sizeof(shown));
	for (int32_t i = 0; i < a.n_ranges; i++)
		text_printf(&t, "%s%d-%d:%d", i ? " " : "", (int)a.ranges[i].first,
			    (int)a.ranges[i].last, a.ranges[i].delivery_count);
	mem_free(a.ranges);
	return shown;
}

static const char *take(struct deliveries *d, int32_t records)
{
	return fetch(d, (struct fetch){ .records = records, .is_record_limit = true });
}

static enum kerr ack_as(struct deliveries *d, uint64_t member, int64_t first, int64_t last,
			enum ack_type type)
{
	int8_t types[] = { (int8_t)type };
	struct ack_range range = { first, last, types, 1 };
	enum kerr e = deliveries_acknowledge(d, member, &range, 1, 0).error;

	deliveries_check(d);
	return e;
}

/* Returns the write as "start+complete first-last:state/count". */
static const char *begin_write(struct deliveries *d)
{
	struct stored_deliveries w = deliveries_begin_write(d);
	struct text t;

	text_init(&t, shown, sizeof(shown));
	text_printf(&t, "%d+%d", (int)w.start_offset, w.n_complete);
	for (int32_t i = 0; i < w.n_ranges; i++)
		text_printf(&t, " %d-%d:%d/%d", (int)w.ranges[i].first, (int)w.ranges[i].last,
			    w.ranges[i].state, w.ranges[i].delivery_count);
	return shown;
}

static const char *store(struct deliveries *d)
{
	EXPECT(d->needs_write);
	begin_write(d);
	deliveries_commit_write(d);
	deliveries_check(d);
	return shown;
}

static const char *settle(struct deliveries *d, int64_t first, int64_t last, enum ack_type type)
{
	EXPECT_OK(ack_as(d, ANN, first, last, type));
	return store(d);
}

TEST(batch_mode_completes_a_batch_and_cuts_ranges_at_batch_borders)
{
	struct deliveries d;

	begin(&d, usual);
	EXPECT_Z(fetch(&d, (struct fetch){ .records = 1 }), "0-9:1");
	EXPECT_Z(fetch(&d, (struct fetch){ .records = 45, .batch_size = 15 }),
		 "10-29:1 30-49:1 50-59:1");
	EXPECT(!d.needs_write);
	deliveries_fini(&d);
}

TEST(record_limit_mode_is_exact_and_gives_one_range)
{
	struct deliveries d;

	begin(&d, usual);
	EXPECT_Z(take(&d, 3), "0-2:1");
	EXPECT_Z(fetch(&d,
		       (struct fetch){ .records = 25, .batch_size = 5, .is_record_limit = true }),
		 "3-27:1");
	EXPECT_Z(take(&d, 500), "28-99:1");
	EXPECT_Z(take(&d, 500), "");
	deliveries_fini(&d);
}

TEST(a_batch_exceeds_the_limit_of_locks_only_so_far)
{
	struct acquisition a = { .holder = { ANN, 1 } };
	struct deliveries d;

	begin(&d, usual);
	a.deliveries = &d;
	EXPECT_EQ(acquisition_take(&a, 1000000, 1), usual.locks_max + LOCKS_OVERSHOOT_MAX);
	EXPECT_EQ(acquisition_find_next(&a), INT64_MAX);
	mem_free(a.ranges);
	deliveries_fini(&d);
}

TEST(one_held_record_neither_stops_the_others_nor_grows_the_state)
{
	struct deliveries d;

	begin(&d, usual);
	EXPECT_Z(fetch(&d, (struct fetch){ .member = BOB, .records = 1, .is_record_limit = true }),
		 "0-0:1");
	for (int64_t at = 1; at < 9901; at += 99) {
		take(&d, 500);
		settle(&d, at, at + 98, at % 2 ? ACK_ACCEPT : ACK_REJECT);
	}
	EXPECT_EQ(d.n_complete, 9900);
	EXPECT_EQ(d.runs.n, 3);
	EXPECT_OK(ack_as(&d, BOB, 0, 0, ACK_ACCEPT));
	EXPECT_Z(store(&d), "9901+0");
	deliveries_fini(&d);
}

TEST(redeliveries_come_first_and_even_at_the_limit_of_locks)
{
	struct deliveries d;

	begin(&d, usual);
	take(&d, 100);
	EXPECT_OK(ack_as(&d, ANN, 4, 5, ACK_RELEASE));
	EXPECT_Z(take(&d, 10), "");
	EXPECT_Z(store(&d), "0+0 4-5:0/1");
	EXPECT_Z(take(&d, 10), "4-5:2");
	settle(&d, 0, 1, ACK_ACCEPT);
	settle(&d, 50, 50, ACK_RELEASE);
	EXPECT_Z(take(&d, 10), "50-50:2 100-101:1");
	deliveries_fini(&d);
}

TEST(records_that_keep_failing_are_isolated_and_then_archived)
{
	struct deliveries d;

	begin(&d, usual);
	for (int i = 0; i < 3; i++) {
		take(&d, 8);
		settle(&d, 0, 7, ACK_RELEASE);
	}
	EXPECT_Z(fetch(&d, (struct fetch){ .records = 50 }), "0-3:4");
	settle(&d, 0, 3, ACK_RELEASE);
	EXPECT_Z(fetch(&d, (struct fetch){ .records = 50 }), "0-0:5");
	EXPECT_Z(settle(&d, 0, 0, ACK_RELEASE), "1+0");
	EXPECT_EQ(d.counts.n_exhausted, 1);
	EXPECT_Z(take(&d, 50), "1-1:5");
	deliveries_fini(&d);
}

TEST(each_offset_may_have_its_own_type)
{
	const int8_t types[] = { ACK_ACCEPT, ACK_RELEASE, ACK_RELEASE,
				 ACK_REJECT, ACK_RENEW,   ACK_GAP };
	struct ack_range range = { 0, 5, types, ARRAY_LEN(types) };
	struct deliveries d;

	begin(&d, usual);
	take(&d, 6);
	EXPECT(deliveries_acknowledge(&d, ANN, &range, 1, 700).needs_write);
	EXPECT_Z(store(&d), "1+2 1-2:0/1 3-3:4/1 5-5:4/1");
	EXPECT_EQ(d.next_expiry_ms, 700 + LOCK_MS);
	EXPECT(d.counts.n_accepted == 1 && d.counts.n_released == 2 && d.counts.n_rejected == 1);
	deliveries_fini(&d);
}

TEST(acknowledgements_are_checked_and_one_failure_changes_nothing)
{
	const int8_t accept[] = { ACK_ACCEPT };
	struct ack_range both[] = { { 0, 4, accept, 1 }, { 10, 10, accept, 1 } };
	struct delivery_rules rules = usual;
	struct deliveries d;

	rules.may_renew = false;
	begin(&d, rules);
	EXPECT_EQ(ack_as(&d, ANN, 0, 9, ACK_ACCEPT), KERR_INVALID_RECORD_STATE);
	take(&d, 10);
	fetch(&d, (struct fetch){ .member = BOB, .records = 10 });
	EXPECT_EQ(deliveries_acknowledge(&d, ANN, both, 2, 0).error, KERR_INVALID_RECORD_STATE);
	EXPECT_EQ(ack_as(&d, BOB, 10, 20, ACK_ACCEPT), KERR_INVALID_REQUEST);
	EXPECT_EQ(ack_as(&d, 0, 0, 0, ACK_ACCEPT), KERR_INVALID_RECORD_STATE);
	EXPECT_EQ(ack_as(&d, ANN, 0, 0, ACK_RENEW), KERR_INVALID_RECORD_STATE);
	EXPECT(!d.needs_write);
	EXPECT_OK(ack_as(&d, ANN, 5, 5, ACK_ACCEPT));
	EXPECT_EQ(ack_as(&d, ANN, 5, 5, ACK_ACCEPT), KERR_INVALID_RECORD_STATE);
	settle(&d, 0, 2, ACK_ACCEPT);
	EXPECT_EQ(ack_as(&d, ANN, 5, 5, ACK_ACCEPT), KERR_INVALID_RECORD_STATE);
	EXPECT_OK(ack_as(&d, BOB, 0, 2, ACK_ACCEPT));
	EXPECT(!d.needs_write);
	EXPECT_Z(settle(&d, 0, 4, ACK_ACCEPT), "6+0");
	deliveries_fini(&d);
}

TEST(an_expired_lock_is_available_before_it_is_stored)
{
	struct deliveries d;

	begin(&d, usual);
	take(&d, 5);
	deliveries_expire(&d, LOCK_MS - 1);
	EXPECT_EQ(d.n_acquired, 5);
	deliveries_expire(&d, LOCK_MS);
	EXPECT_EQ(ack_as(&d, ANN, 0, 4, ACK_ACCEPT), KERR_INVALID_RECORD_STATE);
	EXPECT_Z(take(&d, 2), "0-1:2");
	EXPECT_Z(store(&d), "0+0 0-4:0/1");
	deliveries_fini(&d);
}

/* Success would promise that the record is never delivered again. */
TEST(a_late_accept_succeeds_only_after_the_archiving_is_stored)
{
	struct delivery_rules rules = usual;
	struct deliveries d;

	rules.deliveries_max = 1;
	begin(&d, rules);
	take(&d, 1);
	deliveries_expire(&d, LOCK_MS);
	EXPECT_EQ(ack_as(&d, ANN, 0, 0, ACK_ACCEPT), KERR_INVALID_RECORD_STATE);
	store(&d);
	EXPECT_OK(ack_as(&d, ANN, 0, 0, ACK_ACCEPT));
	deliveries_fini(&d);
}

TEST(the_end_of_a_session_spares_the_locks_of_a_later_one)
{
	struct deliveries d;

	begin(&d, usual);
	for (uint64_t session = 1; session <= 3; session++)
		fetch(&d, (struct fetch){ .session = session, .records = 10 });
	deliveries_end_session(&d, (struct lock_holder){ ANN, 2 });
	EXPECT_Z(store(&d), "0+0 0-19:0/1");
	EXPECT(deliveries_has_locks(&d, ANN) && !deliveries_has_locks(&d, BOB));
	deliveries_fini(&d);
}

TEST(a_pending_write_does_not_undo_an_archiving_by_the_log_start)
{
	struct deliveries d;

	for (int is_stored = 0; is_stored < 2; is_stored++) {
		begin(&d, usual);
		take(&d, 10);
		ack_as(&d, ANN, 0, 9, ACK_RELEASE);
		begin_write(&d);
		deliveries_set_log_start(&d, 15);
		(is_stored ? deliveries_commit_write : deliveries_roll_back)(&d);
		deliveries_expire(&d, LOCK_MS);
		EXPECT_Z(take(&d, 1), "15-15:1");
		EXPECT_Z(store(&d), "15+0");
		deliveries_fini(&d);
	}
}

TEST(a_lock_that_ends_during_a_failed_write_is_released_after_it)
{
	struct deliveries d;

	begin(&d, usual);
	take(&d, 5);
	fetch(&d, (struct fetch){ .member = BOB, .records = 5, .now_ms = LOCK_MS });
	ack_as(&d, ANN, 0, 4, ACK_ACCEPT);
	ack_as(&d, BOB, 5, 9, ACK_ACCEPT);
	begin_write(&d);
	deliveries_expire(&d, LOCK_MS);
	deliveries_end_session(&d, (struct lock_holder){ BOB, 0 });
	EXPECT_EQ(d.n_acquired, 10);
	deliveries_roll_back(&d);
	EXPECT_EQ(d.n_acquired, 5);
	EXPECT_EQ(d.next_expiry_ms, LOCK_MS);
	deliveries_expire(&d, LOCK_MS);
	EXPECT_Z(take(&d, 10), "0-9:2");
	deliveries_fini(&d);
}

TEST(an_expiry_does_not_revive_an_accepted_record)
{
	struct deliveries d;

	begin(&d, usual);
	take(&d, 5);
	ack_as(&d, ANN, 1, 4, ACK_ACCEPT);
	begin_write(&d);
	deliveries_expire(&d, LOCK_MS);
	deliveries_commit_write(&d);
	deliveries_expire(&d, LOCK_MS);
	EXPECT_Z(take(&d, 2), "0-0:2 5-5:1");
	deliveries_fini(&d);
}

TEST(a_dead_letter_is_sent_after_archiving_is_stored_and_holds_the_start)
{
	struct delivery_rules rules = usual;
	const struct record_run *r;
	struct deliveries d;

	rules.has_dead_letters = true;
	rules.deliveries_max = 1;
	begin(&d, rules);
	take(&d, 3);
	EXPECT_Z(settle(&d, 0, 1, ACK_REJECT), "0+0 0-1:3/1");
	deliveries_expire(&d, LOCK_MS);
	r = deliveries_take_dead_letters(&d);
	EXPECT(r && r->first == 0 && r->last == 1 && r->is_rejected);
	EXPECT(!deliveries_take_dead_letters(&d));
	deliveries_set_log_start(&d, 3);
	EXPECT_Z(store(&d), "0+0 2-2:3/1");
	r = deliveries_take_dead_letters(&d);
	EXPECT(r && r->first == 2 && !r->is_rejected);
	deliveries_finish_dead_letters(&d, 0, 1);
	EXPECT_Z(store(&d), "2+0");
	deliveries_fini(&d);
}

TEST(a_load_resumes_counts_and_dead_letters_and_applies_a_lower_limit)
{
	const struct state_range ranges[] = { { 12, 13, RECORD_ACKNOWLEDGED, 1 },
					      { 14, 14, RECORD_AVAILABLE, 2 },
					      { 15, 15, RECORD_ARCHIVING, 1 },
					      { 16, 16, RECORD_AVAILABLE, 7 } };
	struct stored_deliveries stored = { 10, ranges, ARRAY_LEN(ranges), 0 };
	const struct record_run *r;
	struct deliveries d;

	EXPECT(!deliveries_load(&d, &usual, &stored, 17));
	EXPECT_Z(take(&d, 4), "10-11:1 14-14:3 17-17:1");
	r = deliveries_take_dead_letters(&d);
	EXPECT(r && r->first == 15 && r->is_rejected);
	EXPECT_Z(store(&d), "10+3 16-16:4/7");
	deliveries_fini(&d);
}

TEST(state_beyond_a_truncation_is_dropped)
{
	const struct state_range ranges[] = { { 12, 30, RECORD_ACKNOWLEDGED, 1 } };
	struct stored_deliveries stored = { 10, ranges, 1, 0 };
	struct deliveries d;

	EXPECT(deliveries_load(&d, &usual, &stored, 15));
	EXPECT_Z(store(&d), "10+3 12-14:2/1");
	EXPECT_Z(take(&d, 4), "10-11:1 15-16:1");
	deliveries_fini(&d);
	EXPECT(deliveries_load(&d, &usual, &stored, 4));
	EXPECT_Z(store(&d), "4+0");
	deliveries_fini(&d);
}

TEST(malformed_stored_ranges_break_no_invariant)
{
	const struct state_range ranges[] = { { -5, 2, RECORD_ACQUIRED, -3 },
					      { 9, 4, RECORD_ARCHIVED, 1 },
					      { 1, 6, (enum record_state)77, 1 },
					      { 8, INT64_MAX, RECORD_ARCHIVED, 1 } };
	struct stored_deliveries stored = { 0, ranges, ARRAY_LEN(ranges), 0 };
	struct deliveries d;

	deliveries_load(&d, &usual, &stored, 10);
	EXPECT_Z(take(&d, 9), "0-2:1 3-6:2 7-7:1 10-10:1");
	deliveries_fini(&d);
}
