/* link_targets.h - the addresses that link.c tries, from flags, the environment or the profile. */
#pragma once
#include "controller/cli/base/cli.h"
#include "controller/cli/client/sock.h"

#define TARGETS_MAX 32

struct target {
	struct addr addr;
	bool is_controller;
};

/* Fills `to` with at most TARGETS_MAX, in the order of link.h.  False: an error was printed.
 * Also loads the credentials of a profile: call it before client_conf_get. */
must_check bool link_find_targets(struct cli *, struct target *to, int *n);

struct broker_addresses {
	struct addr at[TARGETS_MAX];
	int n;
};

/* The addresses in the list `bootstrap`; if that is NULL, the brokers of link_find_targets.  False:
 * an error was printed. */
must_check bool link_find_brokers(struct cli *, const char *bootstrap, struct broker_addresses *);
