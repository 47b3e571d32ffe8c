/* story.h - the narrative of a run, kept in memory and told when something fails. */
#pragma once
#include "common/base/base.h"

struct world;
struct outcome { /* of a run; in memory that its process shares with the one that started it */
	int code;         /* 0 or EXIT_... */
	const char *rule; /* that was broken: its text, or the format; NULL: none, or a crash */
	int64_t at_us;
	char message[400];
	int64_t n_acked, n_consumed, n_faults, virtual_us;
	int64_t n_balancer_moves;
	bool is_tiered;
	int64_t n_uploads, n_downloads, n_removes; /* of remote segments */
	int64_t n_spared; /* faults that were left out: more than the cluster is meant to survive */
	bool is_unclean;  /* nothing is said of its records */
	uint64_t hash;
};
void story_outcome(struct outcome *);
void story_begin(struct world *, bool is_loud);
void story_tell(const struct world *, const char *fmt, ...) printf_like(2, 3);
void story_last_lines(void); /* unless they were told already */
no_return void story_fail(int code, const char *fmt, ...) printf_like(2, 3);
no_return void story_fail_as(int code, const char *rule, const char *message);
