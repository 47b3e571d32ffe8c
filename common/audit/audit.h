/* audit.h - the events of the audit log (deploy/docs/audit.md).
 *
 *   hooks -> audit_record -> queue.h -> the thread of common/net/audit_writer.h -> files.h
 *
 * Like the log, it belongs to the process, and any actor may use it.  Nothing here blocks. */
#pragma once
#include "cluster/rpc.pb-c.h"
#include "common/base/arena.h"
#include "common/env/env.h"
#include "common/wire/header.h"

#define AUDIT_LINE_MAX ((size_t)2 << 20)
#define AUDIT_TEXT_MAX 2048 /* longer texts of an event are cut */

enum audit_category { AUDIT_LOGIN, AUDIT_DENIAL, AUDIT_ADMIN, AUDIT_READ, AUDIT_WRITE };

struct audit_texts {
	struct str *v;
	int32_t n;
};
/* One partition of an offset reset. */
struct audit_offset {
	struct audit_offset *next;
	struct str topic;
	struct uuid topic_id;
	int32_t partition;
	int64_t from, to;     /* -1: no offset */
	const int16_t *error; /* in the response */
};
struct audit_event {
	struct env *env;
	struct arena *mem; /* for the lists and the request */
	enum audit_category category;
	struct str action;
	const char *via; /* the entrance */
	struct who who;
	struct str client_id;
	const char *operation; /* of a denial */
	struct audit_texts resources, acls, errors, succeeded;
	struct str request; /* JSON, or null */
	struct audit_offset *offsets, *last_offset;
	/* These decide the outcome. */
	int32_t n_succeeded, n_denied;
	bool is_unknown;
	bool is_routine; /* its repeats are merged, although it is a change */
	bool is_truncated;
};

bool audit_is_on(void);
void audit_record(const struct audit_event *);
/* Appends a text, which must outlive the event, unless it is among the last few. */
void audit_add_text(struct audit_event *, struct audit_texts *, struct str);
void audit_add_resource(struct audit_event *, const char *kind, struct str name);
void audit_add_offset(struct audit_event *, struct audit_offset);
/* Counts Kafka's error code for one part of a request; its name may be null. */
void audit_add_result(struct audit_event *, struct str name, int32_t code);
struct str audit_clip_text(struct str);
void audit_add_findings(struct arena *, Weir__NodeFindings *);

struct audit_search;
struct audit_sink {
	const char *dir, *node; /* "broker-1" */
	void (*append)(struct str json, bool may_merge);
	/* Runs audit_search_run on another thread.  False: too many are running. */
	bool (*search)(struct audit_search *);
	/* Returns a sentence about lost or delayed events, or a null text. */
	struct str (*describe_problem)(struct arena *);
};
/* Set once, before the actors run.  NULL: auditing is off. */
extern const struct audit_sink *audit_sink;
