/* kerberos_rules.h - from a Kerberos principal to a user: sasl.kerberos.principal.to.local.rules.
 *
 * The first rule that applies decides.  DEFAULT takes the first component of a principal in the
 * default realm.  RULE:[n:format](filter)s/from/to/g/L applies to principals with n components; all
 * after the bracket is optional.  Patterns are PCRE's, which reads Java's.  Pure. */
#pragma once
#include "common/base/text.h"

#define KERBEROS_NAME_BYTES 1024

/* PRIMARY[/INSTANCE][@REALM]; a missing part is null. */
struct kerberos_name {
	struct str primary, instance, realm;
};
/* False: it has more components, an empty one, or an escaped character. */
must_check bool kerberos_name_parse(struct str principal, struct kerberos_name *);

struct kerberos_rules;
struct kerberos_rules *kerberos_rules_new(struct str list, struct text *why); /* NULL: see `why` */
void kerberos_rules_free(struct kerberos_rules *);                            /* NULL is fine */
/* Does a rule give the same user to equal names of all realms? */
bool kerberos_rules_ignore_realm(const struct kerberos_rules *);
/* Returns NULL, or why the principal has no user. */
must_check const char *kerberos_rules_map(const struct kerberos_rules *, struct str default_realm,
					  struct str principal, char user[KERBEROS_NAME_BYTES]);
