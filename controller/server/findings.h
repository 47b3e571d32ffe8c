/* findings.h - the health findings that a controller contributes (common/meta/health/findings.h):
 * its own, those of the other controllers, refused nodes, and brokers whose settings differ. */
#pragma once
#include "common/meta/health/findings.h"

#define REFUSALS_MAX 8

struct node;
struct refused_node {
	int64_t until_ms; /* monotonic; reported until then */
	int32_t id;
	bool is_controller;
	char why[400];
};
struct refusals {
	struct refused_node v[REFUSALS_MAX];
};

/* Adds the findings about this controller itself.  Called about once a second. */
void controller_check_self(void *node, struct arena *, Weir__NodeFindings *);
/* All findings, for ControllerState. */
Weir__NodeFindings *controller_collect_findings(struct node *, struct arena *);
void controller_note_refusal(struct node *, int32_t id, bool is_controller, const char *why);
void controller_clear_refusal(struct node *, int32_t id, bool is_controller);
