/* consumer_record.c - writes a consumer group's records after a change, and replays them.
 *
 * A tombstone comes before the record that may follow it with the same key, and whatever names a
 * member behind the member. */
#include "broker/core/group/consumer_record.h"

#include "broker/core/group/consumer_priv.h"
#include "kafka/consumer_current_record.h"
#include "kafka/consumer_epoch_record.h"
#include "kafka/consumer_member_record.h"
#include "kafka/consumer_pattern_record.h"
#include "kafka/consumer_target_epoch_record.h"
#include "kafka/consumer_target_record.h"

#define WORK_MAX ((size_t)256 << 20) /* one record, taken apart or put together */
#define NUMBERS_MAX 1000000          /* partitions of a topic */

/* All keys begin with the group; those of members and patterns have one more text. */
struct out {
	const struct consumer_writer *to;
	struct consumer_group *g;
	struct arena arena;
};

static void put_graves(struct out *, const struct list *);
static void put_member(struct out *, struct consumer_member *);
static void put_target(struct out *, struct consumer_member *);
static void put_current(struct out *, struct consumer_member *);
static void put_patterns(struct out *);
static void put_epoch(struct out *);
static void put_target_epoch(struct out *);

/* ---- writing --------------------------------------------------------------------------------- */

static void put(struct out *o, int16_t type, struct str second, const struct schema *schema,
		const void *value)
{
	const struct consumer_member_record_key key = { o->g->id, second };
	bool is_of_group = str_null(second);

	o->to->put(o->to->arg, type,
		   is_of_group ? &consumer_epoch_record_key_schema
			       : &consumer_member_record_key_schema,
		   &key, schema, value);
}

bool consumer_save(struct consumer_group *g, const struct consumer_writer *to)
{
	struct out o = { .to = to, .g = g };
	bool is_news = g->changes || !list_empty(&g->changed) || !list_empty(&g->graves);

	LIST_FOR (p, &g->patterns, struct consumer_pattern, node)
		is_news |= p->is_changed;
	if (!is_news)
		return false;
	arena_init(&o.arena, WORK_MAX);
	put_graves(&o, &g->graves);
	LIST_FOR (x, &g->graves, struct consumer_grave, node) {
		list_remove(&x->node);
		list_push_back(&g->buried, &x->node);
	}
	LIST_FOR (m, &g->changed, struct consumer_member, changed)
		put_member(&o, m);
	put_patterns(&o);
	if (g->changes & CHANGED_EPOCH)
		put_epoch(&o);
	LIST_FOR (m, &g->changed, struct consumer_member, changed)
		put_target(&o, m);
	if (g->changes & CHANGED_TARGET_EPOCH)
		put_target_epoch(&o);
	LIST_FOR (m, &g->changed, struct consumer_member, changed) {
		put_current(&o, m);
		m->changes = 0;
		list_remove(&m->changed);
	}
	g->changes = 0;
	arena_fini(&o.arena);
	return true;
}

void consumer_saved(struct consumer_group *g)
{
	LIST_FOR (x, &g->buried, struct consumer_grave, node)
		mem_free(x);
	list_init(&g->buried);
}

void consumer_not_saved(struct consumer_group *g)
{
	LIST_FOR (x, &g->buried, struct consumer_grave, node) {
		list_remove(&x->node);
		list_push_back(&g->graves, &x->node);
	}
	consumer_change_all(g);
}

void consumer_change_all(struct consumer_group *g)
{
	g->changes = CHANGED_EPOCH | CHANGED_TARGET_EPOCH;
	LIST_FOR (m, &g->members, struct consumer_member, node)
		consumer_changed(g, m, CHANGED_ALL);
	LIST_FOR (p, &g->patterns, struct consumer_pattern, node)
		p->is_changed = true;
}

void consumer_bury(struct consumer_group *g, const struct consumer_writer *to)
{
	struct out o = { .to = to, .g = g };

	LIST_FOR (m, &g->members, struct consumer_member, node)
		consumer_remove(g, m);
	put_graves(&o, &g->buried);
	put_graves(&o, &g->graves);
	put(&o, RECORD_CONSUMER_TARGET_EPOCH, (struct str){ 0 }, NULL, NULL);
	put(&o, RECORD_CONSUMER_EPOCH, (struct str){ 0 }, NULL, NULL);
}

