/* options_file.h - a server's command line, and its options from there.
 *
 * Order: default < file < environment (with --from-env) < --override. */
#pragma once
#include "common/base/conf/conf.h"

#define SERVER_USAGE_FLAGS                                                                         \
	"[--from-env] [--override KEY=VALUE]... [--check-config | --print-config]"
#define SERVER_USAGE_ENV                                                                           \
	"--from-env also reads options from variables such as KAFKA_NODE_ID; CONFIG is then\n"     \
	"optional.\n"

enum server_mode { SERVER_RUN, SERVER_CHECK_CONFIG, SERVER_PRINT_CONFIG };
struct server_arguments {
	const char *path; /* may be NULL with from_env */
	enum server_mode mode;
	bool from_env;
	const char **overrides; /* lives as long as the process */
	int n_overrides;
};

/* Returns the exit status after --help, --version or a usage error; negative: go on. */
int server_arguments_parse(int argc, char **argv, const char *program, const char *usage,
			   struct server_arguments *);
/* Sets the options, with placeholders resolved.  On failure `why` is one clear sentence. */
must_check enum err options_file_load(struct conf_store *, const struct server_arguments *,
				      char *why, size_t cap);
/* Prints "PREFIX: WHY" to stderr, without values that a config provider returned. */
void server_print_error(const char *prefix, const char *why);
