/* listener_sasl.c - see listener_sasl.h. */
#include "controller/server/listener_sasl.h"

#include <stdio.h>

#include "common/env/address.h"
#include "common/rpc/node_authn.h"

/* The option of the mechanism overrides that of the listener, which overrides the general one. */
static struct str find_jaas(const struct options *o, struct str listener)
{
	struct options scoped = *o;
	char scope[256];

	(void)snprintf(scope, sizeof(scope), "%.*s.%.*s", (int)listener.n, listener.at,
		       (int)o->sasl.mechanism.n, o->sasl.mechanism.at);
	conf_scoped(o->store, listener, &scoped);
	conf_scoped(o->store, str_of(scope), &scoped);
	return scoped.sasl.jaas;
}

enum err listener_sasl_resolve(const struct options *o, struct resolved *out, char *why, size_t cap)
{
	struct jaas_file file;
	struct node_authn login = { .listener = out->listener_name,
				    .mechanism = o->sasl.mechanism,
				    .file = &file,
				    .super_users = o->sasl.super_users,
				    .authorizer = o->sasl.authorizer };
	enum err e;

	out->node.has_sasl = address_has_sasl(address_protocol(o->security_map, login.listener));
	if (!out->node.has_sasl)
		return ERR_OK;
	if (!o->secret_required) {
		(void)snprintf(
			why, cap,
			"controller listener %.*s has SASL, but cluster.secret.required=false "
			"would accept unauthenticated connections: remove that line",
			(int)login.listener.n, login.listener.at);
		return ERR_INVALID;
	}
	if (o->secret_file.n > 0)
		return ERR_OK;
	login.jaas = find_jaas(o, login.listener);
	e = jaas_file_read(o->sasl.jaas_path, &file, why, cap);
	if (!e)
		e = node_authn_accept(&login, &out->node.sasl_secret, why, cap);
	jaas_file_free(&file);
	return e;
}
