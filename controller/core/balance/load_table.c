/* load_table.c - see load_table.h.
 *
 * Figures are stored by topic and partition, so that building the model looks up each topic once.
 * Each piece updates them in place, and stamps them with the number of its report. */
#include "controller/core/balance/load_table.h"

#include "common/base/map.h"
#include "common/base/uuid_pb.h"

#define DISKS_MAX 64
#define SWEEP_MS 10000
/* Larger figures are cut to these, so that sums over a cluster cannot overflow. */
#define REPLICA_BYTES_MAX (INT64_C(1) << 46)
#define DISK_BYTES_MAX (INT64_C(1) << 52)
#define RATE_MAX (INT64_C(1) << 36)

struct row {
	int32_t broker;
	int64_t report;
	struct replica_load load;
	int64_t growth_bytes, write_rate, read_rate;
};
struct partition_rows {
	struct row *v;
	int32_t n;
};
struct topic_rows {
	struct uuid id;
	struct partition_rows *partitions;
	int32_t n_partitions;
};
struct reporter {
	int32_t id;
	int64_t epoch;
	int64_t report, next_piece; /* in progress; next_piece 0: none is */
	/* A report may miss a replica while others come and go, so rows last for two reports. */
	int64_t complete_report, oldest_report; /* complete_report 0: none */
	struct broker_load load;
	struct arena arena; /* of the disks */
};
struct load_table {
	struct map reporters; /* by broker id */
	struct strmap topics; /* by topic id */
	int64_t n_reports, swept_ms;
};

struct load_table *load_table_new(uint64_t seed)
{
	struct load_table *t = mem_alloc(sizeof(*t));

	map_init(&t->reporters, seed);
	strmap_init(&t->topics, seed);
	return t;
}

static void free_topic(struct topic_rows *rows)
{
	for (int32_t i = 0; i < rows->n_partitions; i++)
		mem_free(rows->partitions[i].v);
	mem_free(rows->partitions);
	mem_free(rows);
}

static void free_reporter(struct reporter *r)
{
	arena_fini(&r->arena);
	mem_free(r);
}

void load_table_free(struct load_table *t)
{
	if (t == NULL)
		return;
	MAP_FOR (slot, &t->reporters)
		free_reporter(slot->value);
	STRMAP_FOR (slot, &t->topics)
		free_topic(slot->value);
	map_fini(&t->reporters);
	strmap_fini(&t->topics);
	mem_free(t);
}

static struct str make_key(const struct uuid *id)
{
	return (struct str){ (const char *)id->b, sizeof(id->b) };
}

static struct reporter *find_reporter(const struct load_table *t, int32_t broker)
{
	return map_find(&t->reporters, (uint32_t)broker);
}

static struct row *find_row(const struct topic_rows *rows, int32_t partition, int32_t broker)
{
	if (rows == NULL || partition < 0 || partition >= rows->n_partitions)
		return NULL;
	for (int32_t i = 0; i < rows->partitions[partition].n; i++)
		if (rows->partitions[partition].v[i].broker == broker)
			return &rows->partitions[partition].v[i];
	return NULL;
}

/* ---- reports --------------------------------------------------------------------------------- */

static bool is_valid_topic(const Weir__TopicLoad *m)
{
	size_t n = m->n_partitions;
	struct uuid id;

	if (!uuid_of(&m->topic_id, &id) || m->n_disks != n || m->n_bytes != n ||
	    m->n_growth_bytes != n || m->n_write_rates != n || m->n_read_rates != n)
		return false;
	for (size_t i = 0; i < n; i++)
		if (m->disks[i] < BALANCE_DISK_UNKNOWN || m->disks[i] >= DISKS_MAX ||
		    m->bytes[i] < 0 || m->growth_bytes[i] < 0 || m->write_rates[i] < 0 ||
		    m->read_rates[i] < 0)
			return false;
	for (size_t i = 0; i < m->n_futures; i++)
		if (m->futures[i]->disk < 0 || m->futures[i]->disk >= DISKS_MAX ||
		    m->futures[i]->bytes < 0)
			return false;
	return true;
}

static bool is_valid_report(const Weir__LoadReport *m)
{
	if (m->piece < 0 || m->copy_rate < 0 || m->duration_ms < 0 || m->n_disks > DISKS_MAX ||
	    (m->is_last && m->n_disks == 0))
		return false;
	for (size_t i = 0; i < m->n_disks; i++)
		if (m->disks[i]->capacity_bytes < 0 ||
		    strlen(m->disks[i]->path) > LOAD_PATH_BYTES_MAX)
			return false;
	for (size_t i = 0; i < m->n_topics; i++)
		if (!is_valid_topic(m->topics[i]))
			return false;
	return true;
}

