/* lag.c - collects a group's offsets, assignments and the members that it waits for. */
#include "broker/coord/group/lag.h"

#include "broker/coord/group/group.h"
#include "broker/coord/group/share_groups.h"
#include "broker/coord/group/share_type.h"
#include "broker/core/group/offset_cuts.h"
#include "broker/core/group/offsets_rekey.h"
#include "broker/shard/partition/partition.h"
#include "broker/shard/base/shard.h"

#define SOON_MS ((int64_t)24 * 3600 * 1000)
#define AWAITED_MAX 10
#define LIST_BYTES_MAX ((size_t)256 << 20)

static ProtobufCBinaryData bytes_of(struct coord_request *a, struct str s)
{
	struct str copy = arena_str(a->arena, s);

	return (ProtobufCBinaryData){ copy.n, (uint8_t *)(uintptr_t)copy.at };
}

/* A day ahead; where offsets live shorter than four, in their last quarter. */
static int64_t soon_ms(int64_t retention_ms)
{
	return i64_min(SOON_MS, retention_ms / 4);
}

static Weir__ShareProgress *new_share_progress(struct arena *mem)
{
	Weir__ShareProgress *p = arena_must(mem, sizeof(*p));

	weir__share_progress__init(p);
	return p;
}

void lag_position_set_share(Weir__Position *at, struct arena *mem, struct str group)
{
	at->has_share_group = true;
	at->share_group = (ProtobufCBinaryData){ group.n, (uint8_t *)(uintptr_t)group.at };
	at->share = new_share_progress(mem);
}

/* With only_bounds the leader reads nothing from its log: it returns the start and the end. */
static void add_row(struct coord_request *a, struct lag_group *g, const struct lag_row *row,
		    bool only_bounds)
{
	struct lag_list *out = a->out;
	struct lag_row *r = arena_must(a->arena, sizeof(*r));

	*r = *row;
	r->group = g;
	weir__position__init(&r->at);
	r->at.topic_id = (ProtobufCBinaryData){ sizeof(r->topic_id), r->topic_id.b };
	r->at.partition = r->said.partition;
	r->at.offset = only_bounds ? -1 : r->said.committed;
	if (g->said.share) {
		lag_position_set_share(
			&r->at, a->arena,
			(struct str){ (const char *)g->said.group.data, g->said.group.len });
		r->at.offset = only_bounds ? -1 : 0;
	}
	if (out->last_row)
		out->last_row->next = r;
	else
		out->rows = r;
	out->last_row = r;
	out->n_rows++;
}

/* What a group has to do with one topic. */
struct source {
	struct source *next;
	const struct image_topic *topic;
	char *name;
	bool *assigned; /* by partition */
	bool is_read;
};
struct survey {
	struct coord_request *ask;
	struct lag_group *group;
	const struct coord_group *from;
	const struct image *image;
	const struct broker_conf *conf;
	struct source *sources;
	struct strmap by_topic;
	int64_t now_ms;
	bool only_troubled, is_left;
};

/* NULL: there is no such topic. */
static struct source *source_of(struct survey *s, struct str topic)
{
	struct arena *mem = s->ask->arena;
	struct source *new = strmap_find(&s->by_topic, topic);

	if (new)
		return new;
	new = arena_must(mem, sizeof(*new));
	if (!(new->topic = image_topic_named(s->image, topic)))
		return NULL;
	new->name = (char *)(uintptr_t)arena_printf(mem, "%.*s", (int)topic.n, topic.at).at;
	new->assigned = arena_must(mem, (size_t)new->topic->n_partitions + 1);
	new->is_read = s->from->type->reads(s->from, topic);
	strmap_put(&s->by_topic, new->topic->name, new);
	new->next = s->sources;
	return s->sources = new;
}