static void put_graves(struct out *o, const struct list *graves)
{
	LIST_FOR (x, graves, struct consumer_grave, node) {
		if (x->is_pattern) {
			put(o, RECORD_CONSUMER_PATTERN, x->id, NULL, NULL);
			continue;
		}
		put(o, RECORD_CONSUMER_CURRENT, x->id, NULL, NULL);
		put(o, RECORD_CONSUMER_TARGET, x->id, NULL, NULL);
		put(o, RECORD_CONSUMER_MEMBER, x->id, NULL, NULL);
	}
}

static void put_member(struct out *o, struct consumer_member *m)
{
	struct consumer_member_record_value v = {
		.instance_id = m->instance,
		.rack_id = m->rack,
		.client_id = m->client_id,
		.client_host = m->client_host,
		.subscribed_topic_names = m->names,
		.n_subscribed_topic_names = m->n_names,
		.subscribed_topic_regex = m->pattern,
		.rebalance_timeout_ms = m->rebalance_ms,
		.server_assignor = m->assignor,
	};

	if (!(m->changes & CHANGED_MEMBER))
		return;
	if (m->classic) {
		int32_t n = m->classic->n_protocols;
		v.classic = schema_new(&consumer_member_record_value_classic_schema, &o->arena, 1);
		v.classic->session_timeout_ms = m->classic->session_ms;
		v.classic->supported_protocols = schema_new(
			&consumer_member_record_value_supported_protocol_schema, &o->arena, n);
		v.classic->n_supported_protocols = n;
		for (int32_t i = 0; i < n; i++)
			v.classic->supported_protocols[i] =
				(struct consumer_member_record_value_supported_protocol){
					m->classic->protocols[i].name,
					m->classic->protocols[i].metadata
				};
	}
	put(o, RECORD_CONSUMER_MEMBER, m->id, &consumer_member_record_value_schema, &v);
}

/* Both kinds of sets as arrays by topic: of the larger struct, whose first fields are the others'.
 */
static struct consumer_current_record_value_topic *
by_topic(struct out *o, const struct partition_set *s, bool with_epochs, int32_t *n)
{
	struct consumer_current_record_value_topic *v, *t = NULL;
	int32_t *numbers = arena_must(&o->arena, sizeof(*numbers) * (size_t)(s->n + 1));
	int32_t *epochs = arena_must(&o->arena, sizeof(*epochs) * (size_t)(s->n + 1));
	int32_t n_topics = 0;

	for (int32_t i = 0; i < s->n; i++)
		n_topics += i == 0 || s->v[i].topic != s->v[i - 1].topic;
	v = schema_new(&consumer_current_record_value_topic_schema, &o->arena, n_topics);
	*n = n_topics;
	for (int32_t i = 0, k = 0; i < s->n; i++) {
		if (i == 0 || s->v[i].topic != s->v[i - 1].topic) {
			t = &v[k++];
			t->topic_id = o->g->topics[s->v[i].topic]->id;
			t->partitions = numbers + i;
			t->assignment_epochs = with_epochs ? epochs + i : NULL;
			t->n_assignment_epochs = with_epochs ? 0 : -1;
		}
		numbers[i] = s->v[i].number;
		epochs[i] = s->v[i].epoch;
		t->n_partitions++;
		t->n_assignment_epochs += with_epochs;
	}
	return v;
}

static void put_target(struct out *o, struct consumer_member *m)
{
	struct consumer_target_record_value v = { NULL, 0 };
	const struct consumer_current_record_value_topic *from;
	int32_t n;

	if (!(m->changes & CHANGED_TARGET))
		return;
	from = by_topic(o, &m->target, false, &n);
	v.topic_partitions =
		schema_new(&consumer_target_record_value_topic_partition_schema, &o->arena, n);
	for (; v.n_topic_partitions < n; v.n_topic_partitions++)
		v.topic_partitions[v.n_topic_partitions] =
			(struct consumer_target_record_value_topic_partition){
				from[v.n_topic_partitions].topic_id,
				from[v.n_topic_partitions].partitions,
				from[v.n_topic_partitions].n_partitions
			};
	put(o, RECORD_CONSUMER_TARGET, m->id, &consumer_target_record_value_schema, &v);
}

