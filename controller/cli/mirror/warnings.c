/* warnings.c - see warnings.h. */
#include "controller/cli/mirror/warnings.h"

#include "common/base/crc32c.h"
#include "controller/cli/base/out.h"

#include <stdio.h>

void warnings_print_new(struct cli *cli, struct map *shown, struct str text)
{
	uint32_t key = crc32c(0, text.at, text.n);

	if (shown && map_find(shown, key))
		return;
	if (shown)
		map_put(shown, key, shown);
	fprintf(stderr, "warning: %s\n", text_of_user_str(cli, text));
}
