/* check.c - builds the model of a history from its events, and draws the conclusion. */
#include "controller/cli/chaos/check/check_priv.h"

#define LINES_MAX 1000000000
#define MAP_SEED 1 /* fixed, so that a history always gives the same examples */

static const struct {
	const char *name, *meaning;
	bool follows_from_loss;
} anomaly_types[N_ANOMALY_TYPES] = {
	[ANOMALY_LOST] = { "lost", "a record that was acknowledged or read is gone", true },
	[ANOMALY_UNSEEN] = { "unseen", "the final read did not get as far as a record", false },
	[ANOMALY_DUPLICATED] = { "duplicated", "a record is at more than one offset", true },
	[ANOMALY_REORDERED] = { "reordered", "a producer's records are out of order", true },
	[ANOMALY_INCONSISTENT_OFFSET] = { "inconsistent-offset",
					  "clients disagree about the record at an offset", true },
	[ANOMALY_SKIPPING_READ] = { "skipping-read", "a consumer passed over records", true },
	[ANOMALY_NONMONOTONIC_READ] = { "nonmonotonic-read", "a consumer went back", true },
	[ANOMALY_ABORTED_READ] = { "aborted-read", "a refused or aborted record was read", false },
	[ANOMALY_UNCOMMITTED_READ] = { "uncommitted-read", "a record was read before its commit",
				       false },
	[ANOMALY_TORN_TXN] = { "torn-transaction", "only a part of a transaction is there", true },
	[ANOMALY_CYCLE] = { "g1c-cycle", "transactions read each other's records", false },
	[ANOMALY_PROCESSED_TWICE] = { "processed-twice",
				      "two transactions of a group committed the same input",
				      true },
	[ANOMALY_CORRUPT] = { "corrupt", "a record differs from the one that was sent", false },
	[ANOMALY_NEVER_SENT] = { "never-sent", "a record was read that no producer sent", false },
	[ANOMALY_REGRESSED_OFFSET] = { "regressed-offset", "a group's committed offset went back",
				       true },
	[ANOMALY_WRONG_OFFSET] = { "wrong-offset", "a group has an offset that it did not commit",
				   false },
	[ANOMALY_RESURRECTED] = { "resurrected", "a deleted key has an old value again", true },
	[ANOMALY_UNFINISHED] = { "unfinished",
				 "a queue's record was neither accepted nor dead-lettered", true },
	[ANOMALY_HELD_TWICE] = { "held-twice", "two live consumers held a record at once", false },
	[ANOMALY_DELIVERED_AFTER_ACCEPT] = { "delivered-after-accept",
					     "a record was delivered after a confirmed accept",
					     true },
	[ANOMALY_OVER_DELIVERED] = { "over-delivered",
				     "a record's delivery count is above the limit", false },
	[ANOMALY_MISSING_DEAD_LETTER] = { "missing-dead-letter",
					  "a record that was given up has no dead letter", true },
	[ANOMALY_REPLICAS_DIFFER] = { "replicas-differ", "the logs of a partition are not equal",
				      false },
	[ANOMALY_MISSED_OUTAGE] = { "missed-outage", "clients failed for 10 s while health said ok",
				    false },
	[ANOMALY_LASTING_ALARM] = { "lasting-alarm", "an alarm outlasted the recovery by 30 s",
				    false },
	[ANOMALY_PROBLEM] = { "problem", "the run noticed a failure", false },
};

/* A consumer's position in a partition. */
struct cursor {
	bool is_known;
	int64_t first, last; /* offsets since its assignment */
};

struct checker *checker_new(void)
{
	struct checker *c = mem_alloc(sizeof *c);
	struct map *maps[] = { &c->topics,  &c->partitions, &c->clients,
			       &c->records, &c->txns,       &c->faults };

	arena_init(&c->mem, SIZE_MAX / 2);
	for (size_t i = 0; i < ARRAY_LEN(maps); i++)
		map_init(maps[i], MAP_SEED);
	strmap_init(&c->groups, MAP_SEED);
	strmap_init(&c->infos, MAP_SEED);
	strmap_init(&c->leaderships, MAP_SEED);
	strmap_init(&c->roles, MAP_SEED);
	return c;
}