static void note_assigned(void *survey, struct str topic, const int32_t *partitions, int32_t n)
{
	struct source *t = source_of(survey, topic);

	for (int32_t i = 0; t && i < n; i++)
		if (partitions[i] >= 0 && partitions[i] < t->topic->n_partitions)
			t->assigned[partitions[i]] = true;
}

static void fill_expiry(const struct survey *s, const struct offset_entry *e, Weir__PartitionLag *p)
{
	int64_t retention_ms =
		s->from->at->p->shard->retention.v[RETENTION_OFFSETS_MINUTES] * 60000;
	int64_t at_ms = coord_expires_ms(s->from, e, retention_ms);
	int64_t left_ms = i64_max(at_ms - s->now_ms, 0);
	Weir__GroupLag *g = &s->group->said;

	if (at_ms == INT64_MAX)
		return;
	p->has_expires_in_ms = true;
	p->expires_in_ms = left_ms;
	if (left_ms > soon_ms(retention_ms) ||
	    (g->has_expires_in_ms && g->expires_in_ms <= left_ms))
		return;
	g->has_expires_in_ms = true;
	g->expires_in_ms = left_ms;
}

/* For only_troubled: an offset that moved lately cannot be stuck, and its member may have read
 * records that it has not committed yet.  So no leader is asked about it. */
static void add_if_suspect(struct survey *s, const struct lag_row *r)
{
	int64_t idle_ms = s->now_ms - r->pace.moved_ms;

	if (r->is_read && idle_ms >= s->conf->group_stuck_ms)
		add_row(s->ask, s->group, r, false);
	else if (s->group->said.members == 0 || (r->is_read && idle_ms >= LAG_FRESH_MS))
		add_row(s->ask, s->group, r, true);
}

static struct lag_row make_row(const struct survey *s, const struct source *t, int32_t number)
{
	struct lag_row r = {
		.topic_id = t->topic->id,
		.leader = image_partition(t->topic, number)->leader,
		.is_read = t->is_read,
		.is_left = s->is_left,
	};

	weir__partition_lag__init(&r.said);
	r.said.topic = t->name;
	r.said.partition = number;
	r.said.committed = -1;
	r.said.has_is_assigned = true;
	r.said.is_assigned = t->assigned[number];
	return r;
}

static void add_partition(struct survey *s, const struct source *t, int32_t number)
{
	struct offset_entry lowered;
	const struct offset_entry *e =
		offsets_find_position(&s->from->offsets, t->topic, number, &lowered);
	struct lag_row r;

	if (!e && !t->assigned[number])
		return;
	r = make_row(s, t, number);
	if (e) {
		r.said.committed = e->offset;
		r.pace = e->pace;
		s->group->moved_ms = i64_max(s->group->moved_ms, e->pace.moved_ms);
		if (!t->is_read)
			fill_expiry(s, e, &r.said);
	}
	if (!s->only_troubled)
		add_row(s->ask, s->group, &r, false);
	else if (e)
		add_if_suspect(s, &r);
}

/* The start offsets are read later, from the share coordinators.  For only_troubled, a group with
 * members is left out: its leaders move the start offsets past deleted records. */
static void add_share_partitions(struct survey *s)
{
	struct share_group_summary summary;

	if (s->only_troubled && s->group->said.members > 0)
		return;
	coord_summarize_share_group(s->from, s->ask->arena, &summary);
	for (int32_t i = 0; i < summary.n_topics; i++) {
		const struct share_group_topic *from = &summary.topics[i];
		const struct source *t = source_of(s, from->name);

		for (int32_t k = 0; t && k < from->n_partitions; k++) {
			struct lag_row r = make_row(s, t, from->partitions[k]);

			add_row(s->ask, s->group, &r, s->only_troubled);
		}
	}
}

