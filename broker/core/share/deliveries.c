/* deliveries.c - every change splits the runs that it concerns, edits them, and then settles. */
#include "broker/core/share/deliveries.h"

#include "common/base/mark.h"

/* ---- loading --------------------------------------------------------------------------------- */

static void start_at(struct deliveries *d, const struct delivery_rules *rules, int64_t start_offset)
{
	*d = (struct deliveries){ .rules = *rules, .writing_start = -1 };
	record_runs_init(&d->runs, start_offset);
}

void deliveries_init(struct deliveries *d, const struct delivery_rules *rules, int64_t start_offset)
{
	start_at(d, rules, start_offset);
	d->is_start_dirty = true;
	deliveries_settle(d);
}

/* The ranges come from another broker, so nothing that they say may break an invariant. */
bool deliveries_load(struct deliveries *d, const struct delivery_rules *rules,
		     const struct stored_deliveries *stored, int64_t valid_end)
{
	bool is_ahead = stored->start_offset > valid_end;
	int64_t next = i64_min(stored->start_offset, valid_end);

	start_at(d, rules, next);
	for (int32_t i = 0; i < stored->n_ranges; i++)
		is_ahead |= stored->ranges[i].last >= valid_end;
	for (int32_t i = 0; i < stored->n_ranges; i++) {
		const struct state_range *s = &stored->ranges[i];
		int64_t first = i64_max(s->first, next), last = i64_min(s->last, valid_end - 1);
		int32_t at;
		struct record_run *r;

		if (first > last)
			continue;
		at = record_runs_split(&d->runs, first, last);
		r = &d->runs.v[at];
		if (record_state_is_final(s->state) || s->state == RECORD_ARCHIVING)
			r->state = (uint8_t)s->state;
		r->delivery_count = (int16_t)i32_max(s->delivery_count, 0);
		r->is_rejected = r->state == RECORD_ARCHIVING &&
				 r->delivery_count < rules->deliveries_max; /* a guess */
		r->is_dirty = is_ahead && !record_run_is_new(r);
		next = last + 1;
	}
	d->is_start_dirty = is_ahead;
	deliveries_settle(d);
	return is_ahead;
}

void deliveries_fini(struct deliveries *d)
{
	record_runs_fini(&d->runs);
	mem_free(d->write_ranges);
	*d = (struct deliveries){ 0 };
}

/* ---- after every change ---------------------------------------------------------------------- */

static enum record_state choose_failed_state(const struct deliveries *d)
{
	return d->rules.has_dead_letters ? RECORD_ARCHIVING : RECORD_ARCHIVED;
}

static bool is_exhausted(const struct deliveries *d, const struct record_run *r)
{
	return r->delivery_count > 0 && r->delivery_count >= d->rules.deliveries_max;
}

static void count_run(struct deliveries *d, const struct record_run *r)
{
	d->needs_write |= r->is_dirty || r->ack_phase == ACK_PHASE_QUEUED;
	if (record_run_is_new(r))
		return;
	*(record_state_is_final(r->state) ? &d->n_complete : &d->n_unfinished) +=
		record_run_size(r);
	if (r->state == RECORD_ARCHIVING)
		d->n_archiving += record_run_size(r);
	if (r->state != RECORD_ACQUIRED)
		return;
	d->n_acquired += record_run_size(r);
	if (r->ack_phase == ACK_PHASE_NONE)
		d->next_expiry_ms = i64_min(d->next_expiry_ms, r->expiry_ms);
}

void deliveries_settle(struct deliveries *d)
{
	if (d->log_start > deliveries_start(d))
		record_runs_archive(&d->runs, deliveries_start(d), d->log_start - 1);
	for (struct record_run *r = d->runs.v; r != d->runs.v + d->runs.n; r++) {
		if (r->state != RECORD_AVAILABLE || !is_exhausted(d, r))
			continue;
		r->state = (uint8_t)choose_failed_state(d);
		r->is_dirty = true;
		d->counts.n_exhausted += record_run_size(r);
	}
	record_runs_join(&d->runs);
	d->n_unfinished = d->n_acquired = d->n_archiving = d->n_complete = 0;
	d->next_expiry_ms = INT64_MAX;
	d->needs_write = d->writing_start < 0 &&
			 (d->is_start_dirty || record_state_is_final(d->runs.v[0].state));
	for (int32_t i = 0; i < d->runs.n; i++)
		count_run(d, &d->runs.v[i]);
}

