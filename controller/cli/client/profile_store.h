/* profile_store.h - named profiles: a cluster's address with the credentials for it.
 *
 *   STATE/profiles.d/NAME.properties   Kafka client properties, with bootstrap.servers
 *   STATE/profiles.d/current           the name that `weir profile use` chose
 *
 * The profile called "default" is the older file of profile.h, which `weir local up` writes. */
#pragma once
#include "controller/cli/base/cli.h"

#define PROFILE_DEFAULT "default"
#define PROFILE_BROKERS "bootstrap.servers"
#define PROFILE_CONTROLLERS "bootstrap.controllers"

/* The profile that this run uses.  The first of these decides: --profile; -b or --controller;
 * WEIR_PROFILE, or WEIR_BOOTSTRAP or WEIR_CONTROLLER; the current profile. */
struct profile_choice {
	const char *name;    /* NULL: none */
	bool is_named;       /* a file of profiles.d: neither none nor "default" */
	const char *source;  /* "--profile", "-b", "WEIR_PROFILE" and so on; NULL: nothing is set */
	const char *problem; /* why no command may connect; NULL: it may */
};
struct profile_choice profile_choose(struct cli *);
struct profile_choice profile_choose_without_flags(struct cli *);
/* Reads cli->current_profile once, so that `weir profile use` never redirects a running command. */
void profile_load_current(struct cli *);

bool profile_is_name(const char *);
const char *profile_path(struct cli *, const char *name);
/* The file as it is stored, placeholders included.  Returns an exit code. */
must_check int profile_read(struct cli *, const char *name, struct str *text);
/* Atomically, and readable by the owner alone.  ERR_EXISTS: it exists and may not be replaced. */
must_check enum err profile_write(struct cli *, const char *name, struct str, bool may_replace);
must_check enum err profile_set_current(struct cli *, const char *name);
/* The names in order, without "default"; returns their number. */
int profile_list(struct cli *, const char ***names);
/* The addresses under PROFILE_BROKERS or PROFILE_CONTROLLERS, without blanks; NULL: none. */
const char *profile_get_addresses(struct cli *, struct str text, const char *key);
/* Checks "host:port,...".  False: an error was printed. */
must_check bool profile_check_addresses(struct cli *, const char *list);
/* Turns each NAME://host:port of a list into host:port, without blanks.  NULL stays NULL. */
const char *profile_strip_listener_names(struct cli *, const char *list);
