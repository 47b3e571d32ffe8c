/* users.h - the SCRAM credentials of an image.
 *
 * A user has one for each hash, at most.  The rows are sorted by name and hash.
 *
 * What only looks at the cluster gets the table without its keys (user_hidden): with them one could
 * guess passwords at leisure. */
#pragma once
#include "cluster/records.pb-c.h"
#include "common/crypto/scram.h"
#include "common/meta/meta_rows.h"

/* Kafka's numbers of the mechanisms. */
enum { USER_SCRAM_256 = 1, USER_SCRAM_512 = 2 };

struct user {
	struct meta_row row;
	struct str name;
	int32_t mechanism;
	int64_t created_ms;     /* 0: unknown */
	struct scram_keys keys; /* null salt: hidden */
};
static inline const struct user *user_at(const struct meta_rows *t, int32_t i)
{
	return meta_rows_at(t, i);
}

must_check enum err users_apply(struct meta_rows **, const Weir__UserRecord *);
const struct user *users_find(const struct meta_rows *, struct str name, int32_t mechanism);
bool users_has(const struct meta_rows *, struct str name); /* with any mechanism */
int64_t users_get_created_ms(const struct meta_rows *, struct str name); /* 0: unknown, or none */

/* Who is not there is asked for a password like everybody: with a salt that this secret, a row
 * without a name, always makes the same.  Null: there never were users. */
struct str users_secret(const struct meta_rows *);

Weir__UserRecord user_record(const struct user *); /* borrows */
/* What a new password becomes; in the arena, and slow as pbkdf2. */
Weir__UserRecord *user_record_new(struct arena *, struct str name, int32_t mechanism,
				  int32_t iterations, struct str password, struct str salt);
void user_hide(Weir__UserRecord *);
