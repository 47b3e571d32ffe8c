/* join_refusal.h - why somebody may not join a group, in the log: JoinGroup has no words for it,
 * and clients show the name of an error. */
#pragma once

struct cgroup_conf;
struct group;
struct group_join;
void coord_tell_refused(const struct group *, const struct group_join *);
/* The same in a group of the consumer protocol, whose `core` is blank. */
void coord_tell_refused_next(const struct group *, const struct cgroup_conf *,
			     const struct group_join *);
