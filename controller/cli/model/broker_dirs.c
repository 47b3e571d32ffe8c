/* broker_dirs.c - see broker_dirs.h. */
#include "controller/cli/model/broker_dirs.h"

#include "controller/cli/base/out.h"

#include <stdio.h>

#define ASK_MS 3000

enum err broker_dirs_ask(struct cli *cli, const struct image_broker *b,
			 struct describe_log_dirs_response *out)
{
	return cluster_request(cli, b->id, requests_build_describe_log_dirs(true, out), ASK_MS);
}

bool broker_dirs_is_stray(const struct describe_log_dirs_response_topic *t)
{
	return t->name.n > 6 && memcmp(t->name.at + t->name.n - 6, "-stray", 6) == 0;
}

/* A broker names only so many: there may be more. */
void broker_dirs_sum_up_strays(struct cli *cli, const struct image_broker *b)
{
	struct describe_log_dirs_response all;

	if (broker_dirs_ask(cli, b, &all))
		return;
	for (int32_t i = 0; i < all.n_results; i++) {
		const struct describe_log_dirs_response_result *d = &all.results[i];
		int64_t bytes = 0;
		bool has_some = false;

		for (int32_t t = 0; t < d->n_topics; t++)
			if (broker_dirs_is_stray(&d->topics[t]) && d->topics[t].n_partitions > 0) {
				has_some = true;
				bytes += d->topics[t].partitions[0].partition_size;
			}
		if (has_some)
			fprintf(stderr,
				"broker %d: %s/*-stray has at least %s more, from topics that are "
				"not in the metadata; weir brokers logdirs lists them\n",
				b->id, text_of_user_str(cli, d->log_dir),
				text_of_bytes(cli, bytes));
	}
}
