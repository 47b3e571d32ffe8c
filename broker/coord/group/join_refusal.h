/* join_refusal.h - logs why a JoinGroup was refused: its response has no error message, and clients
 * show only the name of the error. */
#pragma once

struct consumer_conf;
struct classic_group;
struct classic_join;
void coord_log_classic_refusal(const struct classic_group *, const struct classic_join *);
/* The same in a consumer group, whose classic state is blank. */
void coord_log_consumer_refusal(const struct classic_group *, const struct consumer_conf *,
				const struct classic_join *);