static void free_partition(struct check_partition *p)
{
	MAP_FOR (slot, &p->ledgers) {
		struct check_ledger *l = slot->value;

		mem_free(l->commits.v);
		mem_free(l->fetches.v);
		map_fini(&l->processed);
	}
	map_fini(&p->ledgers);
	map_fini(&p->cursors);
	mem_free(p->records.v);
	mem_free(p->places.v);
	mem_free(p->jumps.v);
	mem_free(p->steps.v);
	mem_free(p->read_times.v);
	mem_free(p->witness_commits.v);
}

void checker_free(struct checker *c)
{
	struct map *maps[] = { &c->topics,  &c->partitions, &c->clients,
			       &c->records, &c->txns,       &c->faults };
	struct check_list *lists[] = { &c->topic_list, &c->partition_list, &c->txn_list,
				       &c->fault_list, &c->info_list,      &c->heartbeats,
				       &c->calms };

	CHECK_LIST_FOR (e, &c->partition_list)
		free_partition(e->item);
	for (size_t i = 0; i < ARRAY_LEN(maps); i++)
		map_fini(maps[i]);
	for (size_t i = 0; i < ARRAY_LEN(lists); i++)
		mem_free(lists[i]->v);
	for (int i = 0; i < N_SUBJECTS; i++)
		mem_free(c->claims[i].v);
	strmap_fini(&c->roles);
	strmap_fini(&c->groups);
	strmap_fini(&c->infos);
	strmap_fini(&c->leaderships);
	arena_fini(&c->mem);
	mem_free(c);
}

/* ---- the objects that events name; each is created when it is first named -------------------- */

/* A copy that ends with a NUL, and is never null. */
static struct str copy_text(struct checker *c, struct str s)
{
	return arena_printf(&c->mem, "%.*s", (int)s.n, s.n ? s.at : "");
}

/* Adds a zeroed object to a map, and to a list unless that is NULL. */
static void *add_object(struct checker *c, struct map *map, int64_t key, size_t size,
			struct check_list *list)
{
	void *object = arena_must(&c->mem, size);

	map_put(map, (uint64_t)key, object);
	if (list)
		check_list_add(list, key, object);
	return object;
}

static void *get_object(struct checker *c, struct map *map, int64_t key, size_t size,
			struct check_list *list)
{
	void *object = map_find(map, (uint64_t)key);

	return object ? object : add_object(c, map, key, size, list);
}

static struct check_topic *get_topic(struct checker *c, int32_t id)
{
	struct check_topic *t = get_object(c, &c->topics, id, sizeof *t, &c->topic_list);

	t->id = id;
	return t;
}

static int64_t get_partition_key(int32_t topic, int32_t partition)
{
	return (int64_t)topic << 32 | partition;
}

static struct check_partition *get_partition(struct checker *c, const struct history_event *e)
{
	int64_t key = get_partition_key(e->topic, e->partition);
	struct check_partition *p =
		get_object(c, &c->partitions, key, sizeof *p, &c->partition_list);

	if (!p->topic) {
		p->topic = get_topic(c, e->topic);
		p->number = e->partition;
		p->final_offset = p->witnessed_offset = -1;
		map_init(&p->cursors, MAP_SEED);
		map_init(&p->ledgers, MAP_SEED);
	}
	return p;
}

static struct check_client *get_client(struct checker *c, int32_t id)
{
	struct check_client *client = get_object(c, &c->clients, id, sizeof *client, NULL);

	client->id = id;
	return client;
}

static const struct check_role *get_role(struct checker *c, struct str name)
{
	struct check_role *role = strmap_find(&c->roles, name = copy_text(c, name));

	if (!role) {
		role = arena_must(&c->mem, sizeof *role);
		*role = (struct check_role){ name.at, (int64_t)c->roles.n };
		strmap_put(&c->roles, name, role);
	}
	return role;
}

static struct check_txn *get_txn(struct checker *c, int64_t id)
{
	struct check_txn *t = id ? get_object(c, &c->txns, id, sizeof *t, &c->txn_list) : NULL;

