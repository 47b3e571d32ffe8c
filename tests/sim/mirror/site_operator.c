/* site_operator.c - see site_operator.h. */
#include "tests/sim/mirror/site_operator.h"

#include <stdio.h>

#include "common/base/arena_pb.h"
#include "common/meta/mirror_status.h"
#include "common/wire/schema.h"
#include "kafka/delete_records.h"
#include "kafka/delete_topics.h"
#include "kafka/weir_control.h"

#define WHY_BYTES 300
#define REQUEST_BYTES 1024

static char mirror_name[] = "m";

static int64_t now_us(const struct site *s)
{
	return s->sites->world->now_us;
}

/* ---- requests -------------------------------------------------------------------------------- */

struct control_result {
	int32_t code;
	char why[WHY_BYTES];
};

static void take_control_response(void *arg, const void *response)
{
	const struct weir_control_response *r = response;
	struct control_result *result = arg;
	const Weir__Response *unpacked;
	ProtobufCAllocator allocator;
	struct arena arena;

	if (r->error_code != KERR_NONE)
		return;
	arena_init(&arena, 1 << 20);
	allocator = arena_pb(&arena);
	unpacked = weir__response__unpack(&allocator, r->payload.n, (const uint8_t *)r->payload.at);
	ASSERT(unpacked);
	result->code = unpacked->status->code;
	snprintf(result->why, sizeof(result->why), "the controller refuses: %s",
		 unpacked->status->message ? unpacked->status->message : kerr_text(result->code));
	arena_fini(&arena);
}

static struct control_result send_control(struct site *s, const Weir__Request *request)
{
	struct control_result result = { KERR_REQUEST_TIMED_OUT, "no controller responds" };
	uint8_t packed[REQUEST_BYTES];
	struct weir_control_request q = { .payload = { (const char *)packed, 0 } };

	ASSERT(weir__request__get_packed_size(request) <= sizeof(packed));
	q.payload.n = weir__request__pack(request, packed);
	(void)site_call(s, -1, API_WEIR_CONTROL, 0, &q, take_control_response, &result);
	return result;
}

/* The site's mirror of the other site, new or as it was. */
static void write_mirror(struct site *s)
{
	const struct cluster *source = s->other->cluster;
	char addresses[SITE_BROKERS][24], *bootstrap[SITE_BROKERS], all[] = ".*";
	Weir__MirrorRecord m = WEIR__MIRROR_RECORD__INIT;
	Weir__AlterMirror alter = WEIR__ALTER_MIRROR__INIT;
	Weir__Request request = WEIR__REQUEST__INIT;

	for (int i = 0; i < SITE_BROKERS; i++) {
		snprintf(addresses[i], sizeof(addresses[i]), "%s:%d",
			 source->broker[i]->machine->name, KAFKA_PORT);
		bootstrap[i] = addresses[i];
	}
	m.name = mirror_name;
	m.bootstrap = bootstrap;
	m.n_bootstrap = SITE_BROKERS;
	m.topics = m.groups = all;
	m.has_follows_deletions = m.has_bytes_per_second = m.has_is_ended = m.has_is_paused = true;
	m.follows_deletions = s->sites->options.follows_deletions;
	m.bytes_per_second = s->sites->options.bytes_per_second;
	alter.mirror = &m;
	request.body_case = WEIR__REQUEST__BODY_ALTER_MIRROR;
	request.alter_mirror = &alter;
	for (int64_t since_us = now_us(s);;) {
		struct control_result result;

		alter.action = mirror_find(s->cluster->decided, str_of(mirror_name))
				       ? WEIR__ALTER_MIRROR__ACTION__UPDATE
				       : WEIR__ALTER_MIRROR__ACTION__CREATE;
		if ((result = send_control(s, &request)).code == KERR_NONE)
			return;
		sites_wait(s->sites, since_us, result.why);
	}
}

void operator_create_mirror(struct sites *all)
{
	int64_t since_us = all->world->now_us;

	write_mirror(all->copy);
	for (int kind = 0; kind < SITE_TOPICS; kind++)
		while (!all->copy->state[kind])
			sites_wait(all, since_us, "the mirror has not created its topics");
}

struct orders {
	Weir__AlterMirrorTopics all;
	Weir__MirrorTopicOrder topic[SITE_TOPICS], *topics[SITE_TOPICS];
	Weir__MirrorPartitionOrder partition[SITE_LOGS], *partitions[SITE_LOGS];
};

