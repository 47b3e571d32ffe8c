/* setup.h - the steps that `weir node init` and `weir node join` share, in their order.
 *
 * Each prints its error and returns an exit code. */
#pragma once
#include "common/env/tls.h"
#include "controller/cli/node/host.h"

#define SETUP_DIRS_MAX 16
#define SETUP_PORT 9092
#define SETUP_HTTP_OFFSET (9404 - SETUP_PORT) /* of the broker; the controller's is the next */
#define SETUP_ADMIN "admin"
#define SETUP_CLIENT_DIR HOST_CONFIG_DIR "/client"

struct host_setup {
	struct host host;
	const char *rack, *cert; /* or NULL */
	const char *dirs[SETUP_DIRS_MAX];
	int n_dirs;
	/* Held until the files are complete, which also keeps a second setup out; -1: unused. */
	int listeners[HOST_PORTS];
	struct str issuer_key, signing_request;
};

/* setup_flags.c.  An id of 0 in the host's record stands for a requested role. */
must_check int setup_read_flags(struct host_setup *, struct cli *);

/* setup_checks.c: these change nothing. */
must_check int setup_check_host(struct host_setup *);
must_check int setup_check_data(const struct host_setup *); /* once the ids are known */
void setup_release_ports(struct host_setup *);

/* setup_files.c */
/* NULL after the last one. */
const char *setup_get_data_dir(const struct host_setup *, const struct host_node *, int i);
/* that of an interrupted setup, or a new one */
must_check int setup_choose_key(struct host_setup *);
must_check int setup_begin_files(struct host_setup *);
/* ca_key may be null. */
must_check int setup_complete_files(const struct host_setup *, const Weir__Hosts *, struct str ca,
				    struct str ca_key);

/* setup_start.c: loads the identity of a host that is set up.  Fails if the flags ask for another
 * one, or the cluster has removed the host. */
must_check int setup_reopen_host(struct host *);
/* Starts the nodes, waits for them and reports the cluster's state. */
must_check int setup_start_nodes(const struct host *);
/* Prints the ways past a host that runs only in part. */
void setup_explain_blocking_host(const Weir__HostRecord *);
