/* join_server.h - the agent's port, where hosts with a token are checked and admitted. */
#pragma once
#include "controller/cli/node/host.h"

#define JOIN_PROBE_BYTES 32

/* Serves each connection in a short-lived process. */
no_return void join_server_run(const struct host *, int listener);