void deliveries_set_rules(struct deliveries *d, const struct delivery_rules *rules)
{
	d->rules = *rules;
	deliveries_settle(d);
}

void deliveries_set_log_start(struct deliveries *d, int64_t log_start)
{
	if (log_start <= d->log_start)
		return;
	d->log_start = log_start;
	deliveries_settle(d);
}

/* ---- acknowledgements ------------------------------------------------------------------------ */

static struct ack_result refuse(enum kerr e, const char *message)
{
	return (struct ack_result){ e, message, false };
}

static enum ack_type get_type(const struct ack_range *a, int64_t offset)
{
	return (enum ack_type)a->types[a->n_types == 1 ? 0 : offset - a->first];
}

/* The last offset from `first` on that has the same type. */
static int64_t find_type_end(const struct ack_range *a, int64_t first)
{
	int64_t last = a->n_types == 1 ? a->last : first;

	while (last < a->last && get_type(a, last + 1) == get_type(a, first))
		last++;
	return last;
}

static struct ack_result check_range(const struct deliveries *d, uint64_t member,
				     const struct ack_range *a)
{
	const struct record_run *tail = &d->runs.v[d->runs.n - 1];

	if (!d->rules.may_renew && memchr(a->types, ACK_RENEW, (size_t)a->n_types))
		return refuse(KERR_INVALID_RECORD_STATE, "the group does not allow renewals: "
							 "share.renew.acknowledge.enable is false");
	if (a->last < deliveries_start(d))
		return (struct ack_result){ 0 };
	/* Right after a load, the consumer may have the records from an earlier leader. */
	if (a->last >= tail->first && d->counts.n_delivered > 0)
		return refuse(KERR_INVALID_REQUEST,
			      "the range ends behind the last acquired record");
	for (const struct record_run *r = &d->runs.v[record_runs_find(&d->runs, a->first)];
	     r <= tail && r->first <= a->last; r++) {
		if (r->state != RECORD_ACQUIRED)
			return refuse(KERR_INVALID_RECORD_STATE,
				      "the record is not acquired: its lock has expired, it was "
				      "acknowledged before, or the leader has changed");
		if (r->holder.member != member)
			return refuse(KERR_INVALID_RECORD_STATE,
				      "the record is not acquired by this member");
		if (r->ack_phase != ACK_PHASE_NONE)
			return refuse(KERR_INVALID_RECORD_STATE,
				      "an earlier acknowledgement of the record is being stored");
	}
	return (struct ack_result){ 0 };
}

static enum record_state choose_outcome(const struct deliveries *d, const struct record_run *r,
					enum ack_type type)
{
	switch (type) {
	case ACK_ACCEPT: return RECORD_ACKNOWLEDGED;
	case ACK_REJECT: return choose_failed_state(d);
	case ACK_RELEASE: return is_exhausted(d, r) ? choose_failed_state(d) : RECORD_AVAILABLE;
	case ACK_GAP:
	case ACK_RENEW: break;
	}
	return RECORD_ARCHIVED;
}

static void apply_type(struct deliveries *d, int64_t first, int64_t last, enum ack_type type,
		       int64_t now_ms)
{
	for (int32_t i = record_runs_split(&d->runs, first, last); d->runs.v[i].first <= last;
	     i++) {
		struct record_run *r = &d->runs.v[i];

		if (type == ACK_RENEW) {
			r->expiry_ms = now_ms + d->rules.lock_ms;
			continue;
		}
		r->ack_phase = ACK_PHASE_QUEUED;
		r->ack = (uint8_t)type;
		r->outcome = (uint8_t)choose_outcome(d, r, type);
	}
}

