/* boot.c - the order in which a controller comes up: its directory (lock, identity), its log and so
 * its state, its listener, and only then the quorum.  A second process on the same directory or
 * address thus ends before it could write anything. */
#include "controller/server/boot.h"

#include <stdio.h>

#include "common/base/log.h"
#include "common/env/address.h"
#include "common/env/secret_watch.h"
#include "common/env/tls.h"
#include "controller/server/http.h"

static enum err open_tls(struct controller_boot *, char *why, size_t cap);
static void close_tls(const struct controller_boot *);
static enum err adopt_cluster(void *boot, struct str cluster_id);

static bool has_file(struct env *env, const char *dir, const char *name)
{
	char path[4096];

	(void)snprintf(path, sizeof(path), "%s/%s", dir, name);
	return !uuid_is_zero(file_id(env, path));
}

/* A first start there would give an empty cluster the id of an existing one, or existing metadata
 * new ids. */
static enum err refuse_foreign_dir(struct env *env, const char *dir, char *why, size_t cap)
{
	bool has_state = has_file(env, dir, "quorum-state");

	if (has_state && has_file(env, dir, "meta.properties"))
		return ERR_OK;
	if (has_state)
		(void)snprintf(why, cap,
			       "%s/meta.properties is missing: restore the file, or set the "
			       "directory aside and start on an empty one, as a new member; for an "
			       "only controller, then run weir quorum recover --from-brokers",
			       dir);
	else if (has_file(env, dir, "__cluster_metadata-0/quorum-state"))
		(void)snprintf(why, cap,
			       "%s has Apache Kafka's metadata: migrate it with weir storage adopt "
			       "--into, or use an empty directory",
			       dir);
	else if (has_file(env, dir, "replication-offset-checkpoint"))
		(void)snprintf(why, cap,
			       "%s is a broker's log directory: set metadata.log.dir to the "
			       "controller's own, such as that of weir storage adopt --into",
			       dir);
	else
		return ERR_OK;
	return ERR_INVALID;
}

enum err controller_start(struct controller_boot *p, struct env *env, struct resolved *r,
			  struct str cluster_id, char *why, size_t cap)
{
	int64_t begin_us = env_mono_us(env);
	int32_t port = 0;
	enum err e;

	p->env = env;
	p->resolved = r;
	p->cluster_id = cluster_id;
	if ((e = refuse_foreign_dir(env, r->dir, why, cap)) != ERR_OK ||
	    (e = meta_dir_open(env, r->dir, r->node.id, cluster_id, &p->dir, why, cap)) != ERR_OK)
		return e;
	r->node.ctl.cluster_id = str_of(p->dir.cluster_id);
	if (uuid_parse(str_of(p->dir.directory_id), &r->node.quorum.directory) != ERR_OK) {
		(void)snprintf(why, cap, "%s/meta.properties: directory.id is not a valid id",
			       r->dir);
		return ERR_INVALID;
	}
	if ((e = node_new(env, &r->node, &p->node, why, cap)) != ERR_OK)
		return e;
	p->node->adopt_cluster = adopt_cluster;
	p->node->boot = p;
	if ((e = open_tls(p, why, cap)) != ERR_OK)
		return e;
	if ((e = env->peers->listen(env, &r->listen, node_accept, p->node, &p->listener, &port)) !=
	    ERR_OK) {
		(void)snprintf(why, cap, "cannot listen on %s:%d: %s", r->listen.host,
			       r->listen.port, listen_text(e));
		return e;
	}
	p->node->tls = p->tls;
	if (p->tls)
		env->peers->tls->listen(p->listener, p->tls);
	if (env->peers->listen_for_peers)
		env->peers->listen_for_peers(p->listener);
	if ((e = controller_http_start(p->node, &r->http, p->http_tls, &p->site, why, cap)) !=
	    ERR_OK)
		return e;
	p->secret_watch = secret_watch_start(env, &p->node->secret);
	node_start(p->node); /* only now: an append on its way could not be called back */
	log_info("controller", "ready", F_I64("port", port), F_Z("cluster_id", p->dir.cluster_id),
		 F_I64("records", mlog_end(p->node->log)),
		 F_I64("us", env_mono_us(env) - begin_us));
	return ERR_OK;
}

enum err controller_check(struct env *env, struct resolved *r, char *why, size_t cap)
{
	struct controller_boot p = { .env = env, .resolved = r };
	struct secret secret;
	enum err e =
		secret_open(env, r->node.secret_file, r->node.secret_required, &secret, why, cap);

	e = e ? e : open_tls(&p, why, cap);
	close_tls(&p);
	return e;
}

/* The other controllers are dialled with what our listener has. */
static enum err open_tls(struct controller_boot *p, char *why, size_t cap)
{
	const char *host = p->resolved->node.quorum.self.host;
	struct env *env = p->env;
	enum err e;

	if (p->resolved->has_http_tls &&
	    (e = env->peers->tls->open(env, "controller.http.listener", &p->resolved->http_tls,
				       &p->http_tls, why, cap)))
		return e;
	if (!p->resolved->has_tls)
		return ERR_OK;
	p->resolved->tls.connects_to_nodes = true;
	if (!address_is_any(host))
		p->resolved->tls.advertised = str_of(host);
	e = env->peers->tls->open(env, "the controller's listener", &p->resolved->tls, &p->tls, why,
				  cap);
	env->to_controllers = p->resolved->connects_with_tls ? p->tls : NULL;
	return e;
}

static void close_tls(const struct controller_boot *p)
{
	if (p->tls)
		p->env->peers->tls->close(p->tls);
	if (p->http_tls)
		p->env->peers->tls->close(p->http_tls);
}

static enum err adopt_cluster(void *boot, struct str cluster_id)
{
	struct controller_boot *p = boot;
	struct resolved *r = p->resolved;
	enum err e = ERR_INVALID;

	if (p->cluster_id.n == 0 || str_eq(p->cluster_id, cluster_id))
		e = meta_dir_adopt(p->env, r->dir, r->node.id, cluster_id, &p->dir);
	if (e != ERR_OK)
		log_error("controller",
			  "cannot join the other controllers' cluster: check cluster.id and "
			  "controller.quorum.voters, and that the directory is writable",
			  F_STR("theirs", cluster_id), F_STR("ours", str_of(p->dir.cluster_id)),
			  F_Z("error", err_text(e)));
	r->node.ctl.cluster_id = str_of(p->dir.cluster_id);
	return e;
}

void controller_stop(struct controller_boot *p)
{
	p->env->peers->unlisten(p->listener);
	controller_http_stop(p->site);
	node_stop(p->node);
}

void controller_free(struct controller_boot *p)
{
	controller_http_free(p->site);
	secret_watch_free(p->secret_watch);
	node_free(p->node);
	close_tls(p);
	meta_dir_close(&p->dir);
}
