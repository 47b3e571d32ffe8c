/* broker_dirs.h - a broker's log directories (DescribeLogDirs), including the leftovers of deleted
 * topics (describe_log_dirs.c). */
#pragma once
#include "controller/cli/client/dispatch.h"

must_check enum err broker_dirs_ask(struct cli *, const struct image_broker *,
				 struct describe_log_dirs_response *out);
bool broker_dirs_is_stray(const struct describe_log_dirs_response_topic *);
/* One line on stderr for each log directory that has some; none if the broker does not tell. */
void broker_dirs_sum_up_strays(struct cli *, const struct image_broker *);
