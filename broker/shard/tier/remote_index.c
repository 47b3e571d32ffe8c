/* remote_index.c - see remote_index.h. */
#include "broker/shard/tier/remote_index.h"

#include "common/tier/download.h"

#define DECODED_BYTES_MAX ((size_t)16 * TIER_INDEX_BYTES_MAX)

/* Searches end at a row's last_stable, below which no later row begins. */
static void copy_aborted(struct aborted *to, const Weir__TierRecords *from)
{
	int64_t last_stable = INT64_MAX;

	to->n = to->cap = (int32_t)from->n_aborted_markers;
	to->v = to->n > 0 ? mem_alloc((size_t)to->n * sizeof(*to->v)) : NULL;
	for (int32_t i = to->n - 1; i >= 0; i--) {
		to->v[i] =
			(struct aborted_txn){ from->aborted_producers[i], from->aborted_firsts[i],
					      from->aborted_markers[i], last_stable };
		last_stable = i64_min(last_stable, from->aborted_firsts[i]);
	}
}

static void copy_records(struct remote_index *to, const Weir__TierRecords *from)
{
	to->n_chunks = (int32_t)from->n_chunk_ends;
	to->chunks = mem_alloc(from->n_chunk_ends * sizeof(*to->chunks));
	for (int32_t i = 0; i < to->n_chunks; i++)
		to->chunks[i] = tier_get_chunk(from, i);
	copy_aborted(&to->aborted, from);
	epoch_cache_init(&to->epochs);
	for (size_t i = 0; i < from->n_epochs; i++)
		(void)epoch_cache_assign(&to->epochs, from->epochs[i],
					 i64_max(from->epoch_starts[i], 0));
}

enum err remote_index_download(struct remote_index *index, struct store *store,
			       const struct tier_object *object, int64_t end, struct text *why)
{
	char key[STORE_KEY_BYTES];
	Weir__TierIndex *decoded;
	struct arena arena;
	enum err e;

	arena_init(&arena, DECODED_BYTES_MAX);
	e = tier_download_index(store, object, &arena, &decoded, why);
	if (!e && (!decoded->records || decoded->records->end < end)) {
		tier_format_key(object, TIER_INDEX, key);
		text_printf(why, "%s in %s lacks records that the cluster's metadata names", key,
			    store->url);
		e = ERR_CORRUPT;
	}
	if (!e)
		copy_records(index, decoded->records);
	arena_fini(&arena);
	return e;
}

void remote_index_fini(struct remote_index *index)
{
	mem_free(index->chunks);
	aborted_fini(&index->aborted);
	epoch_cache_fini(&index->epochs);
}

int64_t remote_index_count_bytes(const struct remote_index *index)
{
	return index->n_chunks * (int64_t)sizeof(*index->chunks) +
	       index->aborted.cap * (int64_t)sizeof(*index->aborted.v) +
	       index->epochs.cap * (int64_t)sizeof(*index->epochs.v);
}

int32_t remote_index_find_chunk(const struct remote_index *index, int64_t offset)
{
	int32_t place = 0;

	while (place < index->n_chunks - 1 && index->chunks[place].end <= offset)
		place++;
	return place;
}
