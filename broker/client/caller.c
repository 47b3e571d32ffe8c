#include "broker/client/caller.h"

#include "common/base/text.h"

struct caller *caller_new(struct who who)
{
	struct caller *c = mem_alloc(sizeof(*c) + who.principal.n + who.host.n);
	char *host = c->text + who.principal.n;

	c->refs = 1;
	memcpy(c->text, who.principal.at, who.principal.n);
	if (who.host.n > 0)
		memcpy(host, who.host.at, who.host.n);
	c->who = (struct who){ { c->text, who.principal.n }, { host, who.host.n } };
	return c;
}

/* The name is the certificate's, where there is one; the address has no port, which the last colon
 * separates. */
struct caller *caller_from(struct env *env, struct conn *conn, struct str certificate)
{
	char name[80] = "", principal[CALLER_PRINCIPAL_MAX];
	struct who who = { CALLER_ANONYMOUS, { name, 0 } };
	const char *colon;
	struct text t;

	env->peers->name(conn, name, sizeof(name));
	colon = strrchr(name, ':');
	who.host.n = colon ? (size_t)(colon - name) : strlen(name);
	if (!str_null(certificate)) {
		text_init(&t, principal, sizeof(principal));
		text_printf(&t, "User:%.*s", (int)certificate.n, certificate.at);
		who.principal = (struct str){ principal, t.n };
	}
	return caller_new(who);
}

int32_t caller_port(struct env *env, struct conn *conn)
{
	char name[80] = "";
	const char *colon;
	int32_t port;

	env->peers->name(conn, name, sizeof(name));
	colon = strrchr(name, ':');
	return colon && !parse_i32(str_of(colon + 1), &port) ? port : 0;
}

struct str caller_user(const struct caller *c)
{
	struct str name = c->who.principal, type;

	return str_cut(&name, ':', &type) && !str_null(name) ? name : c->who.principal;
}

struct caller *caller_get(struct caller *c)
{
	c->refs++;
	return c;
}

void caller_put(struct caller *c)
{
	if (--c->refs == 0)
		mem_free(c);
}
