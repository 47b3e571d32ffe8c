/* remote_log.c - lookups in remote logs, and the records that change and describe them. */
#include "common/meta/remote_log.h"

#include "common/base/uuid_pb.h"
#include "common/meta/image_priv.h"
#include "common/meta/remote_pages.h"

#define DUMP_ITEMS 128 /* segments, and as much garbage, in one record of a snapshot */

static int compare_rows(const void *row, const void *key)
{
	const struct remote_log *a = row, *b = key;
	int order = memcmp(&a->topic_id, &b->topic_id, sizeof(a->topic_id));

	return order ? order : (a->partition > b->partition) - (a->partition < b->partition);
}

static const struct remote_log *locate_row(const struct meta_rows *all, struct uuid topic_id,
					   int32_t partition, int32_t *at)
{
	struct remote_log key = { .topic_id = topic_id, .partition = partition };

	return meta_rows_find(all, compare_rows, &key, at);
}

const struct remote_log *remote_log_find(const struct image *im, struct uuid topic_id,
					 int32_t partition)
{
	int32_t at;

	return locate_row(im->remote_logs, topic_id, partition, &at);
}

const struct remote_log *remote_log_find_next(const struct image *im, struct uuid topic_id,
					      int32_t partition)
{
	int32_t at;
	const struct remote_log *r = locate_row(im->remote_logs, topic_id, partition, &at);

	if (!r && at < meta_rows_n(im->remote_logs))
		r = meta_rows_at(im->remote_logs, at);
	return r && uuid_eq(r->topic_id, topic_id) ? r : NULL;
}

struct remote_segment remote_log_get_segment(const struct remote_log *r, int32_t place)
{
	return remote_pages_get(&r->segments, place)->segment;
}

struct remote_garbage remote_log_get_garbage(const struct remote_log *r, int32_t place)
{
	return remote_pages_get(&r->garbage, place)->garbage;
}

/* Returns the first place whose key is above the value.  The keys must not descend. */
static int32_t find_above(const struct remote_pages *l,
			  int64_t (*get_key)(const struct remote_pages *, int32_t), int64_t value)
{
	int32_t low = 0, high = l->n;

	while (low < high) {
		int32_t mid = low + (high - low) / 2;

		if (get_key(l, mid) > value)
			high = mid;
		else
			low = mid + 1;
	}
	return low;
}

static int64_t get_end(const struct remote_pages *l, int32_t place)
{
	return remote_pages_get(l, place)->segment.end;
}

static int64_t get_epoch(const struct remote_pages *l, int32_t place)
{
	while (place < l->n && remote_pages_get(l, place)->segment.last_epoch < 0)
		place++;
	return place < l->n ? remote_pages_get(l, place)->segment.last_epoch : INT64_MAX;
}

static int64_t get_due(const struct remote_pages *l, int32_t place)
{
	return remote_pages_get(l, place)->garbage.due_ms;
}

int32_t remote_log_find_offset(const struct remote_log *r, int64_t offset)
{
	return find_above(&r->segments, get_end, offset);
}

int32_t remote_log_find_epoch(const struct remote_log *r, int32_t epoch)
{
	return find_above(&r->segments, get_epoch, epoch);
}

int32_t remote_log_find_garbage(const struct remote_log *r, uint64_t id)
{
	for (int32_t i = 0; i < i32_min(r->garbage.n, REMOTE_FORGET_WINDOW); i++)
		if (remote_log_get_garbage(r, i).id == id)
			return i;
	return -1;
}

int32_t remote_log_find_due(const struct remote_log *r, int64_t time_ms)
{
	return find_above(&r->garbage, get_due, time_ms);
}

struct str remote_logs_get_topic_name(const struct image *im, struct uuid topic_id)
{
	const struct image_topic *t = image_topic_by_id(im, topic_id);
	const struct remote_log *r = remote_log_find_next(im, topic_id, 0);

	return t ? t->name : r ? r->deleted_name : (struct str){ 0 };
}

bool remote_logs_have_open(const struct image *im, struct uuid topic_id)
{
	REMOTE_LOGS_FOR (r, im, topic_id)
		if (r->is_open)
			return true;
	return false;
}

bool image_has_store(const struct image *im)
{
	for (int32_t i = 0; i < im->n_brokers; i++)
		if (im->brokers[i]->has_store)
			return true;
	return false;
}

bool remote_logs_have_summary(const struct image *im)
{
	for (int32_t i = 0; i < meta_rows_n(im->remote_logs); i++)
		if (remote_log_is_summary(meta_rows_at(im->remote_logs, i)))
			return true;
	return false;
}

int64_t remote_logs_count_segments(const struct image *im)
{
	int64_t n = 0;

	for (int32_t i = 0; i < meta_rows_n(im->remote_logs); i++)
		n += ((const struct remote_log *)meta_rows_at(im->remote_logs, i))->n_segments;
	return n;
}

