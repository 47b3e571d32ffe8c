/* verify_session.c - see verify_session.h. */
#include "controller/cli/mirror/verify_session.h"

#include "common/wire/kerr.h"
#include "controller/cli/client/connection_pool.h"
#include "controller/cli/mirror/stale_metadata.h"

#include <stdarg.h>
#include <stdio.h>

#define PAUSE_MS 200
#define BRIEF_MS 1000 /* the timeout after the first one has passed */

void verify_session_init(struct verify_session *c, const struct cli *owner, const char *name)
{
	*c = (struct verify_session){ .cli = *owner, .name = name, .connection.fd = -1 };
	c->cli.link = NULL;
	arena_init(&c->cli.mem, owner->mem.max_bytes);
}

void verify_session_fini(struct verify_session *c)
{
	connection_pool_return(&c->connection);
	arena_fini(&c->cli.mem);
}

/* ---- failures -------------------------------------------------------------------------------- */

printf_like(3, 4) static bool fail(struct verify_session *c, int code, const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	(void)vsnprintf(c->why, sizeof(c->why), format, ap);
	va_end(ap);
	c->code = code;
	c->is_final = code != CLI_UNREACHABLE;
	return false;
}

static bool fail_part(struct verify_session *c, const struct cluster_part *p)
{
	if (!p->is_rejected)
		return fail(c, CLI_UNREACHABLE, "%s does not respond%s %s", c->name,
			    p->to.port ? " at" : ":", p->problem);
	(void)fail(c, p->err == ERR_DENIED ? CLI_DENIED : CLI_UNREACHABLE, "%s: %s", c->name,
		   p->problem);
	c->is_final = true;
	return false;
}

bool verify_session_check_io(struct verify_session *c, enum err e)
{
	struct cluster_part p = { .to = c->connection.to };

	if (e)
		cluster_fail_part(&p, &c->connection, e);
	return !e || fail_part(c, &p);
}

bool verify_session_check_code(struct verify_session *c, int error_code, const char *operation)
{
	if (error_code == KERR_TOPIC_AUTHORIZATION_FAILED)
		return fail(c, CLI_DENIED, "%s denies %s on this topic", c->name, operation);
	return !error_code ||
	       fail(c,
		    routes_classify_error(API_FETCH, error_code) == ROUTES_FAIL ? CLI_PARTLY
										: CLI_UNREACHABLE,
		    "%s responds with %s", c->name, kerr_name(error_code));
}

/* ---- brokers --------------------------------------------------------------------------------- */

/* The pool closes a connection with an unread response, such as an unused read-ahead. */
bool verify_session_connect(struct verify_session *c, int32_t broker, struct kafka_call *call)
{
	struct cluster_part p = { .broker = broker, .call = *call };

	connection_pool_return(&c->connection);
	if (broker == ROUTES_NO_BROKER)
		return fail(c, CLI_UNREACHABLE, "the partition has no leader in %s", c->name);
	if (cluster_connect(&c->cli, &p, &c->connection, c->cli.timeout_ms))
		return fail_part(c, &p);
	(void)snprintf(c->host, sizeof(c->host), "%s", p.to.host);
	c->connection.to.host = c->host;
	call->version = p.call.version;
	return true;
}

bool verify_session_send(struct verify_session *c, const struct kafka_call *call)
{
	return verify_session_check_io(
		c, kafka_send(&c->connection, call, cli_now_ms() + c->cli.timeout_ms));
}

bool verify_session_receive(struct verify_session *c, const struct kafka_call *call,
			    int64_t wait_ms)
{
	return verify_session_check_io(
		c, kafka_receive(&c->connection, call, cli_now_ms() + c->cli.timeout_ms + wait_ms));
}

/* ---- topics ---------------------------------------------------------------------------------- */