	if (t && !t->id)
		*t = (struct check_txn){ .id = id, .outcome = HISTORY_UNKNOWN };
	return t;
}

static struct check_ledger *get_ledger(struct checker *c, const struct history_event *e)
{
	struct check_group *g = strmap_find(&c->groups, e->name);

	if (!g) {
		g = arena_must(&c->mem, sizeof *g);
		*g = (struct check_group){ arena_str(&c->mem, e->name), c->groups.n };
		strmap_put(&c->groups, g->name, g);
	}
	struct check_ledger *l =
		get_object(c, &get_partition(c, e)->ledgers, (int64_t)g->id, sizeof *l, NULL);

	if (!l->group) {
		l->group = g;
		map_init(&l->processed, MAP_SEED);
	}
	return l;
}

static struct cursor *get_cursor(struct checker *c, struct check_partition *p, int32_t client)
{
	return get_object(c, &p->cursors, client, sizeof(struct cursor), NULL);
}

/* ---- events.  A function that returns a text refuses the event with it ----------------------- */

static void add_info(struct checker *c, const struct history_event *e)
{
	struct str name = copy_text(c, e->name);
	struct run_info *info = strmap_find(&c->infos, name);

	if (!info) {
		info = arena_must(&c->mem, sizeof *info);
		strmap_put(&c->infos, name, info);
		check_list_add(&c->info_list, 0, info);
	}
	*info = (struct run_info){ name, copy_text(c, e->text) };
	c->allows_loss |= str_eq(name, STR("allow")) && str_eq(e->text, STR("loss"));
	if (str_eq(name, STR("start-up")))
		c->ready_us = e->at_us;
}

static const char *add_topic(struct checker *c, const struct history_event *e)
{
	struct check_topic *t = get_topic(c, e->topic);

	if (!str_null(t->name))
		return "the topic's number is in use; a file holds the history of one run";
	t->name = copy_text(c, e->name);
	t->n_partitions = e->partition;
	t->is_compacted = e->flags & HISTORY_COMPACTED;
	c->has_compaction |= t->is_compacted;
	c->result.has_tiering |= (e->flags & HISTORY_TIERED) != 0;
	return NULL;
}

static void add_deletion(struct checker *c, const struct history_event *e)
{
	struct check_topic *t = get_topic(c, e->topic);

	t->deleted_us = t->is_deleted ? i64_min(t->deleted_us, e->at_us) : e->at_us;
	t->is_deleted = true;
}

static const char *add_client(struct checker *c, const struct history_event *e)
{
	struct check_client *client = get_client(c, e->client);

	if (client->is_declared)
		return "the client's number is in use; a file holds the history of one run";
	client->is_declared = true;
	client->flags = e->flags;
	client->role = get_role(c, e->name);
	return NULL;
}

static const char *add_send(struct checker *c, const struct history_event *e, int32_t line)
{
	struct check_record *r = get_object(c, &c->records, e->value, sizeof *r, NULL);
	struct check_partition *p = get_partition(c, e);

	if (r->producer)
		return "the value was sent before; each value has one send";
	if (r->partition && (r->partition != p || r->key != e->key))
		r->flags = RECORD_MISPLACED;
	if (e->flags & HISTORY_TOMBSTONE)
		r->flags |= RECORD_TOMBSTONE;
	r->value = e->value;
	r->key = e->key;
	r->partition = p;
	r->offset = e->outcome == HISTORY_OK ? i64_max(e->offset, -1) : -1;
	r->began_us = i64_min(e->began_us ? e->began_us : e->at_us, e->at_us);
	r->ended_us = e->at_us;
	r->producer = get_client(c, e->client);
	r->txn = get_txn(c, e->txn);
	r->outcome = e->outcome;
	r->send_line = line;
	check_list_add(&p->records, e->at_us, r);
	return NULL;
}

static const char *add_txn(struct checker *c, const struct history_event *e, int32_t line)
{
	struct check_txn *t = get_txn(c, e->txn);

	if (!t || t->line)
		return "a transaction has one result, and a number above 0";
	t->outcome = e->outcome;
	t->began_us = e->began_us;
	t->ended_us = e->at_us;
	t->line = line;
	c->result.n_committed += e->outcome == HISTORY_OK;
	c->result.n_aborted += e->outcome == HISTORY_FAILED;
	return NULL;
}

