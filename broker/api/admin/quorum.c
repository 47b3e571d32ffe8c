/* DescribeQuorum(55), AddRaftVoter(80), RemoveRaftVoter(81), UnregisterController(94): forwarded to
 * the active controller (KIP-595, KIP-853). */
#include "broker/api/handlers.h"

#include "broker/api/forward.h"
#include "common/base/uuid_pb.h"
#include "common/meta/as_kafka.h"
#include "kafka/add_raft_voter.h"
#include "kafka/describe_quorum.h"
#include "kafka/remove_raft_voter.h"
#include "kafka/unregister_controller.h"

#define WAIT_MS 10000 /* for the requests that carry no timeout */

static void described(struct forward *);
static bool is_our_cluster(struct req *, struct str cluster_id);
static ProtobufCBinaryData *directory_of(struct req *, struct uuid);
static void added(struct forward *);
static void removed(struct forward *);

/* Topics that are not the metadata log are answered without asking. */
enum api_ret handle_describe_quorum(struct req *q)
{
	struct forward *f = forward_new(q, WEIR__REQUEST__BODY_DESCRIBE_QUORUM, WAIT_MS);

	f->request->describe_quorum = ARENA_NEW(q, Weir__DescribeQuorum, 1);
	weir__describe_quorum__init(f->request->describe_quorum);
	return forward_go(f, described);
}

static void described(struct forward *f)
{
	struct req *q = f->q;
	const struct describe_quorum_request *in = q->in;
	struct describe_quorum_response *out = q->out;
	const Weir__Response *r = forward_body(f, WEIR__RESPONSE__BODY_QUORUM);

	if (!r) {
		out->error_code = (int16_t)f->call.code;
		out->error_message = f->call.message;
		return;
	}
	quorum_as_kafka(&(struct quorum_seen){ r->quorum, q->image, env_wall_ms(q->shard->env) },
			&q->arena, in, out);
}

/* ---- voters ---------------------------------------------------------------------------------- */

/* Where it listens the controllers know from the new voter itself, which watches already. */
enum api_ret handle_add_raft_voter(struct req *q)
{
	const struct add_raft_voter_request *in = q->in;
	struct add_raft_voter_response *out = q->out;
	struct forward *f = forward_new(q, WEIR__REQUEST__BODY_ADD_VOTER, in->timeout_ms);
	Weir__AddVoter *m = f->request->add_voter = ARENA_NEW(q, Weir__AddVoter, 1);
	ProtobufCBinaryData *directory = directory_of(q, in->voter_directory_id);

	if (!is_our_cluster(q, in->cluster_id)) {
		out->error_code = KERR_INCONSISTENT_CLUSTER_ID;
		out->error_message = str_of(kerr_text(KERR_INCONSISTENT_CLUSTER_ID));
		return API_DONE;
	}
	weir__add_voter__init(m);
	m->id = in->voter_id;
	m->has_directory_id = directory != NULL;
	if (directory)
		m->directory_id = *directory;
	m->has_timeout_ms = true;
	m->timeout_ms = f->wait_ms;
	return forward_go(f, added);
}

enum api_ret handle_remove_raft_voter(struct req *q)
{
	const struct remove_raft_voter_request *in = q->in;
	struct remove_raft_voter_response *out = q->out;
	struct forward *f = forward_new(q, WEIR__REQUEST__BODY_REMOVE_VOTER, WAIT_MS);
	Weir__RemoveVoter *m = f->request->remove_voter = ARENA_NEW(q, Weir__RemoveVoter, 1);
	ProtobufCBinaryData *directory = directory_of(q, in->voter_directory_id);

	if (!is_our_cluster(q, in->cluster_id)) {
		out->error_code = KERR_INCONSISTENT_CLUSTER_ID;
		out->error_message = str_of(kerr_text(KERR_INCONSISTENT_CLUSTER_ID));
		return API_DONE;
	}
	weir__remove_voter__init(m);
	m->id = in->voter_id;
	m->has_directory_id = directory != NULL;
	if (directory)
		m->directory_id = *directory;
	m->has_timeout_ms = true;
	m->timeout_ms = WAIT_MS;
	return forward_go(f, removed);
}

static bool is_our_cluster(struct req *q, struct str cluster_id)
{
	return str_null(cluster_id) || str_eq(cluster_id, str_of(q->shard->broker->cluster_id));
}

/* NULL for none: the directory that is there now. */
static ProtobufCBinaryData *directory_of(struct req *q, struct uuid id)
{
	ProtobufCBinaryData *b = ARENA_NEW(q, ProtobufCBinaryData, 1);
	struct uuid *copy = ARENA_NEW(q, struct uuid, 1);

	*copy = id;
	*b = uuid_bytes(copy);
	return uuid_is_zero(id) ? NULL : b;
}

static void added(struct forward *f)
{
	struct add_raft_voter_response *out = f->q->out;

	out->error_code = (int16_t)f->call.code;
	out->error_message = f->call.message;
	if (f->call.code != KERR_NONE && str_null(out->error_message))
		out->error_message = str_of(kerr_text(f->call.code));
}

static void removed(struct forward *f)
{
	struct remove_raft_voter_response *out = f->q->out;

	out->error_code = (int16_t)f->call.code;
	out->error_message = f->call.message;
	if (f->call.code != KERR_NONE && str_null(out->error_message))
		out->error_message = str_of(kerr_text(f->call.code));
}

/* ---- UnregisterController -------------------------------------------------------------------- */

static void on_controller_unregistered(struct forward *f)
{
	struct unregister_controller_response *out = f->q->out;

	out->error_code = (int16_t)f->call.code;
	out->error_message = f->call.message;
}

enum api_ret handle_unregister_controller(struct req *q)
{
	const struct unregister_controller_request *in = q->in;
	struct forward *f = forward_new(q, WEIR__REQUEST__BODY_UNREGISTER_CONTROLLER, WAIT_MS);
	Weir__UnregisterController *m = ARENA_NEW(q, Weir__UnregisterController, 1);

	weir__unregister_controller__init(m);
	m->id = in->controller_id;
	f->request->unregister_controller = m;
	return forward_go(f, on_controller_unregistered);
}
