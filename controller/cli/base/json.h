/* json.h - JSON documents on standard output, one per line.  A zeroed struct json writes there. */
#pragma once
#include <stdio.h>

#include "common/web/json_write.h"
#include "controller/cli/base/cli.h"

/* Ends a document, in which everything must be closed. */
static inline void json_end(struct json *j)
{
	ASSERT(j->depth == 0);
	putchar('\n');
	j->used[0] = false;
}