static void init_orders(struct orders *o, struct site *s, Weir__AlterMirrorTopics__Action action)
{
	weir__alter_mirror_topics__init(&o->all);
	o->all.mirror = mirror_name;
	o->all.action = action;
	o->all.topics = o->topics;
	o->all.n_topics = SITE_TOPICS;
	for (int kind = 0; kind < SITE_TOPICS; kind++) {
		Weir__MirrorTopicOrder *t = o->topics[kind] = &o->topic[kind];

		weir__mirror_topic_order__init(t);
		t->name = s->cluster->topic[kind].name;
		t->partitions = &o->partitions[kind * SITE_PARTITIONS];
		t->has_source_topic_id = action == ORDER(REJOIN);
		t->source_topic_id = (ProtobufCBinaryData){ sizeof(struct uuid),
							    s->other->cluster->topic[kind].id.b };
	}
}

static void add_order(struct orders *o, struct site_log *l, int64_t truncate_offset,
		      int64_t gap_end)
{
	Weir__MirrorPartitionOrder *p = &o->partition[l->index];
	Weir__MirrorTopicOrder *t = &o->topic[l->kind];

	story_tell(l->site->sites->world, "---- %s: truncate at %lld, skip to %lld ----", l->name,
		   (long long)truncate_offset, (long long)gap_end);
	weir__mirror_partition_order__init(p);
	p->partition = l->partition;
	p->has_truncate_offset = truncate_offset >= 0;
	p->truncate_offset = truncate_offset;
	p->has_gap_end = gap_end >= 0;
	p->gap_end = gap_end;
	t->partitions[t->n_partitions++] = p;
	l->accepts_gaps |= gap_end >= 0;
}

static struct control_result send_orders(struct site *s, struct orders *o)
{
	Weir__Request request = WEIR__REQUEST__INIT;

	request.body_case = WEIR__REQUEST__BODY_ALTER_MIRROR_TOPICS;
	request.alter_mirror_topics = &o->all;
	return send_control(s, &request);
}

/* A pause that timed out may be carried out after the request that was to end it. */
static void undo_late_pause(struct site *s)
{
	const Weir__MirrorRecord *m = mirror_find(s->cluster->decided, str_of(mirror_name));
	struct orders o;

	init_orders(&o, s, ORDER(RESUME));
	o.all.n_topics = 0;
	if (m && m->is_paused)
		(void)send_orders(s, &o);
}

static void insist_on_orders(struct site *s, struct orders *o)
{
	int64_t since_us = now_us(s);
	struct control_result result;

	story_tell(s->sites->world, "---- site %c: %s ----", s->letter,
		   protobuf_c_enum_descriptor_get_value(
			   &weir__alter_mirror_topics__action__descriptor, (int)o->all.action)
			   ->name);
	while ((result = send_orders(s, o)).code != KERR_NONE) {
		sites_wait(s->sites, since_us, result.why);
		undo_late_pause(s);
	}
}

void operator_order(struct site *s, Weir__AlterMirrorTopics__Action action)
{
	struct orders o;

	init_orders(&o, s, action);
	if (action != ORDER(SEAL))
		o.all.n_topics = 0;
	insist_on_orders(s, &o);
}

void operator_order_topic(struct site *s, Weir__AlterMirrorTopics__Action action, int kind)
{
	struct orders o;

	init_orders(&o, s, action);
	o.all.topics += kind;
	o.all.n_topics = 1;
	insist_on_orders(s, &o);
}

void operator_trim(struct site_log *l, int64_t offset)
{
	struct delete_records_request_partition part = { l->partition, offset };
	struct delete_records_request_topic topic = { str_of(l->topic->name), &part, 1 };
	struct delete_records_request q = { &topic, 1, 1000 };

	story_tell(l->site->sites->world, "---- %s is trimmed to %lld ----", l->name,
		   (long long)offset);
	if (site_log_leader(l))
		(void)site_call(l->site, site_log_decided(l)->leader - 1, API_DELETE_RECORDS, 2, &q,
				NULL, NULL);
}

void operator_delete_topic(struct site *s, int kind)
{
	struct str name = str_of(s->cluster->topic[kind].name);
	struct delete_topics_request q = { .topic_names = &name,
					   .n_topic_names = 1,
					   .timeout_ms = 1000 };

	s->is_replaced[kind] = true;
	for (int64_t since_us = now_us(s); site_is_writable(s, kind);) {
		(void)site_call(s, -1, API_DELETE_TOPICS, 5, &q, NULL, NULL);
		sites_wait(s->sites, since_us, "a topic is not deleted");
	}
}

/* ---- stopped partitions ---------------------------------------------------------------------- */

