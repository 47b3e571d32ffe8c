/* secret_watch.h - keeps an actor's copy of the cluster secret up to date, by a job each second. */
#pragma once
#include "common/env/secret.h"

struct secret_watch;
/* On the actor's thread, or before the loops run.  NULL: the secret comes from no file. */
struct secret_watch *secret_watch_start(struct env *, struct secret *);
void secret_watch_free(struct secret_watch *); /* when no job runs any more; NULL is fine */