struct ack_result deliveries_acknowledge(struct deliveries *d, uint64_t member,
					 const struct ack_range *acks, int32_t n, int64_t now_ms)
{
	struct ack_result result = { 0 };

	for (int32_t i = 0; i < n && !result.error; i++)
		result = check_range(d, member, &acks[i]);
	if (result.error)
		return result;
	for (int32_t i = 0; i < n; i++) {
		const struct ack_range *a = &acks[i];

		for (int64_t at = i64_max(a->first, deliveries_start(d)), last; at <= a->last;
		     at = last + 1) {
			last = find_type_end(a, at);
			apply_type(d, at, last, get_type(a, at), now_ms);
			result.needs_write |= get_type(a, at) != ACK_RENEW;
		}
	}
	deliveries_settle(d);
	return result;
}

/* ---- locks ----------------------------------------------------------------------------------- */

static void give_back(struct deliveries *d, struct record_run *r)
{
	*(r->expiry_ms == EXPIRY_SESSION_ENDED ? &d->counts.n_released : &d->counts.n_expired) +=
		record_run_size(r);
	record_run_set_state(r, RECORD_AVAILABLE);
	r->is_dirty = true;
}

static void expire_locks(struct deliveries *d, int64_t now_ms)
{
	for (struct record_run *r = d->runs.v; r != d->runs.v + d->runs.n; r++)
		if (r->state == RECORD_ACQUIRED && r->ack_phase == ACK_PHASE_NONE &&
		    r->expiry_ms <= now_ms)
			give_back(d, r);
	deliveries_settle(d);
}

void deliveries_expire(struct deliveries *d, int64_t now_ms)
{
	if (now_ms >= d->next_expiry_ms)
		expire_locks(d, now_ms);
}

static void withdraw_range(struct deliveries *d, uint64_t member, const struct acquired_range *a)
{
	int64_t first = i64_max(a->first, deliveries_start(d));

	if (first > a->last)
		return;
	for (int32_t i = record_runs_split(&d->runs, first, a->last); d->runs.v[i].first <= a->last;
	     i++) {
		struct record_run *r = &d->runs.v[i];

		if (r->holder.member != member || r->ack_phase != ACK_PHASE_NONE ||
		    r->delivery_count != a->delivery_count)
			continue;
		record_run_set_state(r, RECORD_AVAILABLE);
		r->delivery_count--;
	}
}

void deliveries_withdraw(struct deliveries *d, uint64_t member, const struct acquired_range *ranges,
			 int32_t n)
{
	for (int32_t i = 0; i < n; i++)
		withdraw_range(d, member, &ranges[i]);
	deliveries_settle(d);
}

void deliveries_end_session(struct deliveries *d, struct lock_holder ended)
{
	for (struct record_run *r = d->runs.v; r != d->runs.v + d->runs.n; r++)
		if (r->state == RECORD_ACQUIRED && r->holder.member == ended.member &&
		    r->holder.session <= ended.session)
			r->expiry_ms = EXPIRY_SESSION_ENDED;
	expire_locks(d, EXPIRY_SESSION_ENDED);
}

bool deliveries_has_locks(const struct deliveries *d, uint64_t member)
{
	for (int32_t i = 0; i < d->runs.n; i++)
		if (d->runs.v[i].state == RECORD_ACQUIRED && d->runs.v[i].holder.member == member)
			return true;
	return false;
}

/* ---- writes ---------------------------------------------------------------------------------- */

/* A dirty run that was acquired again is stored as it was before. */
static struct state_range describe_stored(const struct record_run *r)
{
	struct state_range s = { r->first, r->last, r->state, r->delivery_count };

	if (r->ack_phase != ACK_PHASE_NONE) {
		s.state = r->outcome;
	} else if (r->state == RECORD_ACQUIRED) {
		s.state = RECORD_AVAILABLE;
		s.delivery_count--;
	}
	return s;
}

static void add_range(struct deliveries *d, int32_t *n, struct state_range s)
{
	struct state_range *before = *n > 0 ? &d->write_ranges[*n - 1] : NULL;

	if (before && before->last + 1 == s.first && before->state == s.state &&
	    before->delivery_count == s.delivery_count) {
		before->last = s.last;
		return;
	}
	if (*n == d->write_cap) {
		d->write_cap = d->write_cap * 2 + 4;
		d->write_ranges = mem_grow(d->write_ranges, (size_t)d->write_cap * sizeof(s));
	}
	d->write_ranges[(*n)++] = s;
}

