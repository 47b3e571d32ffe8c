/* shares.c - checks what share consumers are given against what they were told before. */
#include "tests/sim/check/shares.h"

#include <stdio.h>

#include "broker/shard/partition/partition.h"
#include "common/wire/kerr.h"
#include "tests/sim/check/rules.h"
#include "tests/sim/check/txns.h"
#include "tests/sim/world/net.h"

#define RECORDS_MAX (1 << 24)
#define LOCK_SLACK_US 2000 /* brokers count whole milliseconds */

struct sim_share_group *sim_share_group_new(struct cluster *c, const struct sim_share_options *o)
{
	struct sim_share_group *g = mem_alloc(sizeof(*g));

	ASSERT(c->n_share_groups < SIM_SHARE_GROUPS_MAX);
	snprintf(g->name, sizeof(g->name), "q%d", c->n_share_groups);
	g->cluster = c;
	g->o = *o;
	c->share_group[c->n_share_groups++] = g;
	return g;
}

struct sim_share_partition *sim_share_find(struct sim_share_group *g, struct uuid topic_id,
					   int32_t partition)
{
	const struct cluster *c = g->cluster;
	struct sim_share_partition *p;
	int t = 0;

	while (t < c->n_topics && !uuid_eq(c->topic[t].id, topic_id))
		t++;
	if (t == c->n_topics || uuid_is_zero(topic_id))
		return NULL;
	ASSERT(partition >= 0 && partition < SIM_PARTITIONS_MAX);
	p = &g->partition[t][partition];
	if (uuid_eq(p->topic_id, topic_id))
		return p;
	mem_free(p->records);
	*p = (struct sim_share_partition){ .group = g,
					   .topic = t,
					   .number = partition,
					   .topic_id = topic_id,
					   .base = c->topic[t].truth[partition].base,
					   .first = -1,
					   .start = -1 };
	return p;
}

struct sim_share_record *sim_share_find_record(struct sim_share_partition *p, int64_t offset)
{
	int64_t at = offset - p->base, n = p->n_records;

	if (at < 0 || at >= RECORDS_MAX)
		return NULL;
	if (at >= n) {
		p->n_records = 2 * at + 256;
		p->records = mem_grow(p->records, sizeof(*p->records) * (size_t)p->n_records);
		memset(p->records + n, 0, sizeof(*p->records) * (size_t)(p->n_records - n));
	}
	return &p->records[at];
}

static struct sim_topic *get_topic(const struct sim_share_partition *p)
{
	return &p->group->cluster->topic[p->topic];
}

bool sim_share_had_unclean_election(const struct sim_share_partition *p)
{
	const struct image_topic *t;

	if (!get_topic(p)->is_unclean)
		return false;
	t = image_topic_by_id(p->group->cluster->decided, p->topic_id);
	return !t || image_partition(t, p->number)->loss_epoch > 0;
}

static bool is_in_round(const struct sim_share_partition *p, const struct sim_share_request *q)
{
	return q->use[p->topic][p->number].since_us > p->round_us &&
	       (p->n_resets == 0 || !sim_share_may_lag(p->group->cluster, SIM_SHARE_STATE_TOPIC));
}

/* ---- fetches without a response -------------------------------------------------------------- */

void sim_share_note_lost_fetch(struct sim_share_group *g, const struct sim_share_request *q)
{
	if (!q->conn->peer)
		return; /* it never reached a broker */
	g->lost = mem_grow(g->lost, sizeof(*g->lost) * (size_t)(g->n_lost + 1));
	g->lost[g->n_lost++] = (struct sim_lost_fetch){ .request = *q };
}

/* The shards that serve a fetch learn by mail that its connection has ended. */
static bool is_fetch_over(const struct sim_lost_fetch *f)
{
	const struct conn *far = f->request.conn->peer;

	return far->state == CONN_CLOSED &&
	       (!machine_runs(far->machine) || !machine_has_messages(far->machine));
}

