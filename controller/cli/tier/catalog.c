/* catalog.c - see catalog.h. */
#include "controller/cli/tier/catalog.h"

#include "common/base/arena_pb.h"
#include "controller/cli/base/out.h"

#include <stdio.h>
#include <stdlib.h>

#define INDEX_MEMORY_BYTES (16 * (size_t)TIER_INDEX_BYTES_MAX)
#define PARTITIONS_MAX 1000000
#define ID_DIGITS 16
#define ATTEMPTS_MAX 20

struct listed_entry {
	const char *name; /* within its folder */
	int64_t bytes;
};

struct listing {
	struct bucket *bucket;
	const char *folder;
	bool wants_folders;
	struct listed_entry *v;
	int n;
};

static enum err add_entry(void *arg, const struct store_entry *entry)
{
	struct listing *l = arg;
	struct str name = entry->key;

	if (!str_skip_prefix(&name, str_of(l->folder)) ||
	    str_has_suffix(name, STR("/")) != l->wants_folders)
		return ERR_OK;
	struct listed_entry listed = { bucket_printf(l->bucket, "%.*s",
						     (int)name.n - l->wants_folders, name.at),
				       entry->bytes };

	BUCKET_PUSH(l->bucket, l->v, l->n, listed);
	return ERR_OK;
}

static int compare_entries(const void *a, const void *b)
{
	const struct listed_entry *x = a, *y = b;

	return strcmp(y->name, x->name);
}

/* In descending order. */
static struct listing list_folder(struct bucket *b, const char *folder, bool wants_folders)
{
	struct listing l = { .bucket = b, .folder = folder, .wants_folders = wants_folders };
	struct text why = BUCKET_WHY;

	if (!b->failure && b->store->list(b->store, folder, add_entry, &l, &why))
		bucket_note_result(b, ERR_IO, &why);
	if (l.n > 0)
		qsort(l.v, (size_t)l.n, sizeof(*l.v), compare_entries);
	return l;
}

/* ---- partitions ------------------------------------------------------------------------------ */

const char *catalog_format_key(struct bucket *b, const struct stored_partition *p, uint64_t id,
			       enum tier_part part)
{
	struct tier_object name = p->name;
	char key[STORE_KEY_BYTES];

	name.id = id;
	tier_format_key(&name, part, key);
	return bucket_printf(b, "%s", key);
}

static bool parse_object_name(const char *name, uint64_t *id, enum tier_part *part)
{
	if (strspn(name, "0123456789abcdef") != ID_DIGITS)
		return false;
	*id = strtoull(name, NULL, 16);
	*part = strcmp(name + ID_DIGITS, ".log") == 0 ? TIER_LOG : TIER_INDEX;
	return *part == TIER_LOG || strcmp(name + ID_DIGITS, ".index") == 0;
}

/* Returns the id of the newest index, or 0. */
static uint64_t list_objects(struct bucket *b, struct stored_partition *p)
{
	const char *key = catalog_format_key(b, p, 0, TIER_LOG);
	struct listing l = list_folder(
		b, bucket_printf(b, "%.*s/", (int)(strrchr(key, '/') - key), key), false);
	uint64_t newest_id = 0;

	*p = (struct stored_partition){ .name = p->name };
	for (int i = 0; i < l.n; i++) {
		struct stored_object o = { .name = p->name, .bytes = { -1, -1 } };
		enum tier_part part;

		if (!parse_object_name(l.v[i].name, &o.name.id, &part))
			continue;
		if (p->n_objects == 0 || p->objects[p->n_objects - 1].name.id != o.name.id)
			BUCKET_PUSH(b, p->objects, p->n_objects, o);
		p->objects[p->n_objects - 1].bytes[part] = l.v[i].bytes;
		if (part == TIER_INDEX && newest_id == 0)
			newest_id = o.name.id;
	}
	return newest_id;
}

static Weir__TierIndex *copy_without_records(struct bucket *b, Weir__TierIndex *index,
					     struct arena *scratch)
{
	ProtobufCAllocator allocator = arena_pb(&b->mem);

