/* image.c - lives, versions and look-ups of an image; image_apply.c changes one, image_dump.c reads
 * it back as records, image_check.c states what must hold.
 *
 * Rows are refcounted.  A clone shares the tables (meta_rows.h) and the brokers' rows; *_own
 * replaces a row that another version also holds by a private copy:
 *
 *   image 7: [ a ] [ b ] [ c ]          image_clone, then a record that changes b
 *              |     |     |
 *   image 8: [ a ] [ b'] [ c ]          a and c are shared, b' was copied by topic_own
 *
 * A topic's partitions are such a table, too.  So a change costs its row and a few nodes, and
 * readers of image 7 never see it.  Tables and arrays are sorted, by id or by name, so look-ups
 * are binary searches and dumps are deterministic. */
#include "common/meta/image.h"

#include <stdatomic.h>

#include "common/base/uuid_pb.h"
#include "common/meta/image_priv.h"

struct partition_row {
	struct meta_row row;
	struct image_partition is;
};

static void *array_copy(const void *from, int32_t n, size_t each);
static int compare_topic_name(const void *row, const void *name);
static int compare_topic_id(const void *row, const void *id);
static int compare_group_name(const void *row, const void *name);
static struct image_broker *broker_get(struct image_broker *);
static struct image_config *configs_copy(const struct image_config *, int32_t n);
static void configs_free(struct image_config *, int32_t n);
static struct image_answer *answers_copy(const struct image_answer *, int32_t n);
static void answers_free(struct image_answer *, int32_t n);

struct image *image_new(void)
{
	struct image *im = mem_alloc(sizeof(*im));

	atomic_init(&im->refs, 1);
	im->controller = -1;
	return im;
}

struct image *image_get(struct image *im)
{
	uint32_t was = atomic_fetch_add_explicit(&im->refs, 1, memory_order_relaxed);

	ASSERT(was > 0);
	return im;
}

/* acq_rel, because the last reader may be on another thread than the one that made the image. */
void image_put(struct image *im)
{
	if (im == NULL || atomic_fetch_sub_explicit(&im->refs, 1, memory_order_acq_rel) != 1)
		return;
	for (int32_t i = 0; i < im->n_brokers; i++)
		broker_put(im->brokers[i]);
	for (int32_t i = 0; i < im->n_features; i++)
		text_free(im->features[i].name);
	configs_free(im->broker_configs, im->n_broker_configs);
	meta_rows_put(im->topics);
	meta_rows_put(im->topics_by_id);
	meta_rows_put(im->groups);
	meta_rows_put(im->subscriptions);
	meta_rows_put(im->deleted_cuts);
	meta_rows_put(im->remote_logs);
	meta_rows_put(im->users);
	meta_rows_put(im->acls);
	meta_rows_put(im->quotas);
	meta_rows_put(im->delegations);
	meta_rows_put(im->mirrors);
	meta_rows_put(im->hosts);
	meta_rows_put(im->join_tokens);
	mem_free(im->features);
	mem_free(im->voters);
	mem_free(im->brokers);
	mem_free(im);
}

static_assert(offsetof(struct image, refs) == 0 && offsetof(struct image_broker, refs) == 0,
	      "copy_after_refs skips the first member");

/* Other threads change the source's reference count meanwhile, so it must not be read. */
static void copy_after_refs(void *to, const void *from, size_t size)
{
	size_t skip = sizeof(_Atomic uint32_t);

	memcpy((char *)to + skip, (const char *)from + skip, size - skip);
}

/* Small arrays (features, cluster-wide configs) are copied; rows are shared. */
struct image *image_clone(struct image *from)
{
	struct image *im = mem_alloc(sizeof(*im));

