/* download.c - see download.h. */
#include "common/tier/download.h"

#include "common/base/crc32c.h"

struct checked_sink {
	struct store_sink next;
	uint32_t crc;
};

static enum err report_missing(const struct store *s, const char *key, struct text *why)
{
	text_init(why, why->at, why->cap);
	text_printf(why, "%s is missing from %s", key, s->url);
	return ERR_NOT_FOUND;
}

enum err tier_download_index(struct store *s, const struct tier_object *o, struct arena *mem,
			     Weir__TierIndex **out, struct text *why)
{
	char key[STORE_KEY_BYTES];
	struct store_bytes bytes;
	enum err e;

	*out = NULL;
	tier_format_key(o, TIER_INDEX, key);
	e = store_get_bytes(s, key, TIER_INDEX_BYTES_MAX, &bytes, why);
	if (!e)
		e = tier_decode_index((struct str){ bytes.at, bytes.n }, o, mem, out, why);
	mem_free(bytes.at);
	if (e == ERR_NOT_FOUND)
		return report_missing(s, key, why);
	return e == ERR_LIMIT ? ERR_CORRUPT : e;
}

static enum err write_checked(void *arg, struct str bytes)
{
	struct checked_sink *sink = arg;

	sink->crc = crc32c(sink->crc, bytes.at, bytes.n);
	return sink->next.write(sink->next.arg, bytes);
}

enum err tier_download_chunk(struct store *s, const struct tier_object *o,
			     const struct tier_chunk *chunk, struct store_sink sink,
			     struct text *why)
{
	struct checked_sink checked = { .next = sink };
	char key[STORE_KEY_BYTES];
	enum err e;

	tier_format_key(o, TIER_LOG, key);
	e = s->get(s, key, chunk->range, (struct store_sink){ write_checked, &checked }, why);
	if (e == ERR_NOT_FOUND)
		return report_missing(s, key, why);
	if (e || checked.crc == chunk->crc)
		return e;
	text_printf(why, "%s is damaged: the checksum of offsets %lld to %lld is wrong", key,
		    (long long)chunk->base, (long long)chunk->end - 1);
	return ERR_CORRUPT;
}
