/* check_queue.c - the rules for a share group: a record has one holder at a time, and an end.
 *
 * A consumer cannot see that it has lost a lock.  So it counts as the holder only while it
 * certainly is one: from the delivery until the first of
 *   - the end of the lock, counted from the time at which the fetch was sent
 *   - the sending of its next acknowledgement of the record, whatever the outcome
 *   - the last request on the session's connection to which the broker responded as the leader with
 *     the delivery's epoch; that proves the connection, the broker and its leadership together
 * Locks are not stored, so holders under different leader epochs do not conflict. */
#include "controller/cli/chaos/check/check_priv.h"

#define CLOCK_ERROR 100 /* the broker's clock may be fast by one part in this many */

/* A delivery, an acknowledgement or a dead letter of one offset. */
struct check_step {
	enum history_kind kind;
	enum history_outcome outcome;
	struct check_client *client;
	int64_t offset, began_us, at_us, lock_us;
	int64_t until_us; /* the end of a delivery's certain hold; below at_us: there is none */
	int64_t count;
	int32_t session, epoch, line;
};

/* A session's broker as the leader of a partition. */
struct leadership {
	struct {
		int32_t topic, partition, client, session, epoch;
	} key;
	int64_t until_us;
};

/* The steps of one offset, by time. */
struct steps {
	struct check_entry *begin, *end;
};

static struct str get_key(const struct leadership *l)
{
	return (struct str){ (const char *)&l->key, sizeof l->key };
}

void check_queue_add_leader(struct checker *c, const struct history_event *e)
{
	struct leadership told = { { e->topic, e->partition, e->client, (int32_t)e->session,
				     (int32_t)e->epoch },
				   e->began_us };
	struct leadership *l = strmap_find(&c->leaderships, get_key(&told));

	if (!l) {
		l = memcpy(arena_must(&c->mem, sizeof *l), &told, sizeof told);
		strmap_put(&c->leaderships, get_key(l), l);
	}
	l->until_us = i64_max(l->until_us, told.until_us);
}

void check_queue_add_step(struct checker *c, struct check_partition *p, struct check_client *client,
			  const struct history_event *e, int32_t line)
{
	struct check_step *s = arena_must(&c->mem, sizeof *s);
	struct queue_counts *counts = &c->result.queue;
	bool is_delivery = e->kind == HISTORY_DELIVER, is_ok = e->outcome == HISTORY_OK;

	*s = (struct check_step){ .kind = e->kind,
				  .outcome = e->outcome,
				  .client = client,
				  .offset = e->offset,
				  .began_us = i64_min(e->began_us, e->at_us),
				  .at_us = e->at_us,
				  .lock_us = e->lock_us,
				  .count = e->count,
				  .session = (int32_t)e->session,
				  .epoch = (int32_t)e->epoch,
				  .line = line };
	check_list_add(&p->steps, 2 * e->at_us + !is_delivery, s); /* at one time, it comes first */
	counts->n_delivered += is_delivery;
	counts->n_redelivered += is_delivery && e->count > 1;
	counts->n_accepted += e->kind == HISTORY_ACCEPT && is_ok;
	counts->n_released += e->kind == HISTORY_RELEASE && is_ok;
	counts->n_rejected += e->kind == HISTORY_REJECT && is_ok;
	counts->n_dead_letters += e->kind == HISTORY_DEAD_LETTER;
}

/* ---- holders --------------------------------------------------------------------------------- */

static int64_t find_lock_end(const struct checker *c, const struct check_partition *p,
			     const struct check_step *d)
{
	struct leadership wanted = {
		{ p->topic->id, p->number, d->client->id, d->session, d->epoch }, 0
	};
	const struct leadership *l = strmap_find(&c->leaderships, get_key(&wanted));

	return l ? i64_min(l->until_us, d->began_us + d->lock_us - d->lock_us / CLOCK_ERROR) : -1;
}