uint64_t remote_logs_get_store_id(const struct image *im)
{
	for (int32_t i = 0; i < meta_rows_n(im->remote_logs); i++) {
		const struct remote_log *r = meta_rows_at(im->remote_logs, i);

		if (r->is_open || r->n_garbage > 0)
			return r->store_id;
	}
	return 0;
}

bool remote_txns_are_valid(const Weir__RemoteTxns *t)
{
	size_t n = t ? t->n_producer_ids : 0;

	if (t && (n > REMOTE_TXNS_MAX || t->n_epochs != n || t->n_commits != n))
		return false;
	for (size_t i = 0; i < n; i++)
		if (t->producer_ids[i] < 0 || t->epochs[i] < INT16_MIN || t->epochs[i] > INT16_MAX)
			return false;
	return true;
}

Weir__RemoteTxns *remote_txns_new(size_t capacity, struct arena *a)
{
	size_t bytes = sizeof(Weir__RemoteTxns) +
		       capacity * (sizeof(int64_t) + sizeof(int32_t) + sizeof(protobuf_c_boolean));
	Weir__RemoteTxns *t = a ? arena_must(a, bytes) : mem_alloc(bytes);

	weir__remote_txns__init(t);
	t->producer_ids = (void *)(t + 1);
	t->epochs = (void *)(t->producer_ids + capacity);
	t->commits = (void *)(t->epochs + capacity);
	return t;
}

void remote_txns_add(Weir__RemoteTxns *t, int64_t producer_id, int32_t epoch, bool is_commit)
{
	t->producer_ids[t->n_producer_ids++] = producer_id;
	t->epochs[t->n_epochs++] = epoch;
	t->commits[t->n_commits++] = is_commit;
}

Weir__RemoteTxns *remote_txns_copy(const Weir__RemoteTxns *from, struct arena *a)
{
	size_t n = from ? from->n_producer_ids : 0;
	Weir__RemoteTxns *t = n > 0 ? remote_txns_new(n, a) : NULL;

	for (size_t i = 0; i < n; i++)
		remote_txns_add(t, from->producer_ids[i], from->epochs[i], from->commits[i]);
	return t;
}

static void clear_row(struct meta_row *row)
{
	struct remote_log *r = (struct remote_log *)row;

	text_free(r->deleted_name);
	mem_free(r->open_txns);
	meta_rows_put(r->segments.pages);
	meta_rows_put(r->garbage.pages);
}

/* The fields that a row and a record have in common. */
#define COPY_FIELDS(to, from)                                                                      \
	do {                                                                                       \
		(to)->partition = (from)->partition;                                               \
		(to)->version = (from)->version;                                                   \
		(to)->store_id = (from)->store_id;                                                 \
		(to)->is_open = (from)->is_open;                                                   \
		(to)->start = (from)->start;                                                       \
		(to)->end = (from)->end;                                                           \
		(to)->upload_id = (from)->upload_id;                                               \
		(to)->upload_keep_ms = (from)->upload_keep_ms;                                     \
		(to)->checkpoint_id = (from)->checkpoint_id;                                       \
		(to)->description = (from)->description;                                           \
		(to)->uploaded_ms = (from)->uploaded_ms;                                           \
		(to)->deleted_ms = (from)->deleted_ms;                                             \
		(to)->trash_floor_ms = (from)->trash_floor_ms;                                     \
		(to)->trash_ms = (from)->trash_ms;                                                 \
	} while (0)

Weir__RemoteLogRecord remote_log_make_record(const struct remote_log *r)
{
	Weir__RemoteLogRecord m = WEIR__REMOTE_LOG_RECORD__INIT;

	COPY_FIELDS(&m, r);
	m.has_trash_floor_ms = r->trash_floor_ms > 0;
	m.topic_id = uuid_bytes(&r->topic_id);
	m.deleted_name = (char *)(uintptr_t)r->deleted_name.at;
	return m;
}

static bool is_well_formed(const Weir__RemoteLogRecord *m)
{
	size_t n = m->n_segment_ids;

	return m->partition >= 0 && m->partition < INT32_MAX && m->version > 0 && m->start >= 0 &&
	       m->start <= m->end && (m->is_open || m->start == m->end) && m->segments_base >= 0 &&
	       m->n_segment_lengths == n && m->n_segment_timestamps == n &&
	       m->n_segment_bytes == n && m->n_segment_epochs == n &&
	       m->n_garbage_due_ms == m->n_garbage_ids &&
	       m->n_garbage_abandoned == m->n_garbage_ids && remote_txns_are_valid(m->open_txns);
}