static void put_current(struct out *o, struct consumer_member *m)
{
	struct consumer_current_record_value v = { .member_epoch = m->epoch,
						   .previous_member_epoch = m->previous_epoch,
						   .state = (int8_t)m->state };

	if (!(m->changes & CHANGED_CURRENT))
		return;
	v.assigned_partitions = by_topic(o, &m->assigned, true, &v.n_assigned_partitions);
	v.partitions_pending_revocation =
		by_topic(o, &m->revoking, true, &v.n_partitions_pending_revocation);
	put(o, RECORD_CONSUMER_CURRENT, m->id, &consumer_current_record_value_schema, &v);
}

static void put_patterns(struct out *o)
{
	LIST_FOR (p, &o->g->patterns, struct consumer_pattern, node) {
		struct consumer_pattern_record_value v = { p->names, p->n_names, p->version,
							   p->wall_ms };
		if (p->is_changed)
			put(o, RECORD_CONSUMER_PATTERN, p->text,
			    &consumer_pattern_record_value_schema, &v);
		p->is_changed = false;
	}
}

static void put_epoch(struct out *o)
{
	struct consumer_epoch_record_value v = { o->g->epoch, (int64_t)o->g->hash };

	put(o, RECORD_CONSUMER_EPOCH, (struct str){ 0 }, &consumer_epoch_record_value_schema, &v);
}

static void put_target_epoch(struct out *o)
{
	struct consumer_target_epoch_record_value v = { o->g->target_epoch, o->g->target_wall_ms };

	put(o, RECORD_CONSUMER_TARGET_EPOCH, (struct str){ 0 },
	    &consumer_target_epoch_record_value_schema, &v);
}

/* ---- reading --------------------------------------------------------------------------------- */

static void load_parts(struct consumer_group *, const struct consumer_current_record_value_topic *,
		       int32_t n, struct partition_set *);

static void load_epoch(struct consumer_group *g, const struct consumer_epoch_record_value *v)
{
	g->epoch = v->epoch;
	g->hash = (uint64_t)v->metadata_hash;
}

static void load_target_epoch(struct consumer_group *g,
			      const struct consumer_target_epoch_record_value *v)
{
	g->target_epoch = v->assignment_epoch;
	g->target_wall_ms = v->assignment_timestamp;
}

static struct consumer_member *member(struct consumer_group *g, struct str id)
{
	struct consumer_member *m = strmap_find(&g->by_id, id);

	return m ? m : consumer_add(g, id, (struct str){ 0 });
}

static void load_classic(struct consumer_group *g, struct consumer_member *m,
			 const struct consumer_member_record_value_classic *v)
{
	g->n_classic -= m->classic != NULL;
	consumer_free_classic(m);
	if (!v)
		return;
	g->n_classic++;
	m->classic = mem_alloc(sizeof(*m->classic));
	m->classic->session_ms = v->session_timeout_ms;
	m->classic->protocols =
		mem_alloc(sizeof(*m->classic->protocols) * (size_t)(v->n_supported_protocols + 1));
	for (int32_t i = 0; i < v->n_supported_protocols; i++) {
		struct consumer_protocol *p = &m->classic->protocols[m->classic->n_protocols++];
		member_set_text(&p->name, v->supported_protocols[i].name);
		member_set_text(&p->metadata, v->supported_protocols[i].metadata);
	}
}

