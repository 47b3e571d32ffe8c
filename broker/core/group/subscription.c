#include "broker/core/group/subscription.h"

#include "common/base/endian.h"

#define VERSION_MAX 3 /* known here */

static enum err read(struct str bytes, const struct schema *schema, struct arena *a, void *out)
{
	struct reader r;
	int16_t version;

	reader_init(&r, bytes.at, bytes.n);
	version = reader_i16(&r);
	if (r.bad || version < 0)
		return ERR_CORRUPT;
	return schema_decode(schema, i32_min(version, VERSION_MAX), &r, a, out);
}

enum err subscription_read(struct str bytes, struct arena *a,
			   struct consumer_protocol_subscription *out)
{
	return read(bytes, &consumer_protocol_subscription_schema, a, out);
}

enum err assignment_read(struct str bytes, struct arena *a,
			 struct consumer_protocol_assignment *out)
{
	return read(bytes, &consumer_protocol_assignment_schema, a, out);
}

/* All versions are alike: i16 version, topics with their partitions, user data, which is null. */
struct str assignment_write(struct str subscribed, const struct consumer_protocol_assignment *in,
			    struct arena *a)
{
	size_t n = 2 + 4 + 4;
	char *at, *to;

	for (int32_t i = 0; i < in->n_assigned_partitions; i++)
		n += 2 + in->assigned_partitions[i].topic.n + 4 +
		     4 * (size_t)in->assigned_partitions[i].n_partitions;
	to = at = arena_must(a, n);
	store_be16(to, subscribed.n >= 2 ? (uint16_t)i32_min(load_be16(subscribed.at), VERSION_MAX)
					 : 0);
	store_be32(to + 2, (uint32_t)in->n_assigned_partitions);
	to += 6;
	for (int32_t i = 0; i < in->n_assigned_partitions; i++) {
		const struct consumer_protocol_assignment_assigned_partition *t =
			&in->assigned_partitions[i];
		store_be16(to, (uint16_t)t->topic.n);
		memcpy(to + 2, t->topic.at, t->topic.n);
		to += 2 + t->topic.n;
		store_be32(to, (uint32_t)t->n_partitions);
		to += 4;
		for (int32_t k = 0; k < t->n_partitions; k++, to += 4)
			store_be32(to, (uint32_t)t->partitions[k]);
	}
	store_be32(to, UINT32_MAX);
	return (struct str){ at, n };
}
