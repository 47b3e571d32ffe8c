/* jaas_file.c - plain stdio: this runs once, before there is an env. */
#include "common/env/jaas_file.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "common/base/log.h"
#include "common/base/text.h"
#include "common/base/utf8_text.h"
#include "common/env/whole_file.h"

#define FILE_BYTES_MAX ((size_t)1 << 20)
#define BLANKS " \t\r\n"

/* Kafka's scripts split the variable at blanks, and the last -D counts. */
static struct str find_in_kafka_opts(struct str prefix)
{
	const char *at = getenv("KAFKA_OPTS");
	struct str path = { 0 };

	while (at && *at) {
		struct str word = { at, strcspn(at, BLANKS) };

		at += word.n + strspn(at + word.n, BLANKS);
		if (str_skip_prefix(&word, prefix))
			path = word;
	}
	return path;
}

/* Java also takes "=PATH", which means this file alone, and a file: URL. */
static char *copy_path(struct str path)
{
	(void)str_skip_prefix(&path, STR("="));
	if (str_skip_prefix(&path, STR("file:")))
		(void)str_skip_prefix(&path, STR("//"));
	return memcpy(mem_alloc(path.n + 1), path.at, path.n);
}

/* Returns NULL, or the cause of the failure. */
static const char *read_text(struct jaas_file *file)
{
	struct arena mem;
	struct str bytes;
	int error;

	arena_init(&mem, SIZE_MAX);
	error = whole_file_read(&mem, file->path, FILE_BYTES_MAX, &bytes);
	if (!error)
		file->text = utf8_text_decode(bytes, &file->n);
	arena_fini(&mem);
	return error == EFBIG ? "it is longer than 1 MiB" : error ? strerror(error) : NULL;
}

enum err jaas_file_read(struct str option, struct jaas_file *out, char *why, size_t cap)
{
	struct str path =
		option.n > 0 ? option : find_in_kafka_opts(STR("-D" JAAS_FILE_OPTION "="));
	const char *cause;

	*out = (struct jaas_file){ 0 };
	if (path.n == 0)
		return ERR_OK;
	out->path = copy_path(path);
	cause = read_text(out);
	if (!cause)
		return ERR_OK;
	if (option.n > 0)
		(void)snprintf(why, cap, JAAS_FILE_OPTION ": cannot read %s: %s", out->path, cause);
	else
		log_warn("conf", "the JAAS file named in KAFKA_OPTS cannot be read and is ignored",
			 F_Z("path", out->path), F_Z("why", cause));
	jaas_file_free(out);
	return option.n > 0 ? ERR_IO : ERR_OK;
}

void jaas_file_free(struct jaas_file *file)
{
	mem_free(file->path);
	mem_free(file->text);
	*file = (struct jaas_file){ 0 };
}

void jaas_file_export_krb5_conf(void)
{
	struct str found = find_in_kafka_opts(STR("-Djava.security.krb5.conf="));
	char *path = found.n > 0 ? copy_path(found) : NULL;

	if (path)
		(void)setenv("KRB5_CONFIG", path, 0);
	mem_free(path);
}