struct status_query {
	const struct site_log *log;
	copy_status *status;
	bool is_found;
};

static void take_status(void *arg, const void *response)
{
	const struct weir_mirror_status_response *r = response;
	struct status_query *q = arg;

	for (int32_t t = 0; t < r->n_topics; t++)
		for (int32_t i = 0; i < r->topics[t].n_partitions; i++)
			if (r->topics[t].partitions[i].partition == q->log->partition) {
				*q->status = r->topics[t].partitions[i];
				q->is_found = true;
				if (q->status->state >= MIRROR_PARTITION_DIVERGED)
					story_tell(q->log->site->sites->world, "%s: %.*s",
						   q->log->name, (int)q->status->reason.n,
						   q->status->reason.at);
			}
}

static int count_open_transactions(const struct partition *p)
{
	int n = 0;

	MAP_FOR (slot, &p->producers.by_id)
		n += ((const struct producer_entry *)slot->value)->txn_first_offset >= 0;
	return n;
}

/* A gap has at least one offset, so it is too narrow only for several transactions. */
static bool is_at_narrow_gap(const struct site_log *l, const copy_status *s)
{
	const struct partition *p = site_log_leader(l);

	return p && p->mirroring.gap_end > s->log_end && count_open_transactions(p) > 1 &&
	       s->truncate_offset == producers_first_open(&p->producers);
}

static bool is_at_deleted_transaction(const struct site_log *l, const copy_status *s)
{
	const struct partition *p = site_log_leader(l);

	return p && s->truncate_offset == producers_first_open(&p->producers) &&
	       s->truncate_offset < l->site->sites->ledger[l->index].trimmed_to &&
	       p->mirroring.has_truncation;
}

/* A new leader of the source may lack a trim that was not acknowledged.  It then has records
 * where the copy has closed an accepted gap with batches of its own. */
static bool is_at_refilled_gap(const struct site_log *l, const copy_status *s)
{
	const struct partition *p = site_log_leader(l);
	const struct partition *source = site_log_leader(site_log_other(l));

	return p && source && s->truncate_offset < p->mirroring.gap_end &&
	       source->replica.log_start < p->mirroring.gap_end;
}

static void check_stop(const struct site_log *l, const copy_status *s)
{
	const struct sites *all = l->site->sites;

	if (s->state == MIRROR_PARTITION_DIVERGED && l->kind != UNCLEAN &&
	    !is_at_narrow_gap(l, s) && !is_at_deleted_transaction(l, s) &&
	    !is_at_refilled_gap(l, s))
		site_log_fail(l, "it has stopped as diverged at %lld, but the source lost nothing",
			      (long long)s->truncate_offset);
	if (s->state == MIRROR_PARTITION_GAP && s->gap_end > all->ledger[l->index].trimmed_to)
		site_log_fail(l,
			      "it has stopped at a gap up to %lld, which the source does not have",
			      (long long)s->gap_end);
	if (s->state == MIRROR_PARTITION_STALE &&
	    (l->kind != COMPACTED || all->options.tombstone_ms == 0))
		site_log_fail(l, "it has stopped as stale, but the source has all its tombstones");
	if (s->state == MIRROR_PARTITION_INVALID)
		site_log_fail(l, "it has refused a batch of the source");
}

bool operator_get_status(struct site_log *l, copy_status *status)
{
	struct weir_mirror_status_request_topic topic = { str_of(l->topic->name) };
	struct weir_mirror_status_request request = { .topics = &topic, .n_topics = 1 };
	struct status_query q = { l, status, false };

	if (site_log_leader(l))
		(void)site_call(l->site, site_log_decided(l)->leader - 1, API_WEIR_MIRROR_STATUS, 0,
				&request, take_status, &q);
	if (q.is_found)
		check_stop(l, status);
	return q.is_found && status->leader_epoch == site_log_decided(l)->leader_epoch;
}

void operator_resume(struct site_log *l, const copy_status *s)
{
	struct orders o;

	init_orders(&o, l->site, ORDER(RESUME));
	o.all.topics = &o.topics[l->kind];
	o.all.n_topics = 1;
	add_order(&o, l, s->truncate_offset, s->state == MIRROR_PARTITION_GAP ? s->gap_end : -1);
	l->site->sites->n_repairs += send_orders(l->site, &o).code == KERR_NONE;
	world_run(l->site->sites->world, 20 * MS);
}