static void add_partitions(struct coord *c, struct coord_request *a, struct lag_group *g,
			   const struct coord_group *from)
{
	struct survey s = {
		.ask = a,
		.group = g,
		.from = from,
		.image = c->p->shard->image,
		.conf = c->p->shard->broker->conf,
		.now_ms = env_wall_ms(c->env),
		.is_left = from->type->is_empty(from) &&
			   !str_null(from->type->describe(from).protocol_type),
		.only_troubled = ((const Weir__DescribeLag *)a->in)->only_troubled,
	};

	strmap_init(&s.by_topic, from->offsets.topics.seed);
	STRMAP_FOR (slot, &from->offsets.topics)
		(void)source_of(&s, slot->key);
	if (!s.only_troubled)
		from->type->list_assigned(from, note_assigned, &s);
	if (g->said.share)
		add_share_partitions(&s);
	else
		for (const struct source *t = s.sources; t; t = t->next)
			for (int32_t p = 0; p < t->topic->n_partitions; p++)
				add_partition(&s, t, p);
	strmap_fini(&s.by_topic);
}

static void add_awaited(struct coord_request *a, struct lag_group *g,
			const struct coord_group *from)
{
	struct group_awaited v[AWAITED_MAX];
	int32_t n = i32_min(from->type->list_awaited(from, v, AWAITED_MAX), AWAITED_MAX);

	g->said.awaited = arena_must(a->arena, AWAITED_MAX * sizeof(*g->said.awaited));
	for (int32_t i = 0; i < n; i++) {
		Weir__AwaitedMember *to = arena_must(a->arena, sizeof(*to));

		weir__awaited_member__init(to);
		to->id = bytes_of(a, v[i].id);
		to->has_instance = !str_null(v[i].instance);
		to->instance = bytes_of(a, v[i].instance);
		to->client_id = bytes_of(a, v[i].client_id);
		to->client_host = bytes_of(a, v[i].client_host);
		g->said.awaited[g->said.n_awaited++] = to;
	}
}

static void add_group(struct coord *c, struct coord_request *a, const struct coord_group *from)
{
	struct lag_list *out = a->out;
	struct group_status status = from->type->describe(from);
	int32_t n_rows = out->n_rows;
	struct lag_group *g;

	out->is_cut |= a->arena->used_bytes + out->query_bytes > LIST_BYTES_MAX;
	if (out->is_cut)
		return;
	g = arena_must(a->arena, sizeof(*g));
	weir__group_lag__init(&g->said);
	g->said.group = bytes_of(a, from->id);
	g->said.state = (char *)(uintptr_t)status.state;
	g->said.members = status.n_members;
	if (share_of(from))
		g->said.share = new_share_progress(a->arena);
	if (from->rebalance_ms > 0) {
		g->said.has_rebalancing_ms = true;
		g->said.rebalancing_ms = env_mono_ms(c->env) - from->rebalance_ms;
		add_awaited(a, g, from);
	}
	if (out->last_group)
		out->last_group->next = g;
	else
		out->groups = g;
	out->last_group = g;
	out->n_groups++;
	add_partitions(c, a, g, from);
	if (share_of(from))
		out->query_bytes += (size_t)(out->n_rows - n_rows) * from->id.n;
}

void coord_lag_names(struct coord *c, struct coord_request *a)
{
	struct lag_list *out = a->out;

	STRMAP_FOR (slot, &groups_of(c)->by_id) {
		struct lag_name *name;

		out->is_cut |= a->arena->used_bytes > LIST_BYTES_MAX;
		if (out->is_cut)
			break;
		if (coord_group_is_hidden(slot->value))
			continue;
		name = arena_must(a->arena, sizeof(*name));
		*name = (struct lag_name){ out->names, arena_str(a->arena, slot->key) };
		out->names = name;
	}
	coord_respond(a, KERR_NONE);
}

void coord_lag(struct coord *c, struct coord_request *a)
{
	const struct coord_group *one = coord_group_visible(c, a->group);

	if (coord_rekey_delays(c, a, ACCESS_READ))
		return;
	if (one)
		add_group(c, a, one);
	coord_respond(a, KERR_NONE);
}