/* Sets until_us of the deliveries.  Returns a confirmed reject by a certain holder, or NULL. */
static const struct check_step *measure_holds(const struct checker *c,
					      const struct check_partition *p, struct steps steps)
{
	const struct check_step *certain_reject = NULL;

	for (struct check_entry *e = steps.end; e != steps.begin;) {
		struct check_step *s = (--e)->item;
		struct check_client *client = s->client;
		const struct check_step *ack = client->next_ack;

		if (s->kind == HISTORY_DELIVER) {
			s->until_us = find_lock_end(c, p, s);
			if (ack && ack->kind == HISTORY_REJECT && ack->outcome == HISTORY_OK &&
			    ack->session == s->session && ack->at_us <= s->until_us)
				certain_reject = ack;
			if (ack)
				s->until_us = i64_min(s->until_us,
						      i64_max(client->next_ack_us, s->at_us));
		} else if (s->kind != HISTORY_DEAD_LETTER) {
			client->next_ack_us =
				ack ? i64_min(client->next_ack_us, s->began_us) : s->began_us;
			client->next_ack = s;
		}
	}
	for (struct check_entry *e = steps.begin; e != steps.end; e++)
		((struct check_step *)e->item)->client->next_ack = NULL;
	return certain_reject;
}

static void check_holders(struct checker *c, const struct check_partition *p, struct steps steps)
{
	const struct check_step *holder = NULL;
	struct check_list holds = { 0 };

	for (struct check_entry *e = steps.begin; e != steps.end; e++) {
		struct check_step *s = e->item;

		if (s->kind == HISTORY_DELIVER && s->until_us >= s->at_us)
			check_list_add(&holds, s->epoch, s);
	}
	check_list_sort(&holds);
	CHECK_LIST_FOR (e, &holds) {
		const struct check_step *d = e->item;
		bool is_same_epoch = holder && holder->epoch == d->epoch;

		if (is_same_epoch && d->at_us < holder->until_us)
			check_report(c, ANOMALY_HELD_TWICE, false, p,
				     "offset %" PRId64
				     " was delivered to client %d (line %d) while "
				     "client %d held it (line %d), both in leader epoch %d",
				     d->offset, d->client->id, d->line, holder->client->id,
				     holder->line, d->epoch);
		if (!is_same_epoch || d->until_us > holder->until_us)
			holder = d;
	}
	mem_free(holds.v);
}

/* ---- deliveries ------------------------------------------------------------------------------ */

/* A leader that does not know yet that it was replaced still hands out the records that it believes
 * to be available, in Kafka too.  It cannot store an acknowledgement. */
static void check_deliveries(struct checker *c, const struct check_partition *p, struct steps steps)
{
	const struct check_step *accept = NULL;

	for (struct check_entry *e = steps.begin; e != steps.end; e++) {
		const struct check_step *s = e->item;

		if (s->kind == HISTORY_ACCEPT && s->outcome == HISTORY_OK && !accept)
			accept = s;
		if (s->kind != HISTORY_DELIVER)
			continue;
		if (p->topic->delivery_limit && s->count > p->topic->delivery_limit)
			check_report(c, ANOMALY_OVER_DELIVERED, false, p,
				     "offset %" PRId64 " has the delivery count %" PRId64
				     " (line %d), but the limit is %" PRId64,
				     s->offset, s->count, s->line, p->topic->delivery_limit);
		if (!accept || s->began_us <= accept->at_us)
			continue;
		bool is_replaced = s->epoch >= 0 && s->epoch < accept->epoch;

		check_report(c, ANOMALY_DELIVERED_AFTER_ACCEPT, false, p,
			     "offset %" PRId64
			     " was accepted in leader epoch %d (line %d), and then "
			     "delivered %sin epoch %d (line %d)",
			     s->offset, accept->epoch, accept->line,
			     is_replaced ? "by the former leader, " : "", s->epoch, s->line);
	}
}

/* ---- endings --------------------------------------------------------------------------------- */

/* A confirmed accept explains a record's end unless another consumer had certainly rejected it:
 * brokers confirm any acknowledgement of an offset that is long finished. */
