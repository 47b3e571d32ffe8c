/* health.h - the cluster's health checks, shared by the command, the console and the metrics.
 *
 * It comes from the cluster's image, from what the controller knows of its brokers, and from what
 * each node last reported (findings.h).  What makes a client fail now is critical, what would after
 * one more fault a warning.  All checks come from health_of_cluster, so all views have the same. */
#pragma once
#include "common/meta/health/census.h"
#include "common/meta/health/evidence.h"
#include "common/meta/health/tolerance.h"

enum health_source { SOURCE_CONTROLLER, SOURCE_BROKERS, SOURCE_COORDINATORS, HEALTH_SOURCES };
enum health_service { SERVICE_WRITES, SERVICE_READS, SERVICE_COMMITS, SERVICES };
extern const char *const health_service_names[SERVICES];

struct finding {
	const char *check; /* "disks"; there is one finding for each check, also when all is well */
	const char *detail; /* who and where, with numbers, and the way out */
	enum grade grade;
	enum health_source source; /* a gap in it turns ok into unknown */
	bool can_wait;      /* nothing is wrong yet, or not any more: no reason not to be healthy */
	bool is_of_brokers; /* what they say of themselves, and how they stand to each other */
	bool is_of_clients; /* the cluster does its part: told also when all is well */
	const char *told[FINDING_TOLD_MAX]; /* the detail's sentences, when there are several; */
	int n_told;                         /* more than fit are counted only */
	const char *next;   /* a command that helps, without the program's name; or NULL */
};

#define FINDINGS_MAX 56
struct health {
	int32_t brokers, active, shutting_down;
	struct image_ids fenced; /* as many as fit */
	struct image_ids unconfirmed; /* not fenced, but without a sign of life; not `active` */
	const Weir__BrokerCondition **conditions; /* of each broker of the image, or NULL */
	struct evidence evidence[HEALTH_SOURCES];
	enum grade services[SERVICES]; /* ok, critical or unknown */
	struct tolerance tolerance;
	struct census parts;
	int32_t one_rack;   /* partitions with all replicas in one of several racks */
	bool is_leaderless; /* no controller is active, though one answers */
	bool is_refusing;   /* some writes, or some clients, are refused */
	bool lacks_reserve; /* a full disk has no space even for commits */
	bool has_damage;    /* a broker has damaged records that it cannot repair now */
	struct finding v[FINDINGS_MAX];
	int n;
	enum grade worst; /* of what cannot wait */
	bool is_well;
};

/* Texts are in the arena, or the facts'. */
void health_of_cluster(struct arena *, const struct health_facts *, struct health *);
/* "HEALTHY", "DEGRADED", "CRITICAL"; "UNKNOWN" if evidence is missing. */
const char *health_verdict(const struct health *);
const char *health_format_outcome(enum grade); /* "ok", "failed", "unknown" */
/* For the parts of the judgement. */
void health_find(struct health *, struct finding);
/* One more sentence of the same kind; those that have no place are counted. */
void finding_tell(struct arena *, struct finding *, const char *sentence);
/* Adds what nodes reported for that check to the finding. */
void finding_add_reported(struct arena *, struct finding *, const Weir__NodeFindings *,
			  enum node_check);
/* health_brokers.c: disks, connections, certificates, racks. */
void health_of_brokers(struct arena *, const struct health_facts *, const Weir__NodeFindings *,
		       struct health *);
void health_judge_services(const struct image *, struct health *); /* after all findings */
/* health_agreement.c; without a detail there is nothing to judge by. */
struct finding health_of_clocks(struct arena *, const Weir__ControllerState *);
struct finding health_of_defaults(struct arena *, const struct image *);