static void add_assignment(struct checker *c, const struct history_event *e)
{
	const struct check_client *client = get_client(c, e->client);
	struct check_partition *p = get_partition(c, e);
	struct cursor *cursor = get_cursor(c, p, e->client);

	if (client->flags & HISTORY_WITNESS)
		p->reader = client->role;
	*cursor = e->offset < 0 ? (struct cursor){ 0 }
				: (struct cursor){ true, e->offset, e->offset - 1 };
}

static void move_cursor(struct checker *c, struct check_partition *p,
			const struct check_client *client, int64_t offset, int32_t line)
{
	struct cursor *cursor = get_cursor(c, p, client->id);

	if (!cursor->is_known) {
		*cursor = (struct cursor){ true, offset, offset };
	} else if (offset <= cursor->last) {
		bool is_repeat = client->flags & HISTORY_MAY_REPEAT && offset >= cursor->first;

		check_report(c, ANOMALY_NONMONOTONIC_READ, is_repeat, p,
			     "client %d was past offset %" PRId64 " and read offset %" PRId64
			     " (line %d)",
			     client->id, cursor->last, offset, line);
		if (is_repeat)
			return;
	} else if (offset - 1 > cursor->last) {
		struct check_jump *jump = arena_must(&c->mem, sizeof *jump);

		*jump = (struct check_jump){ offset, client->id, line };
		check_list_add(&p->jumps, cursor->last + 1, jump);
	}
	cursor->last = offset;
}

static void mark_read(struct check_record *r, const struct history_event *e, uint32_t client_flags,
		      int32_t line)
{
	if (!(r->flags & RECORD_READ) || r->read_offset != e->offset)
		check_list_add(&r->partition->places, e->offset, r);
	if (!(r->flags & RECORD_READ))
		r->read_offset = e->offset;
	else if (r->read_offset != e->offset)
		r->flags |= RECORD_READ_ELSEWHERE;
	bool is_first_visible = client_flags & HISTORY_READ_COMMITTED &&
				(!(r->flags & RECORD_READ_COMMITTED) || e->at_us < r->visible_us);

	if (!r->read_line || (is_first_visible && !(r->flags & RECORD_MISPLACED)))
		r->read_line = line;
	if (is_first_visible)
		r->visible_us = e->at_us;
	r->flags |= RECORD_READ | (is_first_visible ? RECORD_READ_COMMITTED : 0) |
		    (client_flags & HISTORY_FINAL ? RECORD_READ_FINAL : 0);
}

/* Returns NULL if the content is not that of a record of the partition. */
static struct check_record *add_content(struct checker *c, struct check_partition *p,
					const struct history_event *e, uint32_t client_flags,
					int32_t line)
{
	if (e->flags & HISTORY_CORRUPT) {
		check_report(c, ANOMALY_CORRUPT, false, p,
			     "client %d read damaged content at offset %" PRId64 " (line %d)",
			     e->client, e->offset, line);
		return NULL;
	}
	struct check_record *r = get_object(c, &c->records, e->value, sizeof *r, NULL);

	if (!r->partition)
		*r = (struct check_record){ .value = e->value, .key = e->key, .partition = p };
	if (r->partition != p || r->key != e->key) {
		r->flags |= RECORD_MISPLACED;
		r->read_line = line;
		return NULL;
	}
	mark_read(r, e, client_flags, line);
	return r;
}

