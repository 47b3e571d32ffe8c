/* saved.h - a cluster's metadata in a file, which --saved FILE reads instead of a cluster. */
#pragma once
#include "cluster/saved.pb-c.h"
#include "controller/cli/base/cli.h"

/* In cli->mem.  An exit code. */
must_check int saved_load(struct cli *, const char *path, const Weir__Saved **);
/* As link_call, out of the file that --saved names: reads only. */
must_check int saved_call(struct cli *, const Weir__Request *, const char *what, Weir__Response **);