	index->records = NULL;
	uint8_t *packed = arena_must(scratch, weir__tier_index__get_packed_size(index));
	size_t n = weir__tier_index__pack(index, packed);

	pthread_mutex_lock(&b->lock);
	index = weir__tier_index__unpack(&allocator, n, packed);
	pthread_mutex_unlock(&b->lock);
	return index;
}

/* False: the newest index has been deleted. */
static bool load_head(struct bucket *b, struct stored_partition *p, uint64_t newest_id)
{
	const struct stored_object *o = catalog_find_object(p, newest_id);
	struct arena scratch;

	if (!o)
		return false;
	arena_init(&scratch, INDEX_MEMORY_BYTES);
	for (; o < p->objects + p->n_objects && !p->description && !b->failure; o++) {
		struct text why = BUCKET_WHY;
		Weir__TierIndex *index;
		enum err e = tier_download_index(b->store, &o->name, &scratch, &index, &why);
		const char *problem = bucket_note_result(b, e, &why);

		if (o->name.id == newest_id && e == ERR_NOT_FOUND)
			break;
		if (o->name.id == newest_id)
			p->problem = problem;
		index = e ? NULL : copy_without_records(b, index, &scratch);
		p->head = p->head ? p->head : index;
		if (index && index->partitions > 0 && index->partitions <= PARTITIONS_MAX &&
		    index->replication_factor > 0)
			p->description = index;
		arena_reset(&scratch);
	}
	arena_fini(&scratch);
	return p->head || p->problem;
}

/* A listing may show a new object and miss the one before it.  So the head comes from one listing
 * and the objects from the next. */
void catalog_load_partition(struct bucket *b, void *element)
{
	struct stored_partition *p = element;
	uint64_t newest_id = list_objects(b, p);

	for (int i = 0; i < ATTEMPTS_MAX; i++) {
		uint64_t next_id = list_objects(b, p);

		if (next_id == 0 || load_head(b, p, newest_id) || b->failure)
			return;
		newest_id = next_id;
	}
	b->failure = bucket_printf(b, "%s is listed but cannot be found; run the command again",
				   catalog_format_key(b, p, newest_id, TIER_INDEX));
}

static void load_index(struct bucket *b, void *element)
{
	struct stored_object *o = element;
	struct text why = BUCKET_WHY;
	Weir__TierIndex *index;
	struct arena scratch;

	arena_init(&scratch, INDEX_MEMORY_BYTES);
	enum err e = tier_download_index(b->store, &o->name, &scratch, &index, &why);

	o->problem = bucket_note_result(b, e, &why);
	o->lacks_index = e == ERR_NOT_FOUND;
	o->previous_id = e ? 0 : index->previous_id;
	o->log_start = e ? 0 : index->log_start;
	if (!e && index->records) {
		o->n_chunks = (int32_t)index->records->n_chunk_ends;
		o->chunks = bucket_alloc(b, (size_t)o->n_chunks * sizeof(*o->chunks));
		for (int32_t i = 0; i < o->n_chunks; i++)
			o->chunks[i] = tier_get_chunk(index->records, i);
	}
	arena_fini(&scratch);
}

void catalog_load_indexes(struct bucket *b, struct stored_partition *p)
{
	bucket_run_each(b, load_index, p->objects, p->n_objects, sizeof(*p->objects));
}

static int compare_id_to_object(const void *key, const void *element)
{
	const struct stored_object *o = element;
	const uint64_t *id = key;

	return (*id < o->name.id) - (*id > o->name.id);
}

const struct stored_object *catalog_find_object(const struct stored_partition *p, uint64_t id)
{
	if (p->n_objects == 0)
		return NULL;
	return bsearch(&id, p->objects, (size_t)p->n_objects, sizeof(*p->objects),
		       compare_id_to_object);
}

