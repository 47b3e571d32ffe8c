/* quota.c - see quota.h. */
#include "broker/core/quota/quota.h"

#include <stdatomic.h>

#include "common/base/ip.h"
#include "common/base/text.h"

#define PRINCIPAL_BYTES 1100 /* more than the name of an entity may have */

/* ---- whose limit ----------------------------------------------------------------------------- */

static double limit_of(const struct meta_rows *t, const struct quota_entity *e, enum quota_key key)
{
	const struct quota *q = quotas_find(t, e);

	return q ? q->limit[key] : 0;
}

/* Kafka's tools also accept the user as a principal, "User:alice". */
static double limit_of_principal(const struct meta_rows *t, struct quota_entity e,
				 enum quota_key key)
{
	char principal[PRINCIPAL_BYTES];
	struct text text;

	text_init(&text, principal, sizeof(principal));
	text_str(&text, QUOTA_USER_PREFIX);
	text_str(&text, e.name[QUOTA_USER]);
	e.name[QUOTA_USER] = (struct str){ text.at, text.n };
	return limit_of(t, &e, key);
}

struct quota_share quota_of(const struct meta_rows *t, struct str user, struct str client,
			    enum quota_key key)
{
	enum { NAMED, DEFAULT, NO };
	static const uint8_t order[][2] = { { NAMED, NAMED },     { NAMED, DEFAULT },
					    { NAMED, NO },        { DEFAULT, NAMED },
					    { DEFAULT, DEFAULT }, { DEFAULT, NO },
					    { NO, NAMED },        { NO, DEFAULT } };

	for (size_t i = 0; meta_rows_n(t) > 0 && i < ARRAY_LEN(order); i++) {
		struct quota_entity e = { .has = { order[i][0] != NO, order[i][1] != NO } };
		double limit;

		if (order[i][0] == NAMED)
			e.name[QUOTA_USER] = user;
		if (order[i][1] == NAMED)
			e.name[QUOTA_CLIENT] = client;
		limit = limit_of(t, &e, key);
		if (limit <= 0 && order[i][0] == NAMED)
			limit = limit_of_principal(t, e, key);
		if (limit > 0)
			return (struct quota_share){ limit, e.has[QUOTA_USER],
						     e.has[QUOTA_CLIENT] };
	}
	return (struct quota_share){ 0 };
}

double quota_of_ip(const struct meta_rows *t, struct str text)
{
	const struct quota *all = NULL;
	struct ip ip, of;

	if (!ip_parse(text, &ip))
		return 0;
	for (int32_t i = 0; i < meta_rows_n(t) && quota_at(t, i)->of.has[QUOTA_IP]; i++) {
		const struct quota *q = quota_at(t, i);
		struct str name = q->of.name[QUOTA_IP];

		if (str_null(name))
			all = q;
		else if (ip_parse(name, &of) && memcmp(&of, &ip, sizeof(ip)) == 0)
			return q->limit[QUOTA_CONNECTIONS];
	}
	return all ? all->limit[QUOTA_CONNECTIONS] : 0;
}

/* ---- how long -------------------------------------------------------------------------------- */

int64_t quota_charge(struct throttle *t, double limit, double n, int64_t now_us)
{
	throttle_book(t, now_us, QUOTA_BURST_US, n * 1e6 / limit);
	return quota_pause(t, now_us);
}

int64_t quota_pause(const struct throttle *t, int64_t now_us)
{
	int64_t wait_us = i64_max(0, atomic_load(&t->booked_us) - now_us);

	return wait_us / 1000 + (wait_us % 1000 > 0);
}

int64_t quota_room(const struct throttle *t, double limit, int64_t now_us)
{
	int64_t left_us = i64_min(now_us - atomic_load(&t->booked_us), QUOTA_BURST_US);
	double room = limit / 1e6 * (double)i64_max(left_us, 100000);

	return room < 1e18 ? (int64_t)room : INT64_MAX;
}