struct stored_deliveries deliveries_begin_write(struct deliveries *d)
{
	int64_t n_complete = 0;
	int32_t n = 0;

	ASSERT(d->writing_start < 0);
	for (struct record_run *r = d->runs.v; r != d->runs.v + d->runs.n; r++) {
		struct state_range s = describe_stored(r);
		bool is_final = record_state_is_final(s.state);

		if (d->writing_start < 0 && !is_final)
			d->writing_start = r->first;
		if (d->writing_start >= 0 && is_final)
			n_complete += record_run_size(r);
		if (d->writing_start >= 0 && (r->is_dirty || r->ack_phase != ACK_PHASE_NONE))
			add_range(d, &n, s);
		if (r->ack_phase != ACK_PHASE_NONE)
			r->ack_phase = ACK_PHASE_WRITING;
		r->is_writing = r->is_dirty;
		r->is_dirty = false;
	}
	d->needs_write = false;
	return (struct stored_deliveries){ d->writing_start, d->write_ranges, n,
					   (int32_t)i64_min(n_complete, INT32_MAX) };
}

static void count_ack(struct delivery_counts *counts, const struct record_run *r)
{
	int64_t n = record_run_size(r);

	counts->n_accepted += r->ack == ACK_ACCEPT ? n : 0;
	counts->n_rejected += r->ack == ACK_REJECT ? n : 0;
	counts->n_released += r->ack == ACK_RELEASE ? n : 0;
	counts->n_exhausted += r->ack == ACK_RELEASE && r->outcome != RECORD_AVAILABLE ? n : 0;
}

void deliveries_commit_write(struct deliveries *d)
{
	ASSERT(d->writing_start >= 0);
	for (struct record_run *r = d->runs.v; r != d->runs.v + d->runs.n; r++) {
		bool is_rejected = r->ack == ACK_REJECT && r->outcome == RECORD_ARCHIVING;

		r->is_writing = false;
		if (r->ack_phase != ACK_PHASE_WRITING)
			continue;
		count_ack(&d->counts, r);
		record_run_set_state(r, r->outcome);
		r->is_rejected = is_rejected;
	}
	record_runs_drop_below(&d->runs, d->writing_start);
	d->writing_start = -1;
	d->is_start_dirty = false;
	deliveries_settle(d);
}

void deliveries_roll_back(struct deliveries *d)
{
	for (struct record_run *r = d->runs.v; r != d->runs.v + d->runs.n; r++) {
		r->is_dirty |= r->is_writing;
		r->is_writing = false;
		if (r->ack_phase != ACK_PHASE_NONE)
			MARK(a_share_acknowledgement_is_rolled_back);
		r->ack_phase = r->ack = r->outcome = 0;
	}
	d->writing_start = -1;
	expire_locks(d, EXPIRY_SESSION_ENDED);
}

/* ---- dead letters ---------------------------------------------------------------------------- */

const struct record_run *deliveries_take_dead_letters(struct deliveries *d)
{
	for (int32_t i = 0; d->n_archiving > 0 && i < d->runs.n; i++) {
		struct record_run *r = &d->runs.v[i];

		if (r->state != RECORD_ARCHIVING || r->is_dead_letter_sent || r->is_dirty ||
		    r->is_writing)
			continue;
		r->is_dead_letter_sent = true;
		return r;
	}
	return NULL;
}

void deliveries_finish_dead_letters(struct deliveries *d, int64_t first, int64_t last)
{
	for (int32_t i = record_runs_split(&d->runs, first, last); d->runs.v[i].first <= last;
	     i++) {
		ASSERT(d->runs.v[i].is_dead_letter_sent);
		record_run_set_state(&d->runs.v[i], RECORD_ARCHIVED);
		d->runs.v[i].is_dirty = true;
	}
	deliveries_settle(d);
}
