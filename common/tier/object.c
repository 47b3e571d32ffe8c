/* object.c - see object.h.
 *
 * An index is "WEIRTIER", the format's version, the TierIndex, and a CRC-32C of all that.  The two
 * numbers have 32 bits and are big-endian. */
#include "common/tier/object.h"

#include "common/base/arena_pb.h"
#include "common/base/crc32c.h"
#include "common/base/endian.h"
#include "common/base/uuid_pb.h"

#define MAGIC UINT64_C(0x5745495254494552)
#define FORMAT_VERSION 1
#define VERSION_AT 8
#define HEADER_BYTES 12
#define CRC_BYTES 4

void tier_format_key(const struct tier_object *o, enum tier_part part, char out[STORE_KEY_BYTES])
{
	char topic_id[UUID_TEXT];
	struct text key;

	uuid_text(o->topic_id, topic_id);
	text_init(&key, out, STORE_KEY_BYTES);
	text_printf(&key, "%s/%s/%d/%016llx.%s", o->cluster_id, topic_id, o->partition,
		    (unsigned long long)o->id, part == TIER_LOG ? "log" : "index");
}

struct str tier_encode_index(const Weir__TierIndex *index, struct arena *mem)
{
	size_t crc_at = HEADER_BYTES + weir__tier_index__get_packed_size(index);
	uint8_t *at = arena_must(mem, crc_at + CRC_BYTES);

	store_be64(at, MAGIC);
	store_be32(at + VERSION_AT, FORMAT_VERSION);
	weir__tier_index__pack(index, at + HEADER_BYTES);
	store_be32(at + crc_at, crc32c(0, at, crc_at));
	return (struct str){ (const char *)at, crc_at + CRC_BYTES };
}

static bool has_valid_chunks(const Weir__TierRecords *r)
{
	size_t n = r->n_chunk_ends;
	int64_t end = r->base_offset, bytes = 0;

	if (n == 0 || r->n_chunk_bytes != n || r->n_chunk_max_timestamps != n ||
	    r->n_chunk_crcs != n)
		return false;
	for (size_t i = 0; i < n; i++) {
		if (r->chunk_ends[i] <= end || r->chunk_bytes[i] <= 0)
			return false;
		end = r->chunk_ends[i];
		bytes += r->chunk_bytes[i];
	}
	return r->base_offset >= 0 && end == r->end && bytes <= INT32_MAX;
}

static bool is_sorted(const int64_t *values, size_t n)
{
	for (size_t i = 1; i < n; i++)
		if (values[i] < values[i - 1])
			return false;
	return true;
}

static const char *find_inconsistency(const Weir__TierIndex *index, const struct tier_object *o)
{
	const Weir__TierRecords *r = index->records;

	if (!uuid_is(&index->topic_id, o->topic_id) || index->partition != o->partition ||
	    index->id != o->id)
		return "it is the index of another object";
	if (index->previous_id >= index->id)
		return "its previous segment is not an older one";
	if (index->log_start < 0 || index->log_start > index->log_end)
		return "its range of offsets is invalid";
	if (!r)
		return NULL;
	if (!has_valid_chunks(r))
		return "its chunks are inconsistent";
	if (r->n_aborted_firsts != r->n_aborted_producers ||
	    r->n_aborted_markers != r->n_aborted_producers ||
	    !is_sorted(r->aborted_markers, r->n_aborted_markers))
		return "its aborted transactions are inconsistent";
	if (r->n_epoch_starts != r->n_epochs || !is_sorted(r->epoch_starts, r->n_epoch_starts))
		return "its leader epochs are inconsistent";
	return NULL;
}

static enum err report_damage(const char *key, const char *cause, struct text *why)
{
	text_printf(why, "%s is damaged: %s", key, cause);
	return ERR_CORRUPT;
}

enum err tier_decode_index(struct str bytes, const struct tier_object *o, struct arena *mem,
			   Weir__TierIndex **out, struct text *why)
{
	ProtobufCAllocator allocator = arena_pb(mem);
	const uint8_t *at = (const uint8_t *)bytes.at;
	char key[STORE_KEY_BYTES];

	*out = NULL;
	tier_format_key(o, TIER_INDEX, key);
	if (bytes.n < HEADER_BYTES + CRC_BYTES || load_be64(at) != MAGIC)
		return report_damage(key, "it does not begin as an index does", why);
	size_t crc_at = bytes.n - CRC_BYTES;

	if (load_be32(at + crc_at) != crc32c(0, at, crc_at))
		return report_damage(key, "its checksum is wrong", why);
	if (load_be32(at + VERSION_AT) != FORMAT_VERSION) {
		text_printf(why, "%s has format version %u, which needs a newer release of Weir",
			    key, load_be32(at + VERSION_AT));
		return ERR_UNSUPPORTED;
	}
	Weir__TierIndex *index =
		weir__tier_index__unpack(&allocator, crc_at - HEADER_BYTES, at + HEADER_BYTES);
	const char *cause = index ? find_inconsistency(index, o) : "it cannot be decoded";

	if (cause)
		return report_damage(key, cause, why);
	*out = index;
	return ERR_OK;
}

struct tier_chunk tier_get_chunk(const Weir__TierRecords *r, int32_t place)
{
	int64_t at = 0;

	ASSERT(place >= 0 && (size_t)place < r->n_chunk_ends);
	for (int32_t i = 0; i < place; i++)
		at += r->chunk_bytes[i];
	return (struct tier_chunk){ .base = place > 0 ? r->chunk_ends[place - 1] : r->base_offset,
				    .end = r->chunk_ends[place],
				    .range = { at, r->chunk_bytes[place] },
				    .max_timestamp_ms = r->chunk_max_timestamps[place],
				    .crc = r->chunk_crcs[place] };
}