static struct topic_rows *ensure_topic(struct load_table *t, const struct image_topic *topic)
{
	struct topic_rows *rows = strmap_find(&t->topics, make_key(&topic->id));

	if (rows == NULL) {
		rows = mem_alloc(sizeof(*rows));
		rows->id = topic->id;
		strmap_put(&t->topics, make_key(&rows->id), rows);
	}
	if (rows->n_partitions < topic->n_partitions)
		rows->partitions = mem_grow(rows->partitions, (size_t)topic->n_partitions *
								      sizeof(*rows->partitions));
	while (rows->n_partitions < topic->n_partitions)
		rows->partitions[rows->n_partitions++] = (struct partition_rows){ 0 };
	return rows;
}

/* For a replica that has no row; it takes the row of one that has left. */
static struct row *add_row(struct partition_rows *rows, const struct image_ids *replicas)
{
	for (int32_t i = 0; i < rows->n; i++)
		if (!image_ids_has(replicas, rows->v[i].broker))
			return &rows->v[i];
	rows->v = mem_grow(rows->v, (size_t)(rows->n + 1) * sizeof(*rows->v));
	return &rows->v[rows->n++];
}

static void add_topic(struct load_table *t, const struct image *im, const struct reporter *r,
		      const Weir__TopicLoad *m)
{
	struct uuid id;
	const struct image_topic *topic =
		uuid_of(&m->topic_id, &id) ? image_topic_by_id(im, id) : NULL;
	struct topic_rows *rows = topic != NULL ? ensure_topic(t, topic) : NULL;

	for (size_t i = 0; rows != NULL && i < m->n_partitions; i++) {
		const struct image_partition *p = image_partition(topic, m->partitions[i]);
		struct row *row = find_row(rows, m->partitions[i], r->id);

		if (p == NULL || !image_ids_has(&p->replicas, r->id))
			continue;
		if (row == NULL)
			row = add_row(&rows->partitions[m->partitions[i]], &p->replicas);
		*row = (struct row){
			.broker = r->id,
			.report = r->report,
			.load = { i64_min(m->bytes[i], REPLICA_BYTES_MAX), (int16_t)m->disks[i], -1,
				  0 },
			.growth_bytes = i64_min(m->growth_bytes[i], REPLICA_BYTES_MAX),
			.write_rate = i64_min(m->write_rates[i], RATE_MAX),
			.read_rate = i64_min(m->read_rates[i], RATE_MAX),
		};
	}
	for (size_t i = 0; i < m->n_futures; i++) {
		struct row *row = find_row(rows, m->futures[i]->partition, r->id);

		if (row == NULL)
			continue;
		row->load.future_disk = (int16_t)m->futures[i]->disk;
		row->load.future_bytes = i64_min(m->futures[i]->bytes, REPLICA_BYTES_MAX);
	}
}

static struct reporter *begin_report(struct load_table *t, const Weir__LoadReport *m)
{
	struct reporter *r = find_reporter(t, m->broker);

	if (r == NULL) {
		r = mem_alloc(sizeof(*r));
		r->id = m->broker;
		arena_init(&r->arena, (size_t)2 * DISKS_MAX * LOAD_PATH_BYTES_MAX);
		map_put(&t->reporters, (uint32_t)r->id, r);
	}
	r->report = ++t->n_reports;
	if (r->epoch != m->broker_epoch)
		r->complete_report = 0;
	r->epoch = m->broker_epoch;
	return r;
}

static void complete_report(struct reporter *r, const Weir__LoadReport *m, int64_t now_ms)
{
	r->oldest_report = r->complete_report > 0 ? r->complete_report : r->report;
	r->complete_report = r->report;
	arena_reset(&r->arena);
	r->load = (struct broker_load){
		.measured_ms = now_ms - i64_min(m->duration_ms, INT32_MAX),
		.copy_rate = m->has_copy_rate ? i64_min(m->copy_rate, RATE_MAX) : -1,
		.disks = arena_must(&r->arena, m->n_disks * sizeof(*r->load.disks)),
		.n_disks = (int32_t)m->n_disks,
	};
	for (size_t i = 0; i < m->n_disks; i++)
		r->load.disks[i] = (struct balance_disk){
			.path = arena_str(&r->arena, str_of(m->disks[i]->path)),
			.capacity_bytes = i64_min(m->disks[i]->capacity_bytes, DISK_BYTES_MAX),
			.is_failed = m->disks[i]->is_failed,
		};
}

