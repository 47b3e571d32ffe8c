/* ctl_bypass.h - moves partitions away from a broker that no other broker reaches (reach.h).
 *
 * The broker is not fenced, because clients may still need the partitions that only it can lead. */
#pragma once
#include "controller/core/ctl.h"

struct bypass {
	int32_t broker;
	bool is_cut_off;        /* it leaves the ISRs as a follower too */
	const int32_t *reached; /* the brokers that may lead instead */
	int32_t n_reached;
};

void decide_bypass(struct ctl_result *, const struct ctl_cmd *);
/* Automatic preferred elections skip such a broker. */
bool ctl_is_unreachable(const struct ctl_cmd *, int32_t broker);