static const char *add_read(struct checker *c, const struct history_event *e, int32_t line)
{
	const struct check_client *client = get_client(c, e->client);
	struct check_partition *p = get_partition(c, e);

	if (!client->is_declared)
		return "the consumer has no client event before this line";
	c->result.n_read++;
	move_cursor(c, p, client, e->offset, line);
	if (client->flags & HISTORY_FINAL)
		p->final_offset = i64_max(p->final_offset, e->offset);
	struct check_record *r = add_content(c, p, e, client->flags, line);

	if (r && client->flags & HISTORY_WITNESS) {
		r->witnessed_us = r->witnessed_us ? i64_min(r->witnessed_us, e->at_us) : e->at_us;
		p->witnessed_offset = i64_max(p->witnessed_offset, e->offset);
		check_list_add(&p->read_times, e->at_us, NULL);
	}
	if (r && e->txn && client->flags & HISTORY_READ_COMMITTED) {
		struct check_txn *t = get_txn(c, e->txn);
		struct check_input *input = arena_must(&c->mem, sizeof *input);

		*input = (struct check_input){ t->inputs, t, r, p, e->offset, line };
		t->inputs = input;
		c->has_txn_input = true;
	}
	return NULL;
}

static void add_group_offset(struct checker *c, const struct history_event *e, int32_t line)
{
	struct check_ledger *l = get_ledger(c, e);
	struct check_offset *o = arena_must(&c->mem, sizeof *o);
	struct check_txn *t = get_txn(c, e->txn);

	*o = (struct check_offset){
		e->offset, e->began_us, e->at_us, e->outcome, line, t, get_client(c, e->client)
	};
	check_list_add(e->kind == HISTORY_COMMIT ? &l->commits : &l->fetches, e->began_us, o);
	if (e->kind == HISTORY_COMMIT && o->client->flags & HISTORY_WITNESS)
		check_list_add(&get_partition(c, e)->witness_commits, e->at_us, o);
	c->has_offset_fetch |= e->kind == HISTORY_OFFSET_FETCH;
	if (t && e->outcome == HISTORY_OK)
		t->group = l->group;
}

static void add_read_end(struct checker *c, const struct history_event *e)
{
	struct check_partition *p = get_partition(c, e);

	p->has_read_end = true;
	p->is_read_to_end |= e->outcome == HISTORY_OK;
}

static const char *add_queue(struct checker *c, const struct history_event *e)
{
	struct check_topic *t = get_topic(c, e->topic);

	if (t->delivery_limit || !e->count)
		return "a topic has one queue event, with a count above 0";
	t->delivery_limit = e->count;
	c->result.has_queue = true;
	return NULL;
}

/* The content of deliveries and dead letters is checked as that of any read. */
static void add_queue_step(struct checker *c, const struct history_event *e, int32_t line)
{
	struct check_partition *p = get_partition(c, e);

	if (e->kind == HISTORY_DELIVER ||
	    (e->kind == HISTORY_DEAD_LETTER && (e->value >= 0 || e->flags & HISTORY_CORRUPT)))
		add_content(c, p, e, 0, line);
	check_queue_add_step(c, p, get_client(c, e->client), e, line);
}

static void add_queue_end(struct checker *c, const struct history_event *e, int32_t line)
{
	struct check_partition *p = get_partition(c, e);

	p->final_start = e->offset;
	p->final_lag = e->count;
	p->queue_end_line = line;
}

static const char *add_fault(struct checker *c, const struct history_event *e)
{
	struct check_fault *f = map_find(&c->faults, (uint64_t)e->fault);

	if (!f) {
		f = add_object(c, &c->faults, e->fault, sizeof *f, NULL);
		f->shown.end_us = -1;
	}
	if (e->kind == HISTORY_FAULT_END) {
		f->shown.end_us = e->at_us;
		f->shown.is_unnoticed = e->flags & HISTORY_UNNOTICED;
		return NULL;
	}
	if (f->is_declared)
		return "the fault's number is in use";
	f->is_declared = true;
	f->is_skipped = e->outcome == HISTORY_FAILED;
	f->shown.type = copy_text(c, e->name);
	f->shown.target = copy_text(c, e->text);
	f->shown.at_us = e->at_us;
	check_list_add(&c->fault_list, e->at_us, f);
	return NULL;
}

static void add_comparison(struct checker *c, const struct history_event *e, int32_t line)
{
	c->result.n_compared += e->outcome != HISTORY_UNKNOWN;
	if (e->outcome == HISTORY_UNKNOWN && !c->result.n_not_compared++)
		c->result.why_not_compared = copy_text(c, e->text);
	if (e->outcome == HISTORY_FAILED)
		check_report(c, ANOMALY_REPLICAS_DIFFER, false,
			     e->text.n ? NULL : get_partition(c, e), "%s (line %d)",
			     e->text.n ? copy_text(c, e->text).at : "they differ", line);
}

