/* roster_test.c - which voter the agents add or remove next. */
#include "controller/cli/node/roster.h"
#include "tests/lib/test.h"

#define HOSTS_MAX 8

/* One letter for each host: V votes, S is a spare, L has left but votes, v and s are the same
 * but know no later host, d is a spare that is down, r was a voter before.  Negative: a removal;
 * 0: none. */
static int32_t plan_change(const char *letters)
{
	Weir__HostRecord hosts[HOSTS_MAX], *host_list[HOSTS_MAX];
	Weir__QuorumMember members[HOSTS_MAX], *member_list[HOSTS_MAX];
	Weir__Hosts all = { .n_hosts = strlen(letters), .hosts = host_list };
	Weir__Quorum quorum = {
		.leader = 1, .answered_by = 1, .n_members = all.n_hosts, .members = member_list
	};
	struct voter_change change;

	for (int32_t i = 0; i < (int32_t)all.n_hosts; i++) {
		hosts[i] =
			(Weir__HostRecord){ .controller = i + 1,
					    .joined = i + 1,
					    .applied = strchr("vs", letters[i]) ? i + 1 : HOSTS_MAX,
					    .has_left = letters[i] == 'L',
					    .has_voted = letters[i] == 'r' };
		members[i] = (Weir__QuorumMember){ .id = i + 1,
						   .is_voter = strchr("VLv", letters[i]) != NULL,
						   .last_fetch_ms = letters[i] == 'd' ? 0 : 60000 };
		host_list[i] = &hosts[i];
		member_list[i] = &members[i];
	}
	change = roster_plan_voters(&all, &quorum);
	return change.controller < 0 ? 0
	       : change.is_removal   ? -change.controller
				     : change.controller;
}

TEST(voters_grow_only_towards_three_that_trust_each_other)
{
	static const struct {
		const char *hosts;
		int32_t change;
	} cases[] = { { "V", 0 },    { "VS", 0 },   { "VSd", 0 }, { "VSS", 2 }, { "VVS", 3 },
		      { "VVVS", 0 }, { "VVdS", 4 }, { "VVr", 0 }, { "VvS", 0 }, { "VLVS", -2 },
		      { "VsS", 0 },  { "VsSS", 3 }, { "VSs", 2 } };

	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		if (plan_change(cases[i].hosts) != cases[i].change)
			FAIL("%s: %d", cases[i].hosts, plan_change(cases[i].hosts));
}