/* Forgets deleted topics and unregistered brokers.  A removal may shift another entry into the
 * slot. */
static void sweep_table(struct load_table *t, const struct image *im)
{
	struct topic_rows *rows;
	struct reporter *r;

	STRMAP_FOR (slot, &t->topics)
		while ((rows = slot->value) != NULL && image_topic_by_id(im, rows->id) == NULL)
			free_topic(strmap_remove(&t->topics, make_key(&rows->id)));
	MAP_FOR (slot, &t->reporters)
		while ((r = slot->value) != NULL && image_broker(im, r->id) == NULL)
			free_reporter(map_remove(&t->reporters, slot->key));
}

enum err load_table_add_report(struct load_table *t, const struct image *im,
			       const Weir__LoadReport *m, int64_t now_ms)
{
	const struct image_broker *broker = image_broker(im, m->broker);
	struct reporter *r;

	if (!is_valid_report(m))
		return ERR_INVALID;
	if (broker == NULL || broker->epoch != m->broker_epoch)
		return ERR_NOT_FOUND;
	r = m->piece == 0 ? begin_report(t, m) : find_reporter(t, m->broker);
	if (r == NULL)
		return ERR_NOT_FOUND;
	if (m->piece > 0 && (m->piece != r->next_piece || r->epoch != m->broker_epoch)) {
		r->next_piece = 0;
		return ERR_NOT_FOUND;
	}
	r->next_piece = m->is_last ? 0 : (int64_t)m->piece + 1;
	for (size_t i = 0; i < m->n_topics; i++)
		add_topic(t, im, r, m->topics[i]);
	if (m->is_last)
		complete_report(r, m, now_ms);
	if (now_ms >= t->swept_ms + SWEEP_MS) {
		t->swept_ms = now_ms;
		sweep_table(t, im);
	}
	return ERR_OK;
}

/* ---- queries --------------------------------------------------------------------------------- */

const struct broker_load *load_table_find_broker(const struct load_table *t, const struct image *im,
						 int32_t broker)
{
	const struct image_broker *b = image_broker(im, broker);
	const struct reporter *r = find_reporter(t, broker);

	return b != NULL && r != NULL && r->epoch == b->epoch && r->complete_report > 0 ? &r->load
											: NULL;
}

/* Whether its disk numbers refer to the reporter's disks. */
static bool is_current(const struct reporter *r, const struct row *row)
{
	return r != NULL && row != NULL && r->complete_report > 0 &&
	       row->report >= r->oldest_report && row->load.disk < r->load.n_disks &&
	       row->load.future_disk < r->load.n_disks;
}

bool load_table_find_replica(const struct load_table *t, const struct image *im, int32_t broker,
			     struct uuid topic_id, int32_t partition, struct replica_load *out)
{
	const struct row *row =
		find_row(strmap_find(&t->topics, make_key(&topic_id)), partition, broker);

	if (load_table_find_broker(t, im, broker) == NULL ||
	    !is_current(find_reporter(t, broker), row))
		return false;
	*out = row->load;
	return true;
}

/* ---- the model ------------------------------------------------------------------------------- */

struct builder {
	const struct load_table *table;
	const struct image *image;
	struct arena *arena;
	struct balance_model *model;
	int32_t cap_brokers;
};

static void describe_broker(const struct builder *b, struct balance_broker *out)
{
	const struct image_broker *broker = image_broker(b->image, out->id);
	const struct reporter *r = find_reporter(b->table, out->id);

	if (broker == NULL)
		return;
	if (image_broker_active(b->image, out->id))
		out->state = broker->is_drained ? BALANCE_BROKER_LEAVING : BALANCE_BROKER_UP;
	if (!str_null(broker->rack))
		out->rack = arena_str(b->arena, broker->rack);
	if (r == NULL || r->complete_report == 0)
		return;
	out->n_disks = r->load.n_disks;
	out->disks = arena_must(b->arena, (size_t)out->n_disks * sizeof(*out->disks));
	for (int32_t i = 0; i < out->n_disks; i++) {
		out->disks[i] = r->load.disks[i];
		out->disks[i].path = arena_str(b->arena, r->load.disks[i].path);
	}
}