bool checker_add_event(struct history_reader *reader, const struct history_event *e)
{
	struct checker *c = reader->user;
	int32_t line = (int32_t)reader->line;
	const char *refusal = NULL;

	if (reader->line > LINES_MAX) {
		text_printf(reader->error, "a history has at most %d lines", LINES_MAX);
		return false;
	}
	switch (e->kind) {
	case HISTORY_INFO: add_info(c, e); break;
	case HISTORY_TOPIC: refusal = add_topic(c, e); break;
	case HISTORY_DELETE: add_deletion(c, e); break;
	case HISTORY_CLIENT: refusal = add_client(c, e); break;
	case HISTORY_SEND: refusal = add_send(c, e, line); break;
	case HISTORY_TXN: refusal = add_txn(c, e, line); break;
	case HISTORY_ASSIGN: add_assignment(c, e); break;
	case HISTORY_READ: refusal = add_read(c, e, line); break;
	case HISTORY_COMMIT:
	case HISTORY_OFFSET_FETCH: add_group_offset(c, e, line); break;
	case HISTORY_READ_END: add_read_end(c, e); break;
	case HISTORY_QUEUE: refusal = add_queue(c, e); break;
	case HISTORY_LEADER: check_queue_add_leader(c, e); break;
	case HISTORY_DELIVER:
	case HISTORY_ACCEPT:
	case HISTORY_RELEASE:
	case HISTORY_REJECT:
	case HISTORY_DEAD_LETTER: add_queue_step(c, e, line); break;
	case HISTORY_QUEUE_END: add_queue_end(c, e, line); break;
	case HISTORY_FAULT:
	case HISTORY_FAULT_END: refusal = add_fault(c, e); break;
	case HISTORY_REPLICAS: add_comparison(c, e, line); break;
	case HISTORY_PROBLEM:
		check_report(c, ANOMALY_PROBLEM, false, NULL, "%s (line %d)",
			     copy_text(c, e->text).at, line);
		break;
	case HISTORY_HEALTH:
	case HISTORY_ALIVE:
	case HISTORY_CALM: check_health_add_sample(c, e, line); break;
	case HISTORY_LOCAL_START: get_partition(c, e)->local_start = e->offset; break;
	case HISTORY_END: c->has_end = true; break;
	}
	if (refusal)
		text_str(reader->error, str_of(refusal));
	return !refusal;
}

/* ---- the conclusion ------------------------------------------------------------------------- */

static const char *describe_unread(struct checker *c, const struct check_topic *t, int32_t number)
{
	return arena_printf(&c->mem, "%s-%d was not read to its end", t->name.at, number).at;
}

static const char *find_unread_partition(struct checker *c)
{
	CHECK_LIST_FOR (e, &c->topic_list) {
		const struct check_topic *t = e->item;

		if (str_null(t->name))
			return arena_printf(&c->mem, "topic %d has no topic event", t->id).at;
		for (int32_t i = 0; i < t->n_partitions && !t->is_deleted; i++)
			if (!map_find(&c->partitions, (uint64_t)get_partition_key(t->id, i)))
				return describe_unread(c, t, i);
	}
	CHECK_LIST_FOR (e, &c->partition_list) {
		const struct check_partition *p = e->item;

		if (!p->topic->is_deleted && !p->is_read_to_end)
			return describe_unread(c, p->topic, p->number);
		if (!p->topic->is_deleted && p->topic->delivery_limit && !p->queue_end_line)
			return arena_printf(&c->mem,
					    "the share group did not report its end in %s-%d",
					    p->topic->name.at, p->number)
				.at;
	}
	return NULL;
}

static void count_reads_from_store(struct checker *c)
{
	MAP_FOR (slot, &c->records) {
		const struct check_record *r = slot->value;

		c->result.n_read_from_store +=
			r->flags & RECORD_READ_FINAL && r->read_offset < r->partition->local_start;
	}
}