static bool take_topic(struct verify_session *c, const struct metadata_response_topic *topic)
{
	if (topic->error_code == KERR_UNKNOWN_TOPIC_OR_PARTITION)
		return fail(c, CLI_MISSING, "%s does not have this topic", c->name);
	if (!verify_session_check_code(c, topic->error_code, "DESCRIBE"))
		return false;
	if (!uuid_is_zero(c->topic_id) && !uuid_eq(c->topic_id, topic->topic_id))
		return fail(c, CLI_PARTLY, "%s recreated the topic during the comparison", c->name);
	c->topic_id = topic->topic_id;
	c->n_partitions = topic->n_partitions;
	return true;
}

static bool load_metadata(void *arg)
{
	struct verify_session *c = arg;
	const char *topic = cli_z(&c->cli, c->topic);
	struct cluster_part p = cluster_load_metadata(&c->cli, &topic, 1, c->cli.timeout_ms);
	struct str cluster_id = cluster_get_routes(&c->cli)->cluster_id;
	const struct metadata_response *out = p.call.out;

	if (p.err)
		return fail_part(c, &p);
	if (cluster_id.n > 0 && !str_eq(out->cluster_id, cluster_id))
		return fail(c, CLI_UNSAFE,
			    "the cluster at this address is not the mirror's source: its id is %s, "
			    "not %s",
			    cli_z(&c->cli, out->cluster_id), cli_z(&c->cli, cluster_id));
	c->has_responded = true;
	if (!c->has_surveyed)
		c->has_surveyed = stale_metadata_replace(&c->cli, &p);
	return out->n_topics == 1 ? take_topic(c, out->topics)
				  : verify_session_check_code(c, KERR_UNKNOWN_SERVER_ERROR, "");
}

/* Reports the attempt's failure, unless the lookup's is final and so explains more. */
static void refresh_leaders(struct verify_session *c)
{
	char why[sizeof(c->why)];

	memcpy(why, c->why, sizeof(why));
	if (!load_metadata(c) && !c->is_final)
		memcpy(c->why, why, sizeof(why));
}

bool verify_session_retry(struct verify_session *c, bool (*attempt)(void *arg), void *arg)
{
	int64_t deadline_ms = cli_now_ms() + c->cli.timeout_ms;

	for (int i = 0;; i++) {
		arena_reset(&c->cli.mem);
		c->has_failed = !attempt(arg);
		if (!c->has_failed)
			return true;
		/* The first retry is free: the connection may have been idle for too long. */
		if (c->is_final || c->tries_once || (i > 0 && cli_now_ms() >= deadline_ms))
			break;
		cli_sleep_ms(i > 0 ? PAUSE_MS : 0);
		if (attempt != load_metadata)
			refresh_leaders(c);
		if (c->is_final)
			break;
	}
	if (!c->is_final)
		c->cli.timeout_ms = i64_min(BRIEF_MS, c->cli.timeout_ms);
	return false;
}

bool verify_session_load_topic(struct verify_session *c, struct str topic)
{
	c->topic = topic;
	c->topic_id = (struct uuid){ 0 };
	return verify_session_retry(c, load_metadata, c);
}

struct configs_query {
	struct verify_session *session;
	struct describe_configs_response_result *result;
};

static bool describe_configs(void *arg)
{
	struct configs_query *q = arg;
	struct verify_session *c = q->session;
	struct describe_configs_response out = { 0 };
	struct cluster_part p = { .broker = CLUSTER_ANY_BROKER };

	p.call = requests_build_describe_configs(&c->cli.mem, IMAGE_TOPIC, &c->topic, 1, false,
						 &out);
	if (cluster_send(&c->cli, &p, c->cli.timeout_ms))
		return fail_part(c, &p);
	if (out.n_results != 1)
		return verify_session_check_code(c, KERR_UNKNOWN_SERVER_ERROR, "");
	*q->result = out.results[0];
	return verify_session_check_code(c, q->result->error_code, "DESCRIBE_CONFIGS");
}

bool verify_session_describe_configs(struct verify_session *c,
				     struct describe_configs_response_result *out)
{
	return verify_session_retry(c, describe_configs, &(struct configs_query){ c, out });
}