void operator_repair(struct sites *all)
{
	for (struct site_log *l = all->copy->log; l < all->copy->log + SITE_LOGS; l++) {
		copy_status s;

		if (site_is_writable(l->site, l->kind) || !operator_get_status(l, &s) ||
		    s.state < MIRROR_PARTITION_DIVERGED)
			continue;
		operator_resume(l, &s);
		world_run(all->world, SECOND / 2); /* each order makes the leader begin again */
	}
}

/* ---- checks at rest -------------------------------------------------------------------------- */

void operator_quiet_clients(struct site *s)
{
	struct cluster *c = s->cluster;
	int64_t since_us = now_us(s);
	char why[WHY_BYTES];

	story_tell(c->world, "---- the clients of site %c finish ----", s->letter);
	c->is_quiet = true;
	for (int i = 0; i < c->n_clients; i++)
		while (!c->client[i]->is_idle(c->client[i]->arg, why, sizeof(why)))
			sites_wait(s->sites, since_us, why);
}

static bool has_caught_up(struct site_log *l, int64_t since_us, char *why, size_t cap)
{
	const struct site_log *source = site_log_other(l);
	const struct partition *ours, *theirs;
	copy_status s = { .state = -1 };
	bool is_copying = operator_get_status(l, &s) && s.state == MIRROR_PARTITION_COPYING;

	ours = site_log_leader(l);
	theirs = site_log_leader(source);
	snprintf(why, cap, "%s is in state %d, at offset %lld of %lld", l->name, s.state,
		 ours ? (long long)ours->replica.log_end : -1,
		 theirs ? (long long)theirs->replica.log_end : -1);
	if (!is_copying || !ours || !theirs || ours->replica.log_end != theirs->replica.log_end ||
	    s.source_end != theirs->replica.log_end ||
	    partition_last_stable(theirs) < theirs->replica.log_end)
		return false;
	snprintf(why, cap, "%s has commit %d of offset %lld, the source %d of %lld", l->name,
		 l->fetched_commit, (long long)l->fetched_offset, source->fetched_commit,
		 (long long)source->fetched_offset);
	return l->fetched_us > since_us && source->fetched_us > since_us &&
	       (source->fetched_offset < 0 ||
		l->fetched_offset == i64_min(source->fetched_offset, ours->replica.log_end));
}

static bool have_all_caught_up(struct sites *all, int64_t since_us, char *why, size_t cap)
{
	for (int i = 0; i < SITE_LOGS; i++)
		if (!has_caught_up(&all->copy->log[i], since_us, why, cap))
			return false;
	for (int i = 0; i < SITE_LOGS; i++) {
		const struct partition *ours = site_log_leader(&all->copy->log[i]);
		const struct partition *theirs = site_log_leader(&all->source->log[i]);

		if (!ours || !theirs || ours->replica.log_end != theirs->replica.log_end)
			return false;
	}
	return cluster_is_whole(all->source->cluster, why, cap) &&
	       cluster_is_whole(all->copy->cluster, why, cap);
}

void operator_verify(struct sites *all)
{
	char why[WHY_BYTES];
	int64_t since_us;

	operator_quiet_clients(all->source);
	for (since_us = all->world->now_us; !have_all_caught_up(all, since_us, why, sizeof(why));) {
		sites_wait(all, since_us, why);
		undo_late_pause(all->copy);
		operator_repair(all);
	}
	for (int i = 0; i < SITE_LOGS; i++)
		ledger_compare_logs(&all->source->log[i], &all->copy->log[i]);
	for (int i = 0; i < SITE_LOGS; i++)
		site_reader_read_all(&all->copy->log[i]);
	all->source->cluster->is_quiet = false;
}

void operator_try_site(struct site *s)
{
	int64_t since_us = now_us(s);
	char why[WHY_BYTES];

	s->cluster->is_quiet = false;
	for (int i = 0; i < SITE_LOGS; i++)
		s->log[i].n_acked = 0;
	for (int i = 0; i < SITE_LOGS; i++)
		while (s->log[i].n_acked < 3)
			sites_wait(s->sites, since_us, "a partition takes no writes");
	operator_quiet_clients(s);
	while (!cluster_is_whole(s->cluster, why, sizeof(why)))
		sites_wait(s->sites, since_us, why);
	for (struct site_log *l = s->log; l < s->log + SITE_LOGS; l++) {
		const struct partition *p = site_log_leader(l);

		if (p && l->kind != UNCLEAN && p->replica.log_end < l->committed_end)
			site_log_fail(l, "it ends at %lld, but %lld were committed",
				      (long long)p->replica.log_end, (long long)l->committed_end);
		site_reader_read_all(l);
	}
	s->cluster->is_quiet = false;
}

/* ---- switches -------------------------------------------------------------------------------- */

