/* FindCoordinator(10): the leader of the partition that a group's name, a transactional id or the
 * key of a share partition hashes to.
 *
 * Nearly every consumer begins here, so this is where the coordinators' topics are made; and who
 * lost its coordinator a moment ago waits for the controller's word on the next
 * (metadata_hold.h). */
#include "broker/api/group/find_coordinator.h"

#include "broker/api/handlers.h"
#include "broker/api/data/metadata_hold.h"
#include "broker/coord/topic_creation.h"
#include "broker/coord/txn/txns.h"
#include "broker/shard/tasks/service_check.h"
#include "common/base/log.h"
#include "kafka/find_coordinator.h"

#define CREATE_MS 10000
enum { KEY_GROUP, KEY_TRANSACTION, KEY_SHARE };

static void created(struct forward *);
static void go(struct req *);
static void fill(struct req *);
static void fill_one(struct req *, struct str key, struct find_coordinator_response_coordinator *);

/* Null: nobody coordinates that here. */
static struct str home_of(const struct req *q)
{
	const struct find_coordinator_request *in = q->in;

	switch (in->key_type) {
	case KEY_GROUP: return COORD_TOPIC;
	case KEY_TRANSACTION: return TXN_TOPIC;
	case KEY_SHARE:
		if (q->head.api_version >= 6 && image_feature(q->image, STR("share.version")) >= 1)
			return SHARE_TOPIC;
		return (struct str){ 0 };
	default: return (struct str){ 0 };
	}
}

enum api_ret handle_find_coordinator(struct req *q)
{
	struct str home = home_of(q);

	if (!str_null(home) && !api_topic(q, home, (struct uuid){ { 0 } }))
		return coordinator_topic_create(q, home, created);
	if (metadata_hold(q, go))
		return API_WAIT;
	fill(q);
	return API_DONE;
}

/* Several brokers may ask at once: the controller makes it once. */
enum api_ret coordinator_topic_create(struct req *q, struct str home,
				      void (*answer)(struct forward *))
{
	struct forward *f = forward_new(q, WEIR__REQUEST__BODY_CREATE_TOPICS, CREATE_MS);
	Weir__CreateTopics *m = topic_creation_of_coordinators(&q->arena, q->shard, home);

	f->request->create_topics = m;
	m->timeout_ms = f->wait_ms;
	f->call.is_look =
		true; /* the fetches behind it must not wait for a controller that is away */
	return forward_go(f, answer);
}

void coordinator_topic_log_failure(struct forward *f, struct str home)
{
	const Weir__Response *r = forward_body(f, WEIR__RESPONSE__BODY_TOPICS);
	const Weir__TopicResult *t = r && r->topics->n_topics > 0 ? r->topics->topics[0] : NULL;
	int32_t code = t ? t->code : f->call.code;

	if (code == KERR_NONE || code == KERR_TOPIC_ALREADY_EXISTS)
		return;
	if (t) /* health reports a missing controller by itself */
		service_check_note_missing_topic(f->q->shard, home);
	/* The client retries, and the controller link warns by itself of an outage that lasts. */
	log_warn_if(code != KERR_NOT_CONTROLLER, "group",
		    "the coordinators' internal topic cannot be created", F_STR("topic", home),
		    F_Z("error", kerr_name(code)),
		    F_STR("message", t ? str_of(t->message) : f->call.message));
}

/* Whatever the controller said, the newest image tells whether the topic is there. */
static void created(struct forward *f)
{
	coordinator_topic_log_failure(f, home_of(f->q));
	fill(f->q);
}

static void go(struct req *q)
{
	fill(q);
	req_done(q);
}

/* Below version 4 one key, and its answer stands in the response itself. */
static void fill(struct req *q)
{
	const struct find_coordinator_request *in = q->in;
	struct find_coordinator_response *out = q->out;
	bool is_one = q->head.api_version < 4;
	int32_t n = is_one ? 1 : in->n_coordinator_keys;

	out->coordinators = schema_new(&find_coordinator_response_coordinator_schema, &q->arena, n);
	out->n_coordinators = n;
	for (int32_t i = 0; i < n; i++)
		fill_one(q, is_one ? in->key : in->coordinator_keys[i], &out->coordinators[i]);
	if (!is_one)
		return;
	out->error_code = out->coordinators[0].error_code;
	out->error_message = out->coordinators[0].error_message;
	out->node_id = out->coordinators[0].node_id;
	out->host = out->coordinators[0].host;
	out->port = out->coordinators[0].port;
}

static bool is_share_key(struct str key)
{
	const char *last = key.n > 0 ? memrchr(key.at, ':', key.n) : NULL;
	size_t at = last ? (size_t)(last - key.at) : 0;
	struct uuid topic_id;
	int32_t partition;

	return at > UUID_TEXT && key.at[at - UUID_TEXT] == ':' &&
	       !uuid_parse((struct str){ key.at + at - (UUID_TEXT - 1), UUID_TEXT - 1 },
			   &topic_id) &&
	       !parse_i32((struct str){ key.at + at + 1, key.n - at - 1 }, &partition);
}

/* Returns false after it has set the error. */
static bool check_key(struct req *q, struct str home, struct str key,
		      struct find_coordinator_response_coordinator *to)
{
	const struct find_coordinator_request *in = q->in;

	if (str_null(home) && in->key_type == KEY_SHARE && q->head.api_version >= 6) {
		to->error_code = KERR_UNSUPPORTED_VERSION;
		to->error_message =
			STR("Share groups are disabled in this cluster: run `weir cluster "
			    "features upgrade share.version`.");
	} else if (str_null(home)) {
		to->error_code = KERR_INVALID_REQUEST;
		to->error_message = STR("This version of FindCoordinator has no such key type.");
	} else if (in->key_type == KEY_SHARE && !is_share_key(key)) {
		to->error_code = KERR_INVALID_REQUEST;
		to->error_message = STR("The key of a share partition is group:topicId:partition.");
	}
	return to->error_code == KERR_NONE;
}

static void fill_one(struct req *q, struct str key,
		     struct find_coordinator_response_coordinator *to)
{
	struct str home = home_of(q);
	const struct image_topic *t = api_topic(q, home, (struct uuid){ { 0 } });
	const struct image_endpoint *at = NULL;
	int32_t leader = -1;

	to->key = key;
	to->node_id = to->port = -1;
	if (!check_key(q, home, key, to))
		return;
	if (t)
		leader = image_partition(t, coord_partition_of(key, t))->leader;
	if (leader >= 0)
		at = api_endpoint(q, image_broker(q->image, leader));
	if (!at) {
		to->error_code = KERR_COORDINATOR_NOT_AVAILABLE;
		to->error_message = t ? STR("The partition of the coordinators' internal topic for "
					    "this key has no leader at the moment.")
				      : STR("The coordinators' internal topic could not be "
					    "created; the broker's log says why.");
		return;
	}
	to->node_id = leader;
	to->host = at->host;
	to->port = at->port;
}