void sim_share_poll_lost_fetches(struct sim_share_group *g)
{
	const struct cluster *c = g->cluster;

	for (int k = 0; k < g->n_lost; k++) {
		struct sim_lost_fetch *f = &g->lost[k];

		if (f->over_us > 0 || !is_fetch_over(f))
			continue;
		f->over_us = c->world->now_us;
		for (int t = 0; t < c->n_topics; t++)
			for (int i = 0; i < SIM_PARTITIONS_MAX; i++) {
				const struct truth *truth = &c->topic[t].truth[i];

				f->end[t][i] =
					truth->is_unclean || truth->may_lag ? INT64_MAX : truth->n;
			}
	}
}

/* ---- locks ----------------------------------------------------------------------------------- */

/* A late request to open a session replaces the session of the lock, and then ends with its
 * connection. */
static bool may_be_replaced(const struct sim_share_group *g, const struct sim_lock *lock)
{
	for (int k = 0; k < g->n_lost; k++) {
		const struct sim_lost_fetch *f = &g->lost[k];

		if (f->request.opens_session && f->request.consumer == lock->consumer &&
		    f->request.broker == lock->broker &&
		    (f->over_us == 0 || f->over_us >= lock->sent_us))
			return true;
	}
	return false;
}

/* True if nothing has happened that allows the broker to end the lock. */
static bool is_lock_live(const struct sim_share_partition *p, const struct sim_lock *lock)
{
	const struct cluster *c = p->group->cluster;
	const struct sim_topic *t = get_topic(p);

	if (!lock->conn || c->world->now_us >= lock->until_us || lock->conn->state != CONN_OPEN ||
	    lock->conn->peer->state == CONN_CLOSED || lock->conn->peer->state == CONN_FINISHING)
		return false;
	return cluster_leads(c, lock->broker, t, p->number) &&
	       cluster_replica(c, lock->broker, t, p->number)->replica.leader_epoch ==
		       lock->leader_epoch &&
	       !may_be_replaced(p->group, lock);
}

static int64_t find_lock_end(const struct sim_share_partition *p, const struct sim_share_request *q)
{
	return q->sent_us + (int64_t)p->group->o.lock_ms * 1000 - LOCK_SLACK_US;
}

static void take_lock(struct sim_share_partition *p, const struct sim_share_request *q,
		      int64_t offset, struct sim_share_record *r)
{
	struct sim_lock lock = { .conn = q->conn,
				 .consumer = q->consumer,
				 .broker = q->broker,
				 .leader_epoch = q->use[p->topic][p->number].leader_epoch,
				 .sent_us = q->sent_us,
				 .until_us = find_lock_end(p, q) };

	if (r->lock.conn && !is_lock_live(p, &lock))
		return;
	if (is_lock_live(p, &r->lock))
		rule_broken(83, "%s: s%d is given offset %lld of %s-%d, which s%d holds",
			    p->group->name, q->consumer, (long long)offset, get_topic(p)->name,
			    p->number, r->lock.consumer);
	r->lock = lock;
}

void sim_share_drop_lock(struct sim_share_partition *p, int consumer, int64_t offset)
{
	struct sim_share_record *r = sim_share_find_record(p, offset);

	if (r && r->lock.consumer == consumer)
		r->lock.conn = NULL;
}

/* ---- deliveries ------------------------------------------------------------------------------ */

static void check_isolation(const struct sim_share_partition *p, int64_t offset, uint64_t value)
{
	const struct truth *truth = &get_topic(p)->truth[p->number];
	int32_t txn =
		offset >= truth->base && offset < truth->n ? truth_at(truth, offset)->txn : -1;

	if (txn >= 0 && !truth->txns[txn].is_committed &&
	    (truth->txns[txn].marker >= 0 || !truth->may_lag))
		rule_broken(87, "%s: offset %lld of %s-%d is delivered, and its transaction is %s",
			    p->group->name, (long long)offset, get_topic(p)->name, p->number,
			    truth->txns[txn].marker >= 0 ? "aborted" : "open");
	sim_txn_read(p->group->cluster, value, false);
}

