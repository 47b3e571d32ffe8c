/* principal.h - from the subject of a certificate to a name: ssl.principal.mapping.rules.
 *
 * Rules are tried in order: RULE:pattern/replacement/[L|U], where the pattern must match the whole
 * subject, $1 and ${name} are what its groups found, and L or U changes the case; DEFAULT takes the
 * subject as it is.  Patterns are PCRE's, which reads Java's.  Pure; for any thread. */
#pragma once
#include "common/base/base.h"

#define PRINCIPAL_MAX 1024 /* bytes of a name */
#define PRINCIPAL_RULES_MAX 32

struct principal_rules;
/* NULL: `why` is the end of a sentence about the text. */
struct principal_rules *principal_rules_new(struct str text, char *why, size_t cap);
void principal_rules_free(struct principal_rules *); /* NULL is fine */
/* False: no rule is for this subject, or the name would be too long.  Only an empty subject may
 * give an empty name. */
bool principal_of(const struct principal_rules *, struct str subject, char out[PRINCIPAL_MAX],
		  size_t *n);