	copy_after_refs(im, from, sizeof(*im));
	atomic_init(&im->refs, 1);
	im->brokers = array_copy(from->brokers, from->n_brokers, sizeof(from->brokers[0]));
	im->broker_configs = configs_copy(from->broker_configs, from->n_broker_configs);
	im->features = array_copy(from->features, from->n_features, sizeof(from->features[0]));
	im->voters = array_copy(from->voters, from->n_voters, sizeof(from->voters[0]));
	im->topics = meta_rows_get(from->topics);
	im->topics_by_id = meta_rows_get(from->topics_by_id);
	im->groups = meta_rows_get(from->groups);
	im->subscriptions = meta_rows_get(from->subscriptions);
	im->deleted_cuts = meta_rows_get(from->deleted_cuts);
	im->remote_logs = meta_rows_get(from->remote_logs);
	im->users = meta_rows_get(from->users);
	im->acls = meta_rows_get(from->acls);
	im->quotas = meta_rows_get(from->quotas);
	im->delegations = meta_rows_get(from->delegations);
	im->mirrors = meta_rows_get(from->mirrors);
	im->hosts = meta_rows_get(from->hosts);
	im->join_tokens = meta_rows_get(from->join_tokens);
	for (int32_t i = 0; i < im->n_brokers; i++)
		broker_get(im->brokers[i]);
	for (int32_t i = 0; i < im->n_features; i++)
		im->features[i].name = text_dup(im->features[i].name);
	return im;
}

const struct image_broker *image_broker(const struct image *im, int32_t id)
{
	int32_t at;

	return broker_find(im, id, &at) ? im->brokers[at] : NULL;
}

const struct image_topic *image_topic_at(const struct image *im, int32_t place)
{
	return meta_rows_at(im->topics, place);
}

const struct image_group *image_group_at(const struct image *im, int32_t place)
{
	return meta_rows_at(im->groups, place);
}

const struct image_group *image_subscription_at(const struct image *im, int32_t place)
{
	return meta_rows_at(im->subscriptions, place);
}

const struct image_topic *image_topic_named(const struct image *im, struct str name)
{
	int32_t at;

	return meta_rows_find(im->topics, compare_topic_name, &name, &at);
}

const struct image_topic *image_topic_by_id(const struct image *im, struct uuid id)
{
	int32_t at;

	return meta_rows_find(im->topics_by_id, compare_topic_id, &id, &at);
}

const struct image_group *image_group(const struct image *im, struct str name)
{
	int32_t at;

	return meta_rows_find(im->groups, compare_group_name, &name, &at);
}

const struct image_group *image_subscription(const struct image *im, struct str name)
{
	int32_t at;

	return meta_rows_find(im->subscriptions, compare_group_name, &name, &at);
}

const struct image_partition *image_partition(const struct image_topic *t, int32_t partition)
{
	if (partition < 0 || partition >= t->n_partitions)
		return NULL;
	return &((const struct partition_row *)meta_rows_at(t->partitions, partition))->is;
}

/* Level 0 and "never set" are the same thing (KIP-584). */
int32_t image_feature(const struct image *im, struct str name)
{
	int32_t at;

	return feature_find(im->features, im->n_features, name, &at) ? im->features[at].level : 0;
}

static struct str conf_group_value(const struct image_group *g, struct str name)
{
	int32_t at;

	return g && config_find(g->configs, g->n_configs, name, &at) ? g->configs[at].value
								     : (struct str){ NULL, 0 };
}

struct str image_group_config(const struct image *im, struct str group, struct str name)
{
	return conf_group_value(image_group(im, group), name);
}

struct str image_subscription_config(const struct image *im, struct str subscription,
				     struct str name)
{
	return conf_group_value(image_subscription(im, subscription), name);
}

struct str image_topic_config(const struct image_topic *t, struct str name)
{
	int32_t at;

	return config_find(t->configs, t->n_configs, name, &at) ? t->configs[at].value
								: (struct str){ NULL, 0 };
}

struct str image_topic_lasting_config(const struct image_topic *t, struct str name)
{
	int32_t at;

	if (!config_find(t->configs, t->n_configs, name, &at))
		return (struct str){ NULL, 0 };
	if (str_null(t->configs[at].after_moves))
		return t->configs[at].value;
	return t->configs[at].after_moves.n > 0 ? t->configs[at].after_moves
						: (struct str){ NULL, 0 };
}

struct str image_topic_default(const struct image_topic *t, struct str name)
{
	int32_t at;

	return config_find(t->defaults, t->n_defaults, name, &at) ? t->defaults[at].value
								  : (struct str){ NULL, 0 };
}

struct str image_answer(const struct image *im, int32_t broker, int64_t epoch, int64_t number)
{
	const struct image_broker *b = image_broker(im, broker);

	for (int32_t i = 0; b != NULL && b->epoch == epoch && i < b->n_answers; i++)
		if (b->answers[i].number == number)
			return b->answers[i].response;
	return (struct str){ NULL, 0 };
}