static void check_redelivery(const struct sim_share_partition *p, const struct sim_share_request *q,
			     int64_t offset, int16_t count, const struct sim_share_record *r)
{
	const struct sim_topic *t = get_topic(p);

	if (offset < p->first && !p->group->o.starts_at_latest)
		rule_broken(84, "%s: offset %lld of %s-%d is delivered after a reset to %lld",
			    p->group->name, (long long)offset, t->name, p->number,
			    (long long)p->first);
	if (r->confirmed.at_us == 0 || q->sent_us < r->confirmed.at_us ||
	    offset < t->truth[p->number].highest_start)
		return;
	if (r->confirmed.is_final)
		rule_broken(84, "%s: s%d is given offset %lld of %s-%d, confirmed at %lld ms",
			    p->group->name, q->consumer, (long long)offset, t->name, p->number,
			    (long long)r->confirmed.at_us / 1000);
	if (count <= r->confirmed.delivery_count)
		rule_broken(85, "%s: offset %lld of %s-%d has the count %d after a release at %d",
			    p->group->name, (long long)offset, t->name, p->number, count,
			    r->confirmed.delivery_count);
}

void sim_share_note_delivery(struct sim_share_partition *p, const struct sim_share_request *q,
			     int64_t offset, int16_t count, const struct record *record)
{
	struct sim_share_record *r = sim_share_find_record(p, offset);
	struct sim_share_group *g = p->group;

	if (count < 1 || count > g->o.deliveries_max)
		rule_broken(85, "%s: offset %lld of %s-%d has the count %d, the limit is %d",
			    g->name, (long long)offset, get_topic(p)->name, p->number, count,
			    g->o.deliveries_max);
	if (record) {
		g->n_deliveries++;
		check_read(g->cluster, get_topic(p), p->number, offset, cluster_value(record));
		if (g->o.is_read_committed)
			check_isolation(p, offset, cluster_value(record));
	}
	if (!r)
		return;
	r->delivery_count = (int16_t)i32_max(r->delivery_count, count);
	if (!is_in_round(p, q))
		return;
	r->is_delivered = p->has_deliveries = true;
	take_lock(p, q, offset, r);
	if (!sim_share_had_unclean_election(p))
		check_redelivery(p, q, offset, count, r);
}

/* ---- acknowledgements ------------------------------------------------------------------------ */

void sim_share_note_ack(struct sim_share_partition *p, const struct sim_share_request *q,
			int64_t offset, enum ack_type type)
{
	struct sim_share_record *r = sim_share_find_record(p, offset);

	if (!r || type == ACK_RENEW)
		return;
	sim_share_drop_lock(p, q->consumer, offset);
	r->n_accepts += type == ACK_ACCEPT;
	r->is_rejected |= type == ACK_REJECT;
}

static void note_confirmation(struct sim_share_partition *p, struct sim_share_record *r,
			      int64_t offset, int16_t count, enum ack_type type)
{
	const struct truth *truth = &get_topic(p)->truth[p->number];
	struct sim_share_group *g = p->group;

	g->n_confirmed++;
	if (type == ACK_REJECT && g->o.has_dead_letters && offset >= truth->highest_start)
		r->needs_dead_letter = true;
	if (r->confirmed.is_final || (type == ACK_RELEASE && count <= r->confirmed.delivery_count))
		return;
	r->confirmed.at_us = g->cluster->world->now_us;
	r->confirmed.delivery_count = count;
	r->confirmed.is_final = type != ACK_RELEASE;
}

void sim_share_note_outcome(struct sim_share_partition *p, const struct sim_share_request *q,
			    int64_t offset, int16_t count, enum ack_type type, int16_t error)
{
	struct sim_share_record *r = sim_share_find_record(p, offset);

	if (!r || !is_in_round(p, q))
		return;
	if (type == ACK_ACCEPT && error == KERR_INVALID_RECORD_STATE)
		r->n_accepts--;
	if (error != KERR_NONE)
		return;
	if (type != ACK_RENEW)
		note_confirmation(p, r, offset, count, type);
	else if (r->lock.conn == q->conn)
		r->lock.until_us = find_lock_end(p, q);
}
