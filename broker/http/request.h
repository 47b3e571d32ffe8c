/* request.h - one HTTP request: its caller, its authorization, and its requests to other nodes.  It
 * lives in the HTTP request's memory, on its shard, until the response is sent. */
#pragma once
#include "broker/client/req.h"
#include "broker/shard/base/ctl.h"
#include "common/web/http.h"

struct web_request {
	struct http_ask *ask;
	struct shard *shard;
	struct req *q; /* his caller and the image of the moment, as authz.h wants them */
	bool is_known; /* by a password or a certificate */
	void *work;    /* the answerer's; end() lets go of what it holds, and may be NULL */
	void (*end)(struct web_request *);
	struct list lines; /* to brokers */
	struct ctl_call question;
	void (*decided)(struct web_request *, const struct ctl_call *);
};
#define WEB_REQUEST_NEW(v, type) ((type *)arena_must(&(v)->ask->mem, sizeof(type)))

struct web_request *web_request_new(struct http_ask *, struct shard *); /* User:ANONYMOUS, so far */
void web_request_is(struct web_request *, struct str user);

/* False, or NULL: he was answered why not, and the visit is gone. */
must_check bool web_request_may(struct web_request *, enum acl_op, enum acl_type, struct str name);
/* The query's topic= and partition=, with which he wants to do that. */
const struct image_topic *web_request_partition(struct web_request *, enum acl_op, int32_t *number);

/* An answer that looks at every partition: by a job where they are many.  Else at once, for jobs
 * wait when a disk hangs, and then a monitor is needed most. */
void web_request_reply(struct web_request *, const char *type,
		       void (*fill)(void *arg, struct writer *),
		 void *arg);

/* The request is copied, but not what it points to.  A change is asked for in his name. */
void web_query_controller(struct web_request *, const Weir__Request *, bool is_look,
			  void (*decided)(struct web_request *, const struct ctl_call *));

/* Of any broker, this one too; one at a time of each.  In his name. */
struct web_query {
	int32_t broker;
	int key, version;
	const void *in;
	const struct schema *response;
	/* What the response points to is gone when it returns; NULL: none came. */
	void (*answered)(struct web_request *, int32_t broker, const void *response);
};
void web_query_broker(struct web_request *, const struct web_query *);
