/* request.h - one HTTP request: its caller, its authorization, and its requests to other nodes.  It
 * lives in the HTTP request's memory, on its shard, until the response is sent.
 * A function that responds with an error has freed it: store no result of a failed call in it. */
#pragma once
#include "broker/client/req.h"
#include "broker/shard/base/ctl.h"
#include "common/base/json_read.h"
#include "common/web/http.h"

struct web_request {
	struct http_ask *ask;
	struct shard *shard;
	struct decoder *decoder; /* NULL: there is no schema registry */
	struct req *q; /* his caller and the image of the moment, as authz.h wants them */
	bool is_known; /* by a password or a certificate */
	void *work;    /* the answerer's; end() lets go of what it holds, and may be NULL */
	void (*end)(struct web_request *);
	struct list lines; /* to brokers */
	int32_t n_calls;   /* in flight on them */
	void (*on_responses)(struct web_request *);
	struct ctl_call question;
	void (*decided)(struct web_request *, const struct ctl_call *);
};
#define WEB_REQUEST_NEW(v, type) ((type *)arena_must(&(v)->ask->mem, sizeof(type)))
#define WEB_SCHEMA_NEW(v, name, n) schema_new(&name##_schema, &(v)->ask->mem, n)

struct web_request *web_request_new(struct http_ask *, struct shard *); /* User:ANONYMOUS, so far */
void web_request_is(struct web_request *, struct str user);

/* False, or NULL: he was answered why not, and the visit is gone. */
must_check bool web_request_may(struct web_request *, enum acl_op, enum acl_type, struct str name);
/* Returns the topic that the query's topic= names, if the caller may do that to it. */
const struct image_topic *web_request_topic(struct web_request *, enum acl_op);
/* The query's topic= and partition=, with which he wants to do that. */
const struct image_topic *web_request_partition(struct web_request *, enum acl_op, int32_t *number);
/* Returns the body, a JSON object; an empty body counts as {}. */
const struct json_value *web_request_read_json(struct web_request *);
/* Responds with 409 and the message, or without one with the text of Kafka's error code. */
void web_request_refuse(struct web_request *, int32_t code, struct str message);
/* Whether the query has visible=true: the caller wants what its ACLs allow, not a refusal. */
bool web_request_wants_visible(struct web_request *);

/* An answer that looks at every partition: by a job where they are many.  Else at once, for jobs
 * wait when a disk hangs, and then a monitor is needed most. */
void web_request_reply(struct web_request *, const char *type,
		       void (*fill)(void *arg, struct writer *),
		 void *arg);

/* The request is copied, but not what it points to.  A change is asked for in his name. */
void web_query_controller(struct web_request *, const Weir__Request *, bool is_look,
			  void (*decided)(struct web_request *, const struct ctl_call *));

/* A Kafka request to a broker, this one included, in the caller's name: the API's own handler
 * answers it and checks the ACLs.  `in` is encoded at once; the version must be a flexible one.
 *
 *   web_call_broker, any number of times -> web_await_calls -> then() reads the responses */
struct web_call {
	int32_t broker;
	void *response; /* lives as long as the request; NULL: none came */
};
#define WEB_HANDLER_TIMEOUT_MS 8000 /* for the timeout_ms of `in`: less than the call waits */
struct web_call *web_call_broker(struct web_request *, int32_t broker, int key, int version,
				 const void *in);
/* Calls every broker in service, and returns a list that ends in NULL. */
struct web_call **web_call_brokers(struct web_request *, int key, int version, const void *in);
/* Calls then() when no call is in flight, which may be at once. */
void web_await_calls(struct web_request *, void (*then)(struct web_request *));