static void load_member(struct consumer_group *g, struct str id,
			const struct consumer_member_record_value *v)
{
	struct consumer_member *m = member(g, id);

	if (!str_null(m->instance) && strmap_find(&g->by_instance, m->instance) == m)
		strmap_remove(&g->by_instance, m->instance);
	member_set_text(&m->instance, v->instance_id);
	if (!str_null(m->instance))
		strmap_put(&g->by_instance, m->instance, m);
	member_set_text(&m->rack, v->rack_id);
	member_set_text(&m->client_id, v->client_id);
	member_set_text(&m->client_host, v->client_host);
	(void)consumer_set_names(g, m, v->subscribed_topic_names, v->n_subscribed_topic_names);
	if (!str_null(v->subscribed_topic_regex) && v->subscribed_topic_regex.n > 0)
		consumer_pattern_make(g, v->subscribed_topic_regex)->n_members++;
	if (!str_null(m->pattern))
		consumer_pattern_unused(g, m->pattern);
	member_set_text(&m->pattern, v->subscribed_topic_regex.n > 0 ? v->subscribed_topic_regex
								     : (struct str){ 0 });
	member_set_text(&m->assignor, v->server_assignor);
	m->rebalance_ms = v->rebalance_timeout_ms;
	load_classic(g, m, v->classic);
}

static void load_target(struct consumer_group *g, struct str id,
			const struct consumer_target_record_value *v)
{
	struct partition_set s = { NULL, 0 };

	for (int32_t i = 0; i < v->n_topic_partitions; i++)
		load_parts(g,
			   &(struct consumer_current_record_value_topic){
				   .topic_id = v->topic_partitions[i].topic_id,
				   .partitions = v->topic_partitions[i].partitions,
				   .n_partitions = v->topic_partitions[i].n_partitions },
			   1, &s);
	partition_set_sort(&s);
	partition_set_move(&member(g, id)->target, &s);
}

static void load_current(struct consumer_group *g, struct str id,
			 const struct consumer_current_record_value *v)
{
	struct consumer_member *m = member(g, id);

	m->epoch = v->member_epoch;
	m->previous_epoch = v->previous_member_epoch;
	m->state = v->state == CONSUMER_UNREVOKED    ? CONSUMER_UNREVOKED
		   : v->state == CONSUMER_UNRELEASED ? CONSUMER_UNRELEASED
						     : CONSUMER_STABLE;
	partition_set_free(&m->assigned);
	partition_set_free(&m->revoking);
	load_parts(g, v->assigned_partitions, v->n_assigned_partitions, &m->assigned);
	load_parts(g, v->partitions_pending_revocation, v->n_partitions_pending_revocation,
		   &m->revoking);
	partition_set_sort(&m->assigned);
	partition_set_sort(&m->revoking);
}

static void load_parts(struct consumer_group *g,
		       const struct consumer_current_record_value_topic *v, int32_t n,
		       struct partition_set *out)
{
	for (int32_t i = 0; i < n; i++)
		for (int32_t k = 0; k < v[i].n_partitions; k++)
			if (v[i].partitions[k] >= 0 && v[i].partitions[k] < NUMBERS_MAX)
				partition_set_add(
					out, (struct part){ consumer_topic_number(g, v[i].topic_id),
							    v[i].partitions[k],
							    k < v[i].n_assignment_epochs
								    ? v[i].assignment_epochs[k]
								    : 0 });
}

static void load_pattern(struct consumer_group *g, struct str text,
			 const struct consumer_pattern_record_value *v)
{
	struct consumer_pattern *p = consumer_pattern_make(g, text);

	member_set_names(&p->names, &p->n_names, v->topics, v->n_topics);
	p->version = v->version;
	p->wall_ms = v->timestamp;
}

/* A member's last tombstone is that of type 5; what compaction may have taken does no harm. */
static void forget(struct consumer_group *g, int16_t type, struct str id)
{
	struct consumer_member *m = strmap_find(&g->by_id, id);

	if (type == RECORD_CONSUMER_EPOCH)
		g->epoch = 0;
	if (!m)
		return;
	if (type == RECORD_CONSUMER_TARGET)
		partition_set_free(&m->target);
	if (type == RECORD_CONSUMER_CURRENT || type == RECORD_CONSUMER_MEMBER) {
		partition_set_free(&m->assigned);
		partition_set_free(&m->revoking);
	}
	if (type == RECORD_CONSUMER_MEMBER)
		consumer_remove(g, m);
}