/* False: they do not continue the log. */
static bool append_segments(struct remote_log *r, const Weir__RemoteLogRecord *m)
{
	int32_t place = r->segments.n;
	int64_t base = m->segments_base;

	if (m->n_segment_ids > 0 && place > 0 && get_end(&r->segments, place - 1) != base)
		return false;
	remote_pages_insert(&r->segments, place, (int32_t)m->n_segment_ids);
	for (size_t i = 0; i < m->n_segment_ids; i++) {
		struct remote_segment s = { .id = m->segment_ids[i],
					    .base = base,
					    .max_timestamp_ms = m->segment_timestamps[i],
					    .bytes = m->segment_bytes[i],
					    .last_epoch = m->segment_epochs[i] };

		if (m->segment_lengths[i] <= 0 || m->segment_lengths[i] > m->end - base)
			return false;
		s.end = base += m->segment_lengths[i];
		r->bytes += s.bytes;
		remote_pages_set_segment(&r->segments, place++, s);
	}
	return true;
}

/* Returns the first of n new places. */
static int32_t insert_garbage(struct remote_log *r, int64_t due_ms, int32_t n)
{
	int32_t place = remote_log_find_due(r, due_ms);

	remote_pages_insert(&r->garbage, place, n);
	return place;
}

static void drop_segments(struct remote_log *r, int32_t from, int32_t to, int64_t due_ms)
{
	int32_t place = insert_garbage(r, due_ms, to - from);

	for (int32_t i = from; i < to; i++) {
		struct remote_segment s = remote_log_get_segment(r, i);

		r->bytes -= s.bytes;
		remote_pages_set_garbage(&r->garbage, place++,
					 (struct remote_garbage){ s.id, due_ms, false });
	}
	remote_pages_remove(&r->segments, from, to - from);
}

static void trim_segments(struct remote_log *r, int64_t due_ms)
{
	int32_t last;
	struct remote_segment s;

	drop_segments(r, 0, r->start < r->end ? remote_log_find_offset(r, r->start) : r->segments.n,
		      due_ms);
	if ((last = remote_log_find_offset(r, r->end)) == r->segments.n)
		return;
	s = remote_log_get_segment(r, last);
	if (s.base < r->end) {
		s.end = r->end;
		s.last_epoch = -1;
		remote_pages_set_segment(&r->segments, last++, s);
	}
	drop_segments(r, last, r->segments.n, due_ms);
}

/* Abandoned uploads keep their times, so they move behind the rest. */
static void purge_garbage(struct remote_log *r)
{
	struct remote_pages old = r->garbage;

	r->garbage = (struct remote_pages){ 0 };
	remote_pages_insert(&r->garbage, 0, old.n);
	for (int32_t pass = 0, place = 0; pass < 2; pass++)
		for (int32_t i = 0; i < old.n; i++) {
			struct remote_garbage g = remote_pages_get(&old, i)->garbage;

			g.due_ms = g.is_abandoned ? g.due_ms : 0;
			if (g.is_abandoned == (pass == 1))
				remote_pages_set_garbage(&r->garbage, place++, g);
		}
	meta_rows_put(old.pages);
}

static void change_garbage(struct remote_log *r, const Weir__RemoteLogRecord *m)
{
	for (size_t i = 0; i < m->n_forgotten_ids; i++) {
		int32_t place = remote_log_find_garbage(r, m->forgotten_ids[i]);

		if (place >= 0)
			remote_pages_remove(&r->garbage, place, 1);
	}
	if (m->has_trimmed_due_ms)
		trim_segments(r, m->trimmed_due_ms);
	for (size_t i = 0; i < m->n_garbage_ids; i++) {
		struct remote_garbage g = { m->garbage_ids[i], m->garbage_due_ms[i],
					    m->garbage_abandoned[i] };

		remote_pages_set_garbage(&r->garbage, insert_garbage(r, g.due_ms, 1), g);
	}
	if (m->purged)
		purge_garbage(r);
}

/* A summary keeps the totals of its snapshot, because a record does not tell the new ones. */
static bool fill_lists(struct remote_log *r, const struct remote_log *old,
		       const Weir__RemoteLogRecord *m)
{
	if (m->totals || (old && remote_log_is_summary(old))) {
		r->n_segments = m->totals ? m->totals->segments : old->n_segments;
		r->n_garbage = m->totals ? m->totals->garbage : old->n_garbage;
		r->bytes = m->totals ? m->totals->bytes : old->bytes;
		return true;
	}
	if (old) {
		r->bytes = old->bytes;
		r->segments = old->segments;
		r->garbage = old->garbage;
		(void)meta_rows_get(r->segments.pages);
		(void)meta_rows_get(r->garbage.pages);
	}
	if (!append_segments(r, m))
		return false;
	change_garbage(r, m);
	r->n_segments = r->segments.n;
	r->n_garbage = r->garbage.n;
	return true;
}