static void check_ending(struct checker *c, const struct check_partition *p,
			 const struct check_entry *place, struct steps steps,
			 const struct check_step *certain_reject)
{
	const struct check_step *cause = certain_reject; /* of a dead letter */
	const struct check_record *r = place->item;

	for (struct check_entry *e = steps.begin; e != steps.end; e++) {
		const struct check_step *s = e->item;

		if (s->kind == HISTORY_DEAD_LETTER ||
		    (s->kind == HISTORY_ACCEPT && (s->outcome == HISTORY_UNKNOWN ||
						   (s->outcome == HISTORY_OK && !certain_reject))))
			return;
		if (!cause &&
		    ((s->kind == HISTORY_REJECT && s->outcome != HISTORY_FAILED) ||
		     (s->kind == HISTORY_DELIVER && s->count >= p->topic->delivery_limit)))
			cause = s;
	}
	if (cause)
		check_report(c, ANOMALY_MISSING_DEAD_LETTER, false, p,
			     "value %" PRId64 " at offset %" PRId64 " %s (line %d)", r->value,
			     place->key,
			     cause->kind == HISTORY_REJECT ? "was rejected"
							   : "had its last delivery",
			     cause->line);
	else if (steps.begin != steps.end)
		check_report(c, ANOMALY_UNFINISHED, false, p,
			     "value %" PRId64 " at offset %" PRId64
			     " was not delivered again after line %d",
			     r->value, place->key, ((struct check_step *)steps.end[-1].item)->line);
	else if (r->outcome ==
		 HISTORY_OK) /* others may have arrived after the last consumer left */
		check_report(c, ANOMALY_UNFINISHED, false, p,
			     "value %" PRId64 " at offset %" PRId64
			     " (line %d) was never delivered",
			     r->value, place->key, r->send_line);
}

/* Returns the entry of the record that the final read has at the offset, or NULL. */
static const struct check_entry *take_places(const struct check_partition *p, size_t *at,
					     int64_t offset)
{
	const struct check_entry *found = NULL;

	for (; *at < p->places.n && p->places.v[*at].key == offset; ++*at) {
		const struct check_record *r = p->places.v[*at].item;

		if (r->partition == p && r->producer && r->flags & RECORD_READ_FINAL)
			found = &p->places.v[*at];
	}
	return found;
}

static void check_partition(struct checker *c, struct check_partition *p, bool checks_endings)
{
	struct check_entry none = { 0 };

	check_list_sort(&p->steps);
	CHECK_LIST_FOR (e, &p->steps)
		e->key = ((struct check_step *)e->item)->offset;
	check_list_sort(&p->steps);
	if (checks_endings && p->final_lag > 0)
		check_report(c, ANOMALY_UNFINISHED, false, p,
			     "at the end the group had %" PRId64 " unfinished records, from offset "
			     "%" PRId64 " on (line %d)",
			     p->final_lag, p->final_start, p->queue_end_line);
	for (size_t i = 0, k = 0; i < p->steps.n || k < p->places.n;) {
		int64_t offset = i64_min(i < p->steps.n ? p->steps.v[i].key : INT64_MAX,
					 k < p->places.n ? p->places.v[k].key : INT64_MAX);
		const struct check_entry *place = take_places(p, &k, offset);
		struct check_entry *first = p->steps.v ? p->steps.v + i : &none;
		struct steps steps = { first, first };

		for (; i < p->steps.n && p->steps.v[i].key == offset; i++)
			steps.end++;
		const struct check_step *certain_reject = measure_holds(c, p, steps);

		check_holders(c, p, steps);
		check_deliveries(c, p, steps);
		if (place && checks_endings)
			check_ending(c, p, place, steps, certain_reject);
	}
}

void check_queues(struct checker *c, bool is_all_read)
{
	CHECK_LIST_FOR (e, &c->partition_list) {
		struct check_partition *p = e->item;

		if (p->topic->delivery_limit || p->steps.n)
			check_partition(
				c, p, is_all_read && p->queue_end_line && p->topic->delivery_limit);
	}
}