void catalog_warn_of_unindexed_log(struct bucket *b, const struct stored_partition *p,
				   const char *action)
{
	if (p->objects[0].bytes[TIER_INDEX] < 0)
		fprintf(stderr,
			"warning: %s is not %s: its upload is unfinished, or its index is lost\n",
			text_of_user(b->cli,
				     catalog_format_key(b, p, p->objects[0].name.id, TIER_LOG)),
			action);
}

/* ---- topics ---------------------------------------------------------------------------------- */

static void add_partitions(struct bucket *b, struct stored_topic *t, int32_t n)
{
	while (t->n_partitions < n) {
		struct stored_partition p = { .name = { t->cluster_id, t->id, t->n_partitions,
							0 } };

		BUCKET_PUSH(b, t->partitions, t->n_partitions, p);
	}
}

static const Weir__TierIndex *choose_later(const Weir__TierIndex *a, const Weir__TierIndex *b)
{
	return !a || (b && b->time_ms > a->time_ms) ? b : a;
}

static void load_topic(struct bucket *b, struct stored_topic *t)
{
	struct listing l =
		list_folder(b, bucket_printf(b, "%s/%s/", t->cluster_id, t->id_text), true);
	const Weir__TierIndex *latest = NULL;
	int32_t number;

	for (int i = 0; i < l.n; i++)
		if (!parse_i32(str_of(l.v[i].name), &number) && number < PARTITIONS_MAX)
			add_partitions(b, t, number + 1);
	bucket_run_each(b, catalog_load_partition, t->partitions, t->n_partitions,
			sizeof(*t->partitions));
	for (int32_t i = 0; i < t->n_partitions; i++) {
		const Weir__TierIndex *description = t->partitions[i].description;

		latest = choose_later(latest, t->partitions[i].head);
		t->description = choose_later(t->description, description);
		add_partitions(b, t, description ? description->partitions : 0);
	}
	t->name = latest ? latest->topic : t->id_text;
	t->is_deleted = latest && latest->is_deleted;
}

static bool has_objects(const struct stored_topic *t)
{
	for (int32_t i = 0; i < t->n_partitions; i++)
		if (t->partitions[i].n_objects > 0)
			return true;
	return false;
}

static void add_topics(struct bucket *b, struct catalog *c, const char *cluster_id)
{
	struct listing l = list_folder(b, bucket_printf(b, "%s/", cluster_id), true);

	for (int i = 0; i < l.n; i++) {
		struct stored_topic t = { .cluster_id = cluster_id, .id_text = l.v[i].name };

		if (uuid_parse(str_of(t.id_text), &t.id))
			continue;
		load_topic(b, &t);
		if (has_objects(&t))
			BUCKET_PUSH(b, c->topics, c->n_topics, t);
	}
}

static int compare_topics(const void *a, const void *b)
{
	const struct stored_topic *x = a, *y = b;
	int order = strcmp(x->cluster_id, y->cluster_id);

	order = order ? order : strcmp(x->name, y->name);
	return order ? order : strcmp(x->id_text, y->id_text);
}

struct catalog catalog_load(struct bucket *b, const char *cluster_id)
{
	struct listing clusters = list_folder(b, "", true);
	struct catalog c = { 0 };

	for (int i = 0; i < clusters.n; i++)
		if (!cluster_id || strcmp(cluster_id, clusters.v[i].name) == 0)
			add_topics(b, &c, clusters.v[i].name);
	if (c.n_topics > 0)
		qsort(c.topics, (size_t)c.n_topics, sizeof(*c.topics), compare_topics);
	return c;
}

bool catalog_is_named(const struct stored_topic *t, const char *name_or_id)
{
	return strcmp(t->name, name_or_id) == 0 || strcmp(t->id_text, name_or_id) == 0;
}

int64_t catalog_sum_bytes(const struct stored_partition *p)
{
	int64_t bytes = 0;

	for (int i = 0; i < p->n_objects; i++)
		bytes += i64_max(p->objects[i].bytes[TIER_LOG], 0);
	return bytes;
}
