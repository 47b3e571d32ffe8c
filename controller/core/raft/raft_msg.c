/* raft_msg.c - the identities of voters. */
#include "controller/core/raft/raft_msg.h"

bool raft_voter_eq(struct raft_voter a, struct raft_voter b)
{
	return a.id == b.id && uuid_eq(a.directory, b.directory);
}

int raft_voters_find(const struct raft_voters *set, struct raft_voter v)
{
	for (int32_t i = 0; i < set->n; i++)
		if (raft_voter_eq(set->v[i], v) ||
		    (set->v[i].id == v.id && uuid_is_zero(set->v[i].directory)))
			return i;
	return -1;
}