static const struct schema *schema_of(int16_t type)
{
	switch (type) {
	case RECORD_CONSUMER_EPOCH: return &consumer_epoch_record_value_schema;
	case RECORD_CONSUMER_MEMBER: return &consumer_member_record_value_schema;
	case RECORD_CONSUMER_TARGET_EPOCH: return &consumer_target_epoch_record_value_schema;
	case RECORD_CONSUMER_TARGET: return &consumer_target_record_value_schema;
	case RECORD_CONSUMER_CURRENT: return &consumer_current_record_value_schema;
	case RECORD_CONSUMER_PATTERN: return &consumer_pattern_record_value_schema;
	default: return NULL;
	}
}

static void load(struct consumer_group *g, int16_t type, struct str second, const void *v)
{
	switch (type) {
	case RECORD_CONSUMER_EPOCH: load_epoch(g, v); break;
	case RECORD_CONSUMER_MEMBER: load_member(g, second, v); break;
	case RECORD_CONSUMER_TARGET_EPOCH: load_target_epoch(g, v); break;
	case RECORD_CONSUMER_TARGET: load_target(g, second, v); break;
	case RECORD_CONSUMER_CURRENT: load_current(g, second, v); break;
	case RECORD_CONSUMER_PATTERN: load_pattern(g, second, v); break;
	default: UNREACHABLE();
	}
}

enum err consumer_load(struct consumer_group *g, int16_t type, struct str second, struct str value)
{
	const struct schema *schema = schema_of(type);
	struct arena a;
	struct reader r;
	enum err e;
	void *v;

	if (!schema)
		return ERR_UNSUPPORTED;
	if (!g->is_loading)
		g->epoch = 0; /* until it is read */
	g->is_loading = true;
	if (str_null(value)) {
		forget(g, type, second);
		return ERR_OK;
	}
	arena_init(&a, WORK_MAX);
	v = arena_must(&a, schema->size);
	reader_init(&r, value.at, value.n);
	e = reader_i16(&r) == 0 ? schema_decode(schema, 0, &r, &a, v) : ERR_CORRUPT;
	if (!e)
		load(g, type, second, v);
	arena_fini(&a);
	return e;
}

/* What is claimed twice, which no writer does, is with the first. */
static void claim(struct consumer_group *g, struct consumer_member *m, struct partition_set *s)
{
	struct partition_set own = { NULL, 0 };

	for (int32_t i = 0; i < s->n; i++)
		if (!consumer_owner(g, s->v[i])) {
			struct partition_set one = { &s->v[i], 1 };
			consumer_own(g, m, &one);
			partition_set_add(&own, s->v[i]);
		}
	partition_set_move(s, &own);
}

/* Members go on where they were, each with a fresh session: no time counts in which nobody could
 * hear them. */
void consumer_loaded(struct consumer_group *g, const struct consumer_now *now)
{
	LIST_FOR (x, &g->graves, struct consumer_grave, node)
		mem_free(x);
	list_init(&g->graves);
	g->is_loading = false;
	for (int32_t i = 0; i < g->n_topics; i++) {
		const struct image_topic *t = image_topic_by_id(now->image, g->topics[i]->id);
		if (t)
			member_set_text(&g->topics[i]->name, t->name);
	}
	LIST_FOR (m, &g->members, struct consumer_member, node) {
		claim(g, m, &m->assigned);
		claim(g, m, &m->revoking);
		if (m->state == CONSUMER_STABLE && m->epoch == g->target_epoch) {
			m->settled_epoch = g->target_epoch;
			g->n_settled++;
		}
		m->session_ms = m->classic ? m->classic->session_ms : now->conf->session_ms;
		m->is_unheard = m->state == CONSUMER_UNREVOKED;
		if (m->is_unheard)
			m->revoke_ms = now->ms + i32_max(m->rebalance_ms, 1000);
		consumer_touch(g, m, now->ms);
		consumer_wake_at(g, m->revoke_ms);
	}
	consumer_note_empty(g, now);
}