static const char *find_incompleteness(struct checker *c, bool is_cut)
{
	const struct run_info *given = strmap_find(&c->infos, STR("incomplete"));

	if (is_cut)
		return "the last line is cut off";
	if (!c->has_end)
		return "the history has no end event, so the run was interrupted or still goes on";
	if (given)
		return given->text.at;
	if (!c->result.n_acknowledged)
		return "no record was acknowledged";
	if (!c->n_lasting)
		return "all acknowledged records were in topics that were deleted";
	if (c->result.has_tiering && !c->result.n_read_from_store)
		return "no record was read from the store";
	return find_unread_partition(c);
}

/* Whether the history has the kind of events in which the anomaly would show. */
static bool can_show_anomaly(const struct checker *c, enum anomaly_type type)
{
	const struct health_counts *health = &c->result.health;

	if (type == ANOMALY_MISSED_OUTAGE)
		return health->is_compared[SUBJECT_WRITES] || health->is_compared[SUBJECT_READS] ||
		       health->is_compared[SUBJECT_COMMITS];
	if (type == ANOMALY_LASTING_ALARM)
		return health->n_alarms_judged > 0;
	if (type == ANOMALY_UNCOMMITTED_READ || type == ANOMALY_TORN_TXN)
		return c->txn_list.n > 0;
	if (type == ANOMALY_CYCLE || type == ANOMALY_PROCESSED_TWICE)
		return c->has_txn_input;
	if (type == ANOMALY_REGRESSED_OFFSET || type == ANOMALY_WRONG_OFFSET)
		return c->has_offset_fetch && c->has_end;
	if (type == ANOMALY_RESURRECTED)
		return c->has_compaction;
	if (type == ANOMALY_REPLICAS_DIFFER)
		return c->result.n_compared > 0;
	if (type >= N_LOG_ANOMALY_TYPES)
		return c->result.has_queue;
	return type == ANOMALY_PROBLEM || c->result.n_read > 0;
}

static void draw_conclusion(struct checker *c)
{
	struct check_result *r = &c->result;
	bool has_failure = false, has_allowed_loss = false;

	for (int i = 0; i < 2 * N_ANOMALY_TYPES; i++) {
		enum anomaly_type type = (enum anomaly_type)(i % N_ANOMALY_TYPES);
		bool is_clients = i >= N_ANOMALY_TYPES;
		struct anomaly a = c->found[type][is_clients];

		if (!a.count)
			continue;
		a.type = type;
		a.name = anomaly_types[type].name;
		a.meaning = anomaly_types[type].meaning;
		a.is_allowed =
			is_clients || (c->allows_loss && anomaly_types[type].follows_from_loss);
		has_failure |= !a.is_allowed;
		has_allowed_loss |= a.is_allowed && !is_clients;
		r->counts[type] += a.count;
		r->anomalies[r->n_anomalies++] = a;
	}
	r->status = has_failure        ? CHECK_FAILED
		    : r->incomplete    ? CHECK_INCONCLUSIVE
		    : has_allowed_loss ? CHECK_ALLOWED
				       : CHECK_PASSED;
}

const struct check_result *checker_finish(struct checker *c, bool is_cut)
{
	struct check_result *r = &c->result;

	c->has_end &= !is_cut;
	check_list_sort(&c->partition_list);
	check_logs(c);
	check_transactions(c);
	check_health(c); /* before the ends of unknown commits are moved */
	check_group_offsets(c);
	check_queues(c, !find_unread_partition(c));
	check_measure_times(c);
	if (r->has_tiering)
		count_reads_from_store(c);
	r->infos = arena_must(&c->mem, c->info_list.n * sizeof *r->infos);
	CHECK_LIST_FOR (e, &c->info_list)
		r->infos[r->n_infos++] = *(struct run_info *)e->item;
	r->incomplete = find_incompleteness(c, is_cut);
	draw_conclusion(c);
	for (enum anomaly_type type = 0; type < N_ANOMALY_TYPES; type++)
		if (r->counts[type] || can_show_anomaly(c, type))
			r->checked[r->n_checked++] = anomaly_types[type].name;
	return r;
}
