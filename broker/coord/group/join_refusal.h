/* join_refusal.h - why somebody may not join a group, in the log: JoinGroup has no words for it,
 * and clients show the name of an error. */
#pragma once

struct consumer_conf;
struct classic_group;
struct classic_join;
void coord_tell_refused(const struct classic_group *, const struct classic_join *);
/* The same in a group of the consumer protocol, whose `core` is blank. */
void coord_tell_refused_next(const struct classic_group *, const struct consumer_conf *,
			     const struct classic_join *);
