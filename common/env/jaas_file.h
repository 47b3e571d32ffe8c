/* jaas_file.h - finds and reads a server's JAAS file; common/crypto/jaas.h parses it. */
#pragma once
#include "common/base/base.h"

#define JAAS_FILE_OPTION "java.security.auth.login.config"
#define JAAS_FILE_DOC                                                                              \
	"a JAAS file with a KafkaServer section, for mechanisms without sasl.jaas.config; empty "  \
	"takes -D" JAAS_FILE_OPTION " from KAFKA_OPTS"

struct jaas_file {
	char *path, *text; /* NULL: there is no file.  The text is UTF-8 */
	size_t n;
};

/* Reads the file that the option names, else the one in KAFKA_OPTS.  That variable may be meant
 * for other programs, so a file of it that cannot be read is only a warning. */
must_check enum err jaas_file_read(struct str option, struct jaas_file *out, char *why, size_t cap);
void jaas_file_free(struct jaas_file *);
/* Sets KRB5_CONFIG, if it is unset, from -Djava.security.krb5.conf in KAFKA_OPTS.  Call it before
 * there are threads. */
void jaas_file_export_krb5_conf(void);