static void remove_row(struct meta_rows **all, int32_t at)
{
	meta_rows_remove(all, at);
	if (meta_rows_n(*all) == 0) { /* readers test the pointer */
		meta_rows_put(*all);
		*all = NULL;
	}
}

enum err remote_logs_apply(struct meta_rows **all, const Weir__RemoteLogRecord *m)
{
	const struct remote_log *old;
	struct remote_log *r;
	struct uuid topic_id;
	bool keeps_txns;
	int32_t at;

	if (!uuid_of(&m->topic_id, &topic_id) || !is_well_formed(m))
		return ERR_INVALID;
	old = locate_row(*all, topic_id, m->partition, &at);
	if (m->removed) {
		if (old)
			remove_row(all, at);
		return old ? ERR_OK : ERR_NOT_FOUND;
	}
	r = meta_row_new(sizeof(*r));
	r->row.clear = clear_row;
	r->topic_id = topic_id;
	COPY_FIELDS(r, m);
	if (m->deleted_name)
		r->deleted_name = text_dup(str_of(m->deleted_name));
	keeps_txns = !m->open_txns && old && old->end == r->end && r->is_open;
	r->open_txns = remote_txns_copy(keeps_txns ? old->open_txns : m->open_txns, NULL);
	if (!fill_lists(r, old, m)) {
		clear_row(&r->row);
		mem_free(r);
		return ERR_INVALID;
	}
	if (old)
		meta_rows_replace(all, at, &r->row);
	else
		meta_rows_insert(all, at, &r->row);
	return ERR_OK;
}

struct columns {
	uint64_t ids[DUMP_ITEMS], garbage_ids[DUMP_ITEMS];
	int64_t lengths[DUMP_ITEMS], timestamps[DUMP_ITEMS], due_ms[DUMP_ITEMS];
	int32_t bytes[DUMP_ITEMS], epochs[DUMP_ITEMS];
	protobuf_c_boolean abandoned[DUMP_ITEMS];
};

static void fill_columns(Weir__RemoteLogRecord *m, struct columns *c, const struct remote_log *r,
			 int32_t from)
{
	int32_t n;

	for (n = 0; n < DUMP_ITEMS && from + n < r->n_segments; n++) {
		struct remote_segment s = remote_log_get_segment(r, from + n);

		m->segments_base = n == 0 ? s.base : m->segments_base;
		c->ids[n] = s.id;
		c->lengths[n] = s.end - s.base;
		c->timestamps[n] = s.max_timestamp_ms;
		c->bytes[n] = s.bytes;
		c->epochs[n] = s.last_epoch;
	}
	m->has_segments_base = n > 0;
	m->n_segment_ids = m->n_segment_lengths = m->n_segment_timestamps = (size_t)n;
	m->n_segment_bytes = m->n_segment_epochs = (size_t)n;
	m->segment_ids = c->ids;
	m->segment_lengths = c->lengths;
	m->segment_timestamps = c->timestamps;
	m->segment_bytes = c->bytes;
	m->segment_epochs = c->epochs;
	for (n = 0; n < DUMP_ITEMS && from + n < r->n_garbage; n++) {
		struct remote_garbage g = remote_log_get_garbage(r, from + n);

		c->garbage_ids[n] = g.id;
		c->due_ms[n] = g.due_ms;
		c->abandoned[n] = g.is_abandoned;
	}
	m->n_garbage_ids = m->n_garbage_due_ms = m->n_garbage_abandoned = (size_t)n;
	m->garbage_ids = c->garbage_ids;
	m->garbage_due_ms = c->due_ms;
	m->garbage_abandoned = c->abandoned;
}

void remote_logs_dump(const struct meta_rows *all, bool with_segments,
		      void (*each)(void *, const Weir__MetadataRecord *), void *arg)
{
	for (int32_t i = 0; i < meta_rows_n(all); i++) {
		const struct remote_log *r = meta_rows_at(all, i);
		Weir__MetadataRecord record = WEIR__METADATA_RECORD__INIT;
		Weir__RemoteLogTotals totals = WEIR__REMOTE_LOG_TOTALS__INIT;
		Weir__RemoteLogRecord m = remote_log_make_record(r);
		int32_t n = i32_max(r->segments.n, r->garbage.n);
		struct columns columns;

		record.body_case = WEIR__METADATA_RECORD__BODY_REMOTE_LOG;
		record.remote_log = &m;
		m.open_txns = with_segments ? r->open_txns : NULL;
		for (int32_t from = 0; with_segments && from < n; from += DUMP_ITEMS) {
			fill_columns(&m, &columns, r, from);
			each(arg, &record);
			m.open_txns = NULL;
		}
		if (with_segments && n > 0)
			continue;
		totals.segments = r->n_segments;
		totals.garbage = r->n_garbage;
		totals.bytes = r->bytes;
		m.totals = &totals;
		each(arg, &record);
	}
}
