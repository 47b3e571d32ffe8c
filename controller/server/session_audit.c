/* session_audit.c - see session_audit.h. */
#include "controller/server/session_audit.h"

#include "common/audit/message.h"
#include "common/audit/search.h"
#include "common/env/tls.h"

struct audited_call {
	struct list node;
	struct session *session;
	uint64_t id;
	struct audit_search *search; /* NULL: it is a change, and has an event */
	struct audit_event event;
	struct arena mem;
};

static struct str get_host(const struct session *s)
{
	const char *port = strrchr(s->address, ':');

	return (struct str){ s->address, port ? (size_t)(port - s->address) : 0 };
}

static struct audit_event make_event(const struct session *s, struct arena *mem)
{
	struct env *env = s->node->env;
	struct str user = s->node->tls ? env->peers->tls->peer_name(s->conn) : (struct str){ 0 };

	if (str_null(user))
		user = STR("ANONYMOUS");
	return (struct audit_event){ .env = env,
				     .mem = mem,
				     .category = AUDIT_ADMIN,
				     .via = "controller",
				     .who = { arena_printf(mem, "User:%.*s", (int)user.n, user.at),
					      get_host(s) } };
}

static struct audited_call *add_call(struct session *s, uint64_t id)
{
	struct audited_call *c = mem_alloc(sizeof(*c));

	c->session = s;
	c->id = id;
	arena_init(&c->mem, SIZE_MAX);
	list_push_back(&s->audited, &c->node);
	return c;
}

static void end_call(struct audited_call *c, const Weir__Response *response)
{
	if (!c->search) {
		audit_read_control_response(&c->event, response);
		audit_record(&c->event);
	}
	list_remove(&c->node);
	arena_fini(&c->mem);
	mem_free(c);
}

void session_audit_begin(struct session *s, uint64_t id, const Weir__Request *q)
{
	struct audited_call *c;

	if (!audit_is_on() || s->link || !audit_is_control_change(q))
		return;
	c = add_call(s, id);
	c->event = make_event(s, &c->mem);
	audit_read_control_request(&c->event, s->node->stable, q);
}

void session_audit_on_reply(void *session, uint64_t id, const ProtobufCMessage *m)
{
	struct session *s = session;

	LIST_FOR (c, &s->audited, struct audited_call, node)
		if (c->id == id && !c->search) {
			end_call(c, (const Weir__Response *)(const void *)m);
			return;
		}
}

void session_audit_record_refusal(const struct session *s)
{
	struct str why = STR("it lacks the cluster's secret or a valid certificate");

	if (audit_is_on())
		audit_record(&(struct audit_event){ .env = s->node->env,
						    .category = AUDIT_LOGIN,
						    .action = STR("Connect"),
						    .via = "controller",
						    .who = { STR("User:ANONYMOUS"), get_host(s) },
						    .errors = { &why, 1 },
						    .n_denied = 1 });
}

static void send_page(void *arg, const Weir__Response *response)
{
	struct audited_call *c = arg;

	(void)rpc_reply(c->session->rpc, c->id, &response->base);
	end_call(c, response);
}

void session_audit_search(struct session *s, uint64_t id, const Weir__Request *q)
{
	struct audited_call *c = add_call(s, id);

	c->search = audit_search_start(s->node->env, q->search_audit, send_page, c);
}

void session_audit_end(struct session *s)
{
	LIST_FOR (c, &s->audited, struct audited_call, node) {
		audit_search_cancel(c->search);
		end_call(c, NULL);
	}
}
