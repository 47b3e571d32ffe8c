/* client_conf.h - the Kafka client properties that configure authentication and TLS.
 *
 * The file is --command-config, else the named profile, else WEIR_COMMAND_CONFIG.  A profile's is
 * loaded by link_find_targets, together with its address.  Options that weir does not
 * read are ignored, as people have one file for all their tools; client_keys.h warns of typos. */
#pragma once
#include "controller/cli/base/cli.h"

/* Before the first connection.  False: there is no such file, and a sentence was printed. */
must_check bool client_conf_load(struct cli *);
/* Another file from now on; NULL: none. */
must_check bool client_conf_use(struct cli *, const char *path);
/* The same for properties in memory; `path` names them in messages. */
must_check bool client_conf_use_text(struct cli *, const char *path, struct str text);
/* A controller's own file: we enter its listener as the other controllers do. */
must_check bool client_conf_use_node(struct cli *, const char *path);
/* The last value of "security.protocol" and its like, in cli->mem; null: the file has none, or
 * there is no file. */
struct str client_conf_get(struct cli *, const char *key);
const char *client_conf_path(const struct cli *); /* for sentences; NULL: there is no file */
/* Says how to switch TLS or SASL on: in the named profile if one is used, else in a file. */
const char *client_conf_describe_remedy(struct cli *);
