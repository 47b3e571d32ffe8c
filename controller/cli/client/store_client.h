/* store_client.h - opens an object store for a command. */
#pragma once
#include "common/env/store.h"
#include "controller/cli/base/cli.h"

bool store_client_is_url(const char *text); /* it has a scheme, so it is not a plain path */
/* The options come from `config_path`, a properties file with remote.storage.*, such as a broker's,
 * and from the environment.  `url` replaces the file's.  Either may be NULL.  Returns an exit code,
 * after a message. */
must_check int store_client_open(struct cli *, const char *url, const char *config_path,
				 struct store **out);