bool image_ids_has(const struct image_ids *ids, int32_t id)
{
	for (int32_t i = 0; i < ids->n; i++)
		if (ids->v[i] == id)
			return true;
	return false;
}

void image_ids_drop(struct image_ids *ids, int32_t id)
{
	int32_t n = 0;

	for (int32_t i = 0; i < ids->n; i++)
		if (ids->v[i] != id)
			ids->v[n++] = ids->v[i];
	ids->n = n;
}

struct image_ids image_ids_without(const struct image_ids *ids, const struct image_ids *drop)
{
	struct image_ids left = { .n = 0 };

	for (int32_t i = 0; i < ids->n; i++)
		if (!image_ids_has(drop, ids->v[i]))
			left.v[left.n++] = ids->v[i];
	return left;
}

Weir__BrokerIds *image_ids_make_message(struct arena *mem, const struct image_ids *ids)
{
	Weir__BrokerIds *m = arena_must(mem, sizeof(*m));
	size_t bytes = (size_t)ids->n * sizeof(ids->v[0]);

	weir__broker_ids__init(m);
	m->n_id = (size_t)ids->n;
	m->id = memcpy(arena_must(mem, bytes + 1), ids->v, bytes);
	return m;
}

uint32_t image_mask_adding(const struct image_partition *p)
{
	uint32_t mask = 0;

	for (int32_t i = 0; i < p->replicas.n; i++)
		if (image_ids_has(&p->adding, p->replicas.v[i]))
			mask |= 1u << i;
	return mask;
}

struct image_ids image_targets(const struct image_partition *p)
{
	return image_ids_without(&p->replicas, &p->removing);
}

int32_t image_factor(const struct image_topic *t)
{
	return t->n_partitions > 0 ? image_targets(image_partition(t, 0)).n : 0;
}

bool image_is_moving(const struct image_partition *p)
{
	return p->adding.n + p->removing.n > 0;
}

/* What placement and election ask: may this broker get a leader or a new replica now? */
bool image_broker_active(const struct image *im, int32_t id)
{
	const struct image_broker *b = image_broker(im, id);

	return b != NULL && !b->is_fenced && !b->in_controlled_shutdown;
}

/* ---- rows ----------------------------------------------------------------------------------- */

struct image_broker *broker_new(int32_t id)
{
	struct image_broker *b = mem_alloc(sizeof(*b));

	atomic_init(&b->refs, 1);
	b->id = id;
	return b;
}

static struct image_broker *broker_get(struct image_broker *b)
{
	atomic_fetch_add_explicit(&b->refs, 1, memory_order_relaxed);
	return b;
}

void broker_put(struct image_broker *b)
{
	if (atomic_fetch_sub_explicit(&b->refs, 1, memory_order_acq_rel) != 1)
		return;
	for (int32_t i = 0; i < b->n_endpoints; i++) {
		text_free(b->endpoints[i].name);
		text_free(b->endpoints[i].host);
		text_free(b->endpoints[i].protocol);
	}
	text_free(b->rack);
	mem_free(b->endpoints);
	mem_free(b->log_dirs);
	configs_free(b->configs, b->n_configs);
	answers_free(b->answers, b->n_answers);
	mem_free(b);
}

static struct image_broker *broker_copy(const struct image_broker *from)
{
	struct image_broker *b = mem_alloc(sizeof(*b));

	copy_after_refs(b, from, sizeof(*b));
	atomic_init(&b->refs, 1);
	b->endpoints = array_copy(from->endpoints, from->n_endpoints, sizeof(from->endpoints[0]));
	for (int32_t i = 0; i < b->n_endpoints; i++) {
		b->endpoints[i].name = text_dup(from->endpoints[i].name);
		b->endpoints[i].host = text_dup(from->endpoints[i].host);
		b->endpoints[i].protocol = text_dup(from->endpoints[i].protocol);
	}
	b->rack = text_dup(from->rack);
	b->log_dirs = array_copy(from->log_dirs, from->n_log_dirs, sizeof(from->log_dirs[0]));
	b->configs = configs_copy(from->configs, from->n_configs);
	b->answers = answers_copy(from->answers, from->n_answers);
	return b;
}

static void clear_topic(struct meta_row *row)
{
	struct image_topic *t = CONTAINER_OF(row, struct image_topic, row);

	text_free(t->name);
	meta_rows_put(t->partitions);
	configs_free(t->configs, t->n_configs);
	configs_free(t->defaults, t->n_defaults);
	mirror_topic_free(t->mirror);
}

