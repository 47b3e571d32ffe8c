/* local_secure.c - see local_secure.h. */
#include "controller/cli/local/local_secure.h"

#include "common/base/text.h"
#include "common/crypto/crypto.h"
#include "common/net/cert_authority.h"
#include "controller/cli/client/client_conf.h"
#include "controller/cli/base/files.h"

#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#define CLIENT_FILE "/secure/client.properties"
#define CERTIFICATE_DAYS 3650 /* nobody renews them */
#define SECRET_RANDOM_BYTES 24
#define BROKERS "brokers" /* all of them, and those that join, are this user */

static const char *path_of(const struct local *l, const char *name, const char *end)
{
	return arena_printf(&l->cli->mem, "%s/%s%s", local_secure_dir(l), name, end).at;
}

const char *local_secure_dir(const struct local *l)
{
	return arena_printf(&l->cli->mem, "%s/secure", l->dir).at;
}

static const char *name_of(const struct local *l, const struct local_node *n)
{
	return arena_printf(&l->cli->mem, "%s-%d", n->role, n->id).at;
}

/* ---- files ----------------------------------------------------------------------------------- */

/* Letters, digits, - and _ only: a word in every file format and shell. */
static const char *draw(struct cli *cli)
{
	char bytes[SECRET_RANDOM_BYTES], *at;

	ASSERT(getrandom(bytes, sizeof(bytes), 0) == sizeof(bytes));
	at = (char *)(uintptr_t)cli_z(cli,
				      base64_of(&cli->mem, (struct str){ bytes, sizeof(bytes) }));
	for (char *c = at; *c; c++)
		*c = *c == '+' ? '-' : *c == '/' ? '_' : *c;
	return at;
}

/* Of the nodes from `first` on. */
static enum err sign(struct local *l, const struct cert_authority *ca, int first)
{
	enum err e = ERR_OK;

	for (int i = first; !e && i < l->n_nodes; i++) {
		const char *name = name_of(l, &l->nodes[i]);

		e = file_write_all(path_of(l, name, ".pem"),
				   cert_authority_sign(ca, &l->cli->mem, name));
	}
	return e;
}

static enum err write_certificates(struct local *l)
{
	struct arena *mem = &l->cli->mem;
	struct cert_authority *ca = cert_authority_new(
		arena_printf(mem, "weir local %s", l->name).at, CERTIFICATE_DAYS);
	enum err e = file_write_all(path_of(l, "ca", ".pem"), cert_authority_cert(ca, mem));

	if (!e)
		e = file_write_all(path_of(l, "ca-key", ".pem"), cert_authority_key(ca, mem));
	if (!e)
		e = file_write_all(path_of(l, LOCAL_ADMIN, ".pem"),
				   cert_authority_sign(ca, mem, LOCAL_ADMIN));
	if (!e)
		e = sign(l, ca, 0);
	cert_authority_free(ca);
	return e;
}

static enum err write_clients(struct local *l)
{
	const char *password = draw(l->cli), *ca = path_of(l, "ca", ".pem");
	struct arena *mem = &l->cli->mem;
	enum err e = file_write_all(
		path_of(l, "client", ".properties"),
		arena_printf(
			mem,
			"bootstrap.servers=%s\nsecurity.protocol=SASL_SSL\n"
			"sasl.mechanism=SCRAM-SHA-512\n"
			"sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule "
			"required username=\"" LOCAL_ADMIN "\" password=\"%s\";\n"
			"ssl.truststore.type=PEM\n"
			"ssl.truststore.location=%s\n"
			"# For requests that weir sends directly to the controllers:\n"
			"ssl.keystore.type=PEM\n"
			"ssl.keystore.location=%s\n"
			"cluster.secret.file=%s\n",
			local_bootstrap(l), password, ca, path_of(l, LOCAL_ADMIN, ".pem"),
			path_of(l, "secret", "")));

