/* jaas.h - sasl.jaas.config as people have it:
 *
 *   org.apache.kafka.common.security.plain.PlainLoginModule required username="a" user_b="pw";
 *
 * Quotes are ' or ", with \ before what stands for itself; a word may do without.  Nobody asks for
 * the module here: sasl.mechanism says how to log in.  Java's comments may stand between words.
 *
 * A JAAS file has sections of such modules: KafkaServer { MODULE required ...; }; */
#pragma once
#include "common/base/text.h"
#include "common/crypto/sasl.h"

#define JAAS_TEXT_MAX    (1 << 20)
#define JAAS_ARENA_BYTES (64 << 20) /* is always enough */

struct jaas_option {
	struct str name, value;
};
struct jaas {
	struct str module; /* null: nothing was read */
	struct jaas_option *options;
	int32_t n;
};

/* NULL: it is one; else what is wrong with it, as the end of a sentence that shows no secret.
 * Texts live in the arena. */
const char *jaas_read(struct arena *, struct str text, struct jaas *out);
struct str jaas_get(const struct jaas *, struct str name); /* the last one; null: it has none */
/* For PLAIN: logs a warning if the password differs from the user_NAME entry of the username. */
void jaas_check_own_entry(const struct jaas *, struct str listener);

/* Finds a mechanism's module in a JAAS file, as Kafka does: in the section LISTENER.KafkaServer if
 * there is one, else in KafkaServer.  *out is a part of `text` for jaas_read, or null if there is
 * none; `why` then gets the missing section or module, unless there is no file (path is NULL).
 * False: `why` got the file, the line and the mistake, without any secret. */
must_check bool jaas_find_module(const char *path, struct str text, struct str listener,
				 enum sasl_mechanism, struct str *out, struct text *why);