static int count_topics(const struct site *s, Weir__MirrorTopicState state)
{
	int n = 0;

	for (int kind = 0; kind < SITE_TOPICS; kind++)
		n += s->state[kind] == state;
	return n;
}

/* A repair gives the promotion of its topic up. */
void operator_promote(struct sites *all)
{
	int64_t since_us = all->world->now_us;

	while (count_topics(all->copy, TOPIC_STATE(PROMOTED)) < SITE_TOPICS) {
		if (count_topics(all->copy, TOPIC_STATE(ACTIVE)) > 0)
			operator_order(all->copy, ORDER(PROMOTE));
		sites_wait(all, since_us, "the promotion does not end");
		operator_repair(all);
	}
}

/* A leader soon aborts a transaction that a failover left open, but after the copy's end. */
static void check_nothing_open(const struct site_log *l)
{
	const struct partition *p = site_log_leader(l);
	int64_t end = site_log_decided(l)->mirroring.copied_end;
	int64_t open = p && !p->doubts_producers ? producers_first_open(&p->producers) : -1;

	for (int32_t i = 0; p && i < p->aborted.n; i++)
		if (p->aborted.v[i].first_offset < end && p->aborted.v[i].last_offset >= end)
			open = p->aborted.v[i].first_offset;
	if (open >= 0 && open < end)
		site_log_fail(l, "the transaction at offset %lld is open after the failover",
			      (long long)open);
}

void operator_fail_over(struct sites *all)
{
	int64_t since_us = all->world->now_us;

	operator_order(all->copy, ORDER(FAIL_OVER));
	while (count_topics(all->copy, TOPIC_STATE(FAILED_OVER)) +
		       count_topics(all->copy, TOPIC_STATE(PROMOTED)) <
	       SITE_TOPICS)
		sites_wait(all, since_us, "the failover does not end");
	for (int i = 0; i < SITE_LOGS; i++)
		check_nothing_open(&all->copy->log[i]);
}

static void wait_until_settled(struct site *s)
{
	int64_t since_us = now_us(s);
	copy_status status;

	for (int i = 0; i < SITE_LOGS; i++)
		while (!operator_get_status(&s->log[i], &status) || !status.is_settled)
			sites_wait(s->sites, since_us, "a sealed partition does not settle");
}

/* As controller/cli/mirror/reverse_plan.c finds it. */
static int64_t find_common_end(const struct partition *copy, const struct partition *source)
{
	int64_t limit = i64_min(copy->mirroring.copied_end, source->replica.log_end);
	int32_t epoch = i32_min(copy->replica.leader_epoch, source->replica.leader_epoch);

	while (limit > 0) {
		struct epoch_entry ours = partition_find_epoch_end(copy, epoch), theirs;

		if (ours.epoch < 0 ||
		    (theirs = partition_find_epoch_end(source, ours.epoch)).epoch < 0)
			break;
		limit = i64_min(limit, i64_min(ours.start_offset, theirs.start_offset));
		if (theirs.epoch == ours.epoch)
			break;
		epoch = theirs.epoch;
	}
	return limit;
}

static void plan_rejoin(struct orders *o, struct site_log *l)
{
	const struct partition *source, *copy;
	int64_t since_us = now_us(l->site), end;

	while (!(source = site_log_leader(l)) || !(copy = site_log_leader(site_log_other(l))))
		sites_wait(l->site->sites, since_us, "a partition has no leader");
	end = source->replica.log_end;
	if (l->site->other->state[l->kind] != TOPIC_STATE(PROMOTED) ||
	    end != copy->mirroring.copied_end)
		end = find_common_end(copy, source);
	if (end < source->replica.log_end)
		add_order(o, l, end <= source->replica.log_start || l->kind == COMPACTED ? 0 : end,
			  -1);
	else if (site_log_decided(l)->isr.n < SITE_BROKERS)
		add_order(o, l, end, -1);
}

void operator_reverse(struct sites *all)
{
	struct site *source = all->source;
	struct orders o;

	operator_order(source, ORDER(SEAL));
	wait_until_settled(source);
	all->is_reversing = true;
	if (!site_is_writable(all->copy, PLAIN))
		operator_promote(all);
	all->is_reversing = false;
	write_mirror(source);
	init_orders(&o, source, ORDER(REJOIN));
	for (int i = 0; i < SITE_LOGS; i++)
		plan_rejoin(&o, &source->log[i]);
	insist_on_orders(source, &o);
	all->source = all->copy;
	all->copy = source;
	source->cluster->is_quiet = false;
}
