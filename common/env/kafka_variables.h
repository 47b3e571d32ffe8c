/* kafka_variables.h - options from environment variables, named as in Apache Kafka's image. */
#pragma once
#include "common/base/arena.h"

struct kafka_variable {
	const char *name;      /* KAFKA_LOG_DIRS */
	struct str key, value; /* log.dirs */
	const char *error;     /* why the value cannot be read; NULL: it can */
};

/* Lists the variables of a NULL-terminated environment that may be options, in the order in which
 * to apply them.  Variables for the JVM and for Kafka's scripts are left out.  Returns how many. */
int kafka_variables_list(struct arena *, char *const *environment, struct kafka_variable **out);
