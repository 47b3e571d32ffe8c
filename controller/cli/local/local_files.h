/* local_files.h - what the nodes of a local cluster are started with, and the mark that makes its
 * directory ours. */
#pragma once
#include "controller/cli/local/local.h"

/* For a new cluster, as `weir local up` was asked for it.  An exit code. */
must_check int local_files_make(struct local *);
/* For the brokers behind the first `had`; nobody else's file changes.  An exit code. */
must_check int local_files_grow(struct local *, int32_t had);