struct image_topic *topic_new(struct uuid id, struct str name)
{
	struct image_topic *t = meta_row_new(sizeof(*t));

	t->row.clear = clear_topic;
	t->id = id;
	t->name = text_dup(name);
	return t;
}

static struct image_topic *topic_copy(const struct image_topic *from)
{
	struct image_topic *t = topic_new(from->id, from->name);

	t->partitions = meta_rows_get(from->partitions);
	t->n_partitions = from->n_partitions;
	t->configs = configs_copy(from->configs, from->n_configs);
	t->n_configs = from->n_configs;
	t->defaults = configs_copy(from->defaults, from->n_defaults);
	t->n_defaults = from->n_defaults;
	t->mirror = mirror_topic_copy(from->mirror);
	return t;
}

/* acquire pairs with the release in *_put: whoever held the row before is done reading it. */
struct image_broker *broker_own(struct image *im, int32_t at)
{
	struct image_broker *b = im->brokers[at];

	if (atomic_load_explicit(&b->refs, memory_order_acquire) == 1)
		return b;
	im->brokers[at] = broker_copy(b);
	broker_put(b);
	return im->brokers[at];
}

static uint32_t count_holders(const struct meta_row *row)
{
	return atomic_load_explicit(&row->refs, memory_order_acquire);
}

/* Both tables, by name and by id, hold the row. */
struct image_topic *topic_own(struct image *im, int32_t at)
{
	struct image_topic *t =
		CONTAINER_OF(meta_rows_unshare(&im->topics, at), struct image_topic, row);
	int32_t by_id;

	ASSERT(image_locate_topic_id(im, t->id, &by_id));
	if (count_holders(meta_rows_unshare(&im->topics_by_id, by_id)) == 2)
		return t;
	t = topic_copy(t);
	meta_rows_replace(&im->topics, at, &t->row);
	meta_rows_replace(&im->topics_by_id, by_id, meta_row_get(&t->row));
	return t;
}

void image_set_partition(struct image *im, int32_t topic_place, int32_t number,
			 const struct image_partition *p)
{
	struct image_topic *t = topic_own(im, topic_place);
	bool is_new = number == t->n_partitions;
	struct meta_row *old = is_new ? NULL : meta_rows_unshare(&t->partitions, number);
	struct partition_row *row;

	if (old && count_holders(old) == 1) {
		CONTAINER_OF(old, struct partition_row, row)->is = *p;
		return;
	}
	row = meta_row_new(sizeof(*row));
	row->is = *p;
	if (is_new)
		meta_rows_insert(&t->partitions, t->n_partitions++, &row->row);
	else
		meta_rows_replace(&t->partitions, number, &row->row);
}

static void clear_group(struct meta_row *row)
{
	struct image_group *g = CONTAINER_OF(row, struct image_group, row);

	text_free(g->name);
	configs_free(g->configs, g->n_configs);
}

struct image_group *conf_group_new(struct str name)
{
	struct image_group *g = meta_row_new(sizeof(*g));

	g->row.clear = clear_group;
	g->name = text_dup(name);
	return g;
}

struct image_group *conf_group_own(struct meta_rows **table, int32_t at)
{
	struct image_group *was =
		CONTAINER_OF(meta_rows_unshare(table, at), struct image_group, row);
	struct image_group *g;

	if (count_holders(&was->row) == 1)
		return was;
	g = conf_group_new(was->name);
	g->configs = configs_copy(was->configs, was->n_configs);
	g->n_configs = was->n_configs;
	meta_rows_replace(table, at, &g->row);
	return g;
}

static struct image_config *configs_copy(const struct image_config *from, int32_t n)
{
	struct image_config *to = array_copy(from, n, sizeof(*from));

	for (int32_t i = 0; i < n; i++)
		to[i] = (struct image_config){ text_dup(from[i].name), text_dup(from[i].value),
					       text_dup(from[i].after_moves) };
	return to;
}

static void configs_free(struct image_config *v, int32_t n)
{
	for (int32_t i = 0; i < n; i++) {
		text_free(v[i].name);
		text_free(v[i].value);
		text_free(v[i].after_moves);
	}
	mem_free(v);
}

static struct image_answer *answers_copy(const struct image_answer *from, int32_t n)
{
	struct image_answer *to = array_copy(from, n, sizeof(*from));