	if (e)
		return e;
	return file_write_all(
		path_of(l, "kcat", ".conf"),
		arena_printf(mem,
			     "bootstrap.servers=%s\nsecurity.protocol=sasl_ssl\n"
			     "sasl.mechanism=SCRAM-SHA-512\nsasl.username=" LOCAL_ADMIN
			     "\nsasl.password=%s\nssl.ca.location=%s\n",
			     local_bootstrap(l), password, ca));
}

enum err local_secure_make(struct local *l)
{
	mode_t was = umask(S_IRWXG | S_IRWXO);
	enum err e = dirs_make(local_secure_dir(l));

	if (!e)
		e = write_certificates(l);
	if (!e)
		e = file_write_all(path_of(l, "secret", ""),
				   arena_printf(&l->cli->mem, "%s\n", draw(l->cli)));
	if (!e)
		e = write_clients(l);
	umask(was);
	return e;
}

enum err local_secure_grow(struct local *l, int first)
{
	struct str cert, key;
	struct cert_authority *ca;
	mode_t was;
	enum err e;

	if ((e = file_read_all(l->cli, path_of(l, "ca", ".pem"), &cert)) ||
	    (e = file_read_all(l->cli, path_of(l, "ca-key", ".pem"), &key)))
		return e;
	if (!(ca = cert_authority_open(cert, key)))
		return ERR_INVALID;
	was = umask(S_IRWXG | S_IRWXO);
	e = sign(l, ca, first);
	umask(was);
	cert_authority_free(ca);
	return e;
}

/* ---- a node's options ------------------------------------------------------------------------ */

static void broker_options(struct text *t, const struct local_node *n)
{
	text_printf(t, "listeners=CLIENTS://127.0.0.1:%d,BROKERS://127.0.0.1:%d\n", n->port,
		    n->inner_port);
	text_printf(t, "listener.security.protocol.map=CLIENTS:SASL_SSL,BROKERS:SSL,"
		       "CONTROLLER:SSL\n"
		       "inter.broker.listener.name=BROKERS\n"
		       "listener.name.brokers.ssl.client.auth=required\n"
		       "ssl.principal.mapping.rules="
		       "RULE:^CN=broker-[0-9]+$/" BROKERS "/,RULE:^CN=([^,]+)$/$1/\n"
		       "authorizer.class.name=weir\n"
		       "super.users=User:" LOCAL_ADMIN ";User:" BROKERS "\n");
}

void local_secure_options(struct text *t, const struct local *l, const struct local_node *n)
{
	if (n->is_broker)
		broker_options(t, n);
	else
		text_printf(t,
			    "listeners=CONTROLLER://127.0.0.1:%d\n"
			    "listener.security.protocol.map=CONTROLLER:SSL\n"
			    "ssl.client.auth=required\n"
			    "cluster.admin.file=%s\n",
			    n->port, path_of(l, "client", ".properties"));
	text_printf(t,
		    "ssl.keystore.type=PEM\nssl.keystore.location=%s\n"
		    "ssl.truststore.type=PEM\nssl.truststore.location=%s\n"
		    "cluster.secret.file=%s\n",
		    path_of(l, name_of(l, n), ".pem"), path_of(l, "ca", ".pem"),
		    path_of(l, "secret", ""));
}

/* ---- the administrator ----------------------------------------------------------------------- */

const char *local_secure_client(const struct local *l)
{
	return l->is_secure ? path_of(l, "client", ".properties") : NULL;
}

const char *local_secure_kcat(const struct local *l)
{
	return path_of(l, "kcat", ".conf");
}

bool local_secure_owns(const char *path)
{
	size_t n = path ? strlen(path) : 0;

	return n >= sizeof(CLIENT_FILE) &&
	       strcmp(path + n - sizeof(CLIENT_FILE) + 1, CLIENT_FILE) == 0;
}

bool local_secure_default(struct cli *cli, const char *dir)
{
	const char *path = arena_printf(&cli->mem, "%s" CLIENT_FILE, dir).at;

	return !*dir || client_conf_path(cli) || access(path, F_OK) != 0 ||
	       client_conf_use(cli, path);
}
