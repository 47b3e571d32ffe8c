/* evidence.h - the sources of the health checks: how old each is, and whether it is complete.
 *
 * Metadata only says what a controller last decided.  It is evidence while a controller is active,
 * and a broker counts as up only while it reports. */
#pragma once
#include "common/meta/health/findings.h"
#include "common/meta/image.h"

struct health_facts {
	const struct image *image;
	const Weir__ControllerState *controller; /* id -1: none responds */
	/* Requests the condition of a broker that has reported none; may be NULL, or return it. */
	const Weir__BrokerCondition *(*ask)(void *arg, const struct image_broker *);
	void *arg;
	/* Newer findings about groups and transactions; NULL: those of the brokers' heartbeats. */
	const Weir__NodeFindings *clients;
	const char *hidden; /* NULL, or why the caller sees only a part of the cluster */
};

struct evidence {
	const char *source;
	int64_t age_ms;  /* of its oldest part; -1: unknown */
	const char *gap; /* why it proves nothing; NULL: it is recent and complete */
};

struct evidence evidence_assess_controller(struct arena *, const struct health_facts *);
/* Covers the unfenced brokers other than `except`, which may be -1. */
struct evidence evidence_assess_brokers(struct arena *, const struct health_facts *,
					int32_t except);
/* Returns the broker's state if its heartbeats reach the controller in time, or else NULL. */
const Weir__BrokerState *evidence_find_report(const Weir__ControllerState *, int32_t broker);