	for (int32_t i = 0; i < n; i++)
		to[i].response = text_dup(from[i].response);
	return to;
}

static void answers_free(struct image_answer *v, int32_t n)
{
	for (int32_t i = 0; i < n; i++)
		text_free(v[i].response);
	mem_free(v);
}

/* ---- look-ups -------------------------------------------------------------------------------- */

bool broker_find(const struct image *im, int32_t id, int32_t *at)
{
	int32_t lo = 0, hi = im->n_brokers;

	while (lo < hi) {
		int32_t mid = lo + (hi - lo) / 2;

		if (im->brokers[mid]->id < id)
			lo = mid + 1;
		else
			hi = mid;
	}
	*at = lo;
	return lo < im->n_brokers && im->brokers[lo]->id == id;
}

static int compare_topic_name(const void *row, const void *name)
{
	return str_cmp(((const struct image_topic *)row)->name, *(const struct str *)name);
}

static int compare_topic_id(const void *row, const void *id)
{
	return memcmp(((const struct image_topic *)row)->id.b, id, sizeof(struct uuid));
}

static int compare_group_name(const void *row, const void *name)
{
	return str_cmp(((const struct image_group *)row)->name, *(const struct str *)name);
}

bool image_locate_topic(const struct image *im, struct str name, int32_t *place)
{
	return meta_rows_find(im->topics, compare_topic_name, &name, place) != NULL;
}

bool image_locate_topic_id(const struct image *im, struct uuid id, int32_t *place)
{
	return meta_rows_find(im->topics_by_id, compare_topic_id, &id, place) != NULL;
}

bool topic_locate(const struct image *im, const ProtobufCBinaryData *id, int32_t *at)
{
	struct uuid u;
	const struct image_topic *t = uuid_of(id, &u) ? image_topic_by_id(im, u) : NULL;

	return t && image_locate_topic(im, t->name, at);
}

bool conf_group_find(const struct meta_rows *table, struct str name, int32_t *at)
{
	return meta_rows_find(table, compare_group_name, &name, at) != NULL;
}

/* A handful of rows each: a scan beats cleverness. */
bool config_find(const struct image_config *v, int32_t n, struct str name, int32_t *at)
{
	int32_t i = 0;

	while (i < n && str_cmp(v[i].name, name) < 0)
		i++;
	*at = i;
	return i < n && str_eq(v[i].name, name);
}

bool feature_find(const struct image_feature *v, int32_t n, struct str name, int32_t *at)
{
	int32_t i = 0;

	while (i < n && str_cmp(v[i].name, name) < 0)
		i++;
	*at = i;
	return i < n && str_eq(v[i].name, name);
}

/* See image_priv.h: capacity follows from the number of elements, so it need not be stored. */
static size_t room_for(int32_t n)
{
	size_t room = 1;

	while (room < (size_t)n)
		room += room < ROOM_STEP ? room : ROOM_STEP;
	return room;
}

void *array_room(void *old, int32_t n, size_t each)
{
	size_t room = room_for(n + 1);

	return n > 0 && room == room_for(n) ? old : mem_grow(old, room * each);
}

static void *array_copy(const void *from, int32_t n, size_t each)
{
	void *to;

	if (n == 0)
		return NULL;
	to = mem_alloc(room_for(n) * each);
	memcpy(to, from, (size_t)n * each);
	return to;
}

void array_open(void *at, int32_t n, int32_t i, size_t each)
{
	char *hole = (char *)at + (size_t)i * each;

	ASSERT(i >= 0 && i <= n);
	memmove(hole + each, hole, (size_t)(n - i) * each);
}

void array_close(void *at, int32_t n, int32_t i, size_t each)
{
	char *hole = (char *)at + (size_t)i * each;

	ASSERT(i >= 0 && i < n);
	memmove(hole, hole + each, (size_t)(n - i - 1) * each);
}

/* One byte more than n, zero: the generated protobuf structs want NUL-terminated text. */
struct str text_dup(struct str s)
{
	char *to;

	if (str_null(s))
		return s;
	to = mem_alloc(s.n + 1);
	if (s.n > 0)
		memcpy(to, s.at, s.n);
	return (struct str){ to, s.n };
}

void text_free(struct str s)
{
	mem_free((void *)(uintptr_t)s.at);
}