static void ensure_broker(struct builder *b, int32_t id)
{
	struct balance_model *m = b->model;
	int32_t low = 0, high = m->n_brokers;

	while (low < high) {
		int32_t middle = low + (high - low) / 2;

		if (m->brokers[middle].id == id)
			return;
		if (m->brokers[middle].id < id)
			low = middle + 1;
		else
			high = middle;
	}
	if (m->n_brokers == b->cap_brokers) {
		struct balance_broker *old = m->brokers;

		b->cap_brokers *= 2;
		m->brokers = arena_must(b->arena, (size_t)b->cap_brokers * sizeof(*old));
		memcpy(m->brokers, old, (size_t)m->n_brokers * sizeof(*old));
	}
	memmove(m->brokers + low + 1, m->brokers + low,
		(size_t)(m->n_brokers++ - low) * sizeof(*m->brokers));
	m->brokers[low] = (struct balance_broker){ .id = id, .state = BALANCE_BROKER_AWAY };
	describe_broker(b, &m->brokers[low]);
}

/* The size is the leader's, because a new replica is a copy of it.  Without a leader's figures it
 * is the largest that any replica had.  load_meter.h explains the rates. */
static void measure_partition(const struct partition_rows *rows, const struct image_partition *p,
			      struct balance_partition *out)
{
	int64_t leader_bytes = -1, growth_bytes = 0, write_rate = 0, read_rate = 0;

	for (const struct row *row = rows->v; row != rows->v + rows->n; row++) {
		out->bytes = i64_max(out->bytes, row->load.bytes);
		if (row->broker == p->leader)
			leader_bytes = row->load.bytes;
		if (!image_ids_has(&p->isr, row->broker))
			continue;
		growth_bytes = i64_max(growth_bytes, row->growth_bytes);
		write_rate = i64_max(write_rate, row->write_rate);
		read_rate += row->read_rate;
	}
	/* A leader that was a new replica at its last report had only a part. */
	if (leader_bytes >= out->bytes - out->bytes / 4)
		out->bytes = leader_bytes;
	out->forecast_bytes = out->bytes + growth_bytes;
	out->leader_rate = write_rate + read_rate;
}

static void add_partition(struct builder *b, const struct image_partition *p,
			  const struct topic_rows *rows, struct balance_partition *out)
{
	struct image_ids targets = image_targets(p);

	out->mobility = image_is_moving(p) ? BALANCE_FIXED : BALANCE_MOVABLE;
	out->n_replicas = targets.n;
	out->replicas = arena_must(b->arena, (size_t)targets.n * sizeof(*out->replicas));
	for (int32_t i = 0; i < targets.n; i++) {
		int32_t id = targets.v[i];
		const struct row *row = find_row(rows, out->number, id);
		struct balance_replica *replica = &out->replicas[i];

		ensure_broker(b, id);
		*replica = (struct balance_replica){ .broker = id,
						     .disk = BALANCE_DISK_UNKNOWN,
						     .is_in_sync = image_ids_has(&p->isr, id),
						     .is_offline = image_ids_has(&p->offline, id) };
		if (!is_current(find_reporter(b->table, id), row))
			continue;
		replica->disk = row->load.disk;
		if (row->load.future_disk >= 0) {
			replica->disk = row->load.future_disk;
			out->mobility = BALANCE_FIXED;
		}
	}
	if (rows != NULL && out->number < rows->n_partitions && rows->partitions[out->number].n > 0)
		measure_partition(&rows->partitions[out->number], p, out);
}

void load_table_build_model(const struct load_table *t, const struct image *im, struct arena *a,
			    struct balance_model *m)
{
	struct builder b = { t, im, a, m, im->n_brokers + 1 };
	size_t n = 1;

	for (int32_t i = 0; i < im->n_topics; i++)
		n += (size_t)image_topic_at(im, i)->n_partitions;
	*m = (struct balance_model){ 0 };
	m->brokers = arena_must(a, (size_t)b.cap_brokers * sizeof(*m->brokers));
	m->partitions = arena_must(a, n * sizeof(*m->partitions));
	for (int32_t i = 0; i < im->n_brokers; i++)
		ensure_broker(&b, im->brokers[i]->id);
	for (int32_t i = 0; i < im->n_topics; i++) {
		const struct image_topic *topic = image_topic_at(im, i);
		const struct topic_rows *rows = strmap_find(&t->topics, make_key(&topic->id));
		struct str name = arena_str(a, topic->name);

		for (int32_t j = 0; j < topic->n_partitions; j++) {
			struct balance_partition *out = &m->partitions[m->n_partitions++];

			*out = (struct balance_partition){ .topic_id = topic->id,
							   .topic = name,
							   .number = j };
			add_partition(&b, image_partition(topic, j), rows, out);
		}
	}
}
