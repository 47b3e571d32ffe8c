/* alter_tls.c - see alter_tls.h.  A resource that is refused here is taken out of the request to
 * the controller, and its result is put back into the response. */
#include "broker/api/admin/alter_tls.h"

#include "broker/shard/tls/tls_overrides.h"
#include "common/base/text.h"
#include "common/meta/config/tls_options.h"

#define GRACE_MS 5000 /* for the way to the controller and back */

struct alteration {
	struct forward *forward;
	struct tls_task task;
	size_t n, own;                /* resources; the place of task.change among them */
	Weir__ConfigResult **results; /* by resource; NULL: up to the controller */
};

static bool sets_tls(const Weir__AlterConfigsResource *r, bool counts_deletes)
{
	for (size_t i = 0; i < r->n_configs; i++)
		if (tls_option_is_named(str_of(r->configs[i]->name)) &&
		    (counts_deletes || r->configs[i]->op != WEIR__CONFIG_OP__CONFIG_DELETE))
			return true;
	return false;
}

static bool has_config(const struct image_broker *b, const char *name)
{
	for (int32_t i = 0; b && i < b->n_configs; i++)
		if (name ? str_eq(b->configs[i].name, str_of(name))
			 : tls_option_is_named(b->configs[i].name))
			return true;
	return false;
}

/* A listener's name counts in any letter case, and is stored in lower case as in Kafka. */
static void normalize_names(struct req *q, Weir__AlterConfigsResource *r,
			    const struct image_broker *self)
{
	for (size_t i = 0; i < r->n_configs; i++) {
		Weir__AlterConfig *c = r->configs[i];

		if (tls_option_is_named(str_of(c->name)) &&
		    (c->op != WEIR__CONFIG_OP__CONFIG_DELETE || !has_config(self, c->name)))
			c->name = forward_z(q, tls_option_lower_case(&q->arena, str_of(c->name)));
	}
}

static void refuse_resource(struct alteration *a, size_t i, struct str why)
{
	struct req *q = a->forward->q;
	Weir__ConfigResult *result = a->results[i] = ARENA_NEW(q, Weir__ConfigResult, 1);

	weir__config_result__init(result);
	result->code = KERR_INVALID_REQUEST;
	result->message = forward_z(q, why);
}

static void respond(struct alteration *a)
{
	struct forward *f = a->forward;
	Weir__Response *response = ARENA_NEW(f->q, Weir__Response, 1);

	weir__response__init(response);
	response->body_case = WEIR__RESPONSE__BODY_CONFIGS;
	response->configs = ARENA_NEW(f->q, Weir__ConfigResults, 1);
	weir__config_results__init(response->configs);
	response->configs->resources = a->results;
	response->configs->n_resources = a->n;
	f->call.code = KERR_NONE;
	f->call.response = response;
	req_new_image(f->q);
	f->answer(f);
	req_done(f->q);
}

static void on_switched(struct call *call)
{
	struct alteration *a = CONTAINER_OF(call, struct alteration, task.call);

	if (a->task.why[0])
		refuse_resource(a, a->own, str_of(a->task.why));
	respond(a);
}

static void on_stored(struct ctl_call *call)
{
	struct alteration *a = call->arg;
	struct req *q = a->forward->q;
	const Weir__Response *r = forward_body(a->forward, WEIR__RESPONSE__BODY_CONFIGS);

	for (size_t i = 0, at = 0; i < a->n; i++) {
		if (a->results[i])
			continue;
		if (r && at < r->configs->n_resources) {
			a->results[i] = r->configs->resources[at++];
			continue;
		}
		refuse_resource(a, i, call->message);
		a->results[i]->code = r ? KERR_UNKNOWN_SERVER_ERROR : call->code;
	}
	if (!a->task.change || a->task.validate_only || a->results[a->own]->code != KERR_NONE) {
		respond(a);
		return;
	}
	if (!a->task.contexts && sets_tls(a->task.change, false))
		a->results[a->own]->message =
			forward_z(q, STR("The config is stored, but has no effect: this broker "
					 "does not use TLS."));
	a->task.is_stored = true;
	a->task.call.done = on_switched;
	tls_overrides_run(q->shard, &a->task);
}

static void on_checked(struct call *call)
{
	struct alteration *a = CONTAINER_OF(call, struct alteration, task.call);
	struct forward *f = a->forward;
	Weir__AlterConfigs *m = f->request->alter_configs;

	if (a->task.why[0])
		refuse_resource(a, a->own, str_of(a->task.why));
	m->n_resources = 0;
	for (size_t i = 0; i < a->n; i++)
		if (!a->results[i])
			m->resources[m->n_resources++] = m->resources[i];
	if (m->n_resources == 0) {
		respond(a);
		return;
	}
	f->request->caller = forward_caller(f->q);
	f->call.request = f->request;
	f->call.timeout_ms = f->wait_ms + GRACE_MS;
	f->call.arena = &f->q->arena;
	f->call.done = on_stored;
	f->call.arg = a;
	ctl_ask(f->q->shard, &f->call);
}

/* Deleting is left possible through any broker: it is the way out when that one cannot start. */
static bool sort_resource(struct alteration *a, size_t i, Weir__AlterConfigsResource *r)
{
	struct req *q = a->forward->q;
	int32_t self_id = q->shard->broker->conf->node_id, id;
	const struct image_broker *self = q->image ? image_broker(q->image, self_id) : NULL;

	if (r->type != IMAGE_BROKER || parse_i32(str_of(r->name), &id))
		return false;
	if (id != self_id && sets_tls(r, false)) {
		refuse_resource(a, i,
				arena_printf(&q->arena,
					     "This is broker %d, which cannot check the key stores "
					     "of broker %d: send the request to that broker.",
					     self_id, id));
		return true;
	}
	if (id != self_id || !(sets_tls(r, true) || (r->replace_all && has_config(self, NULL))))
		return false;
	if (a->task.change) {
		refuse_resource(a, i, STR("Each resource must appear at most once."));
		return true;
	}
	normalize_names(q, r, self);
	a->task.change = r;
	a->own = i;
	return true;
}

static void pass_call(struct mail *m)
{
	on_checked(CONTAINER_OF(m, struct call, mail));
}

enum api_ret alter_tls_forward(struct forward *f, void (*answer)(struct forward *))
{
	Weir__AlterConfigs *m = f->request->alter_configs;
	struct req *q = f->q;
	struct alteration *a = ARENA_NEW(q, struct alteration, 1);
	bool concerns_tls = false;

	a->forward = f;
	a->n = m->n_resources;
	a->results = ARENA_NEW(q, Weir__ConfigResult *, (int64_t)a->n);
	for (size_t i = 0; i < a->n && q->shard->broker->tls_overrides; i++)
		concerns_tls |= sort_resource(a, i, m->resources[i]);
	if (!concerns_tls)
		return forward_go(f, answer);
	f->answer = answer;
	a->task.mem = &q->arena;
	a->task.validate_only = m->validate_only;
	a->task.call.done = on_checked;
	if (a->task.change) {
		tls_overrides_run(q->shard, &a->task);
	} else { /* req_done must not run before the handler has returned */
		a->task.call.mail.fn = pass_call;
		env_post(q->shard->env, &a->task.call.mail);
	}
	return API_WAIT;
}
