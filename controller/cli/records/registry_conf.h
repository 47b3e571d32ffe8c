/* registry_conf.h - the schema registry of --schema-registry or of the client's properties. */
#pragma once
#include "common/env/http_client.h"
#include "controller/cli/base/cli.h"

#define REGISTRY_CONF_ADVICE                                                                       \
	"add --schema-registry URL, or set schema.registry.url in the profile or --command-config"

/* Call it after the first connection, which loads a profile.  *out is NULL if no registry is
 * configured.  Returns an exit code. */
must_check int registry_conf_open_client(struct cli *, struct http_client **out);
