/* quotas.h - how much clients may use of a broker: Kafka's client quotas, as an image has them.
 *
 * An entity is a user, a client id, both, or an address; a name that is null stands for all that
 * have no quota of their own.  One row per entity, sorted; those of addresses come first. */
#pragma once
#include "cluster/records.pb-c.h"
#include "common/base/arena.h"
#include "common/meta/meta_rows.h"

enum quota_part { QUOTA_USER, QUOTA_CLIENT, QUOTA_IP, QUOTA_PARTS };
enum quota_key {
	QUOTA_PRODUCED,    /* producer_byte_rate, bytes a second */
	QUOTA_CONSUMED,    /* consumer_byte_rate */
	QUOTA_TIME,        /* request_percentage, 100 is one thread */
	QUOTA_MUTATIONS,   /* controller_mutation_rate, partitions a second */
	QUOTA_CONNECTIONS, /* connection_creation_rate, of an address */
	QUOTA_KEYS,
};
struct quota_entity {
	bool has[QUOTA_PARTS];
	struct str name[QUOTA_PARTS]; /* null: the default */
};
struct quota {
	struct meta_row row;
	struct quota_entity of;
	double limit[QUOTA_KEYS]; /* 0: none */
};
static inline const struct quota *quota_at(const struct meta_rows *t, int32_t i)
{
	return meta_rows_at(t, i);
}

#define QUOTA_USER_PREFIX STR("User:") /* optional in the name of a user */
/* The largest int64, as a double: Kafka's users set it to exempt a client from a default quota. */
#define QUOTA_UNLIMITED 0x1p63
/* Convert between a limit and the value in a record, whose range is smaller.  Limit 0: none. */
double quota_record_value(double limit);
double quota_record_limit(const Weir__QuotaRecord *);

must_check enum err quotas_apply(struct meta_rows **, const Weir__QuotaRecord *);
/* NULL: it has none. */
const struct quota *quotas_find(const struct meta_rows *, const struct quota_entity *);
/* One for each of its limits; the record is each()'s for the call. */
void quota_records(const struct quota *, void (*each)(void *arg, const Weir__QuotaRecord *),
		   void *arg);

/* NULL: it is one; else why not, as a sentence.  The text stays the message's. */
const char *quota_entity_of(Weir__QuotaEntity *const *, size_t n, struct quota_entity *out);
/* NULL: this entity may have this limit, or lose it; else why not. */
const char *quota_refuse(const struct quota_entity *, const Weir__QuotaRecord *);
const char *quota_key_name(enum quota_key);
const char *quota_part_name(enum quota_part); /* "user", "client-id", "ip" */
bool quota_key_named(struct str, enum quota_key *);
bool quota_part_named(struct str, enum quota_part *);
/* "user alice, client-id app"; "any user". */
const char *quota_whose(struct arena *, const struct quota_entity *);
