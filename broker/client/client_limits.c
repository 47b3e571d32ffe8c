/* client_limits.c - counts for the broker, each listener, and each address that has connections. */
#include "broker/client/client_limits.h"

#include "broker/core/quota/quota.h"
#include "broker/shard/tasks/condition.h"
#include "common/base/log.h"
#include "common/base/map.h"
#include "common/base/spin.h"
#include "common/meta/config/ip_overrides.h"

#include <stdio.h>

#define WARN_EVERY_MS 1000
#define ORIGIN_MAX 96
/* A connection that would wait longer is closed: its client would time out and connect again, and
 * the wait would grow without end. */
#define DELAY_MS_MAX 5000

struct client_ip {
	int32_t n;
	struct str name; /* its text */
	char text[];
};
struct client_count {
	int32_t n;
	struct throttle created;
};
/* The limits that apply to one new connection. */
struct client_allowance {
	struct connection_limits broker, listener;
	int64_t per_ip;
	bool is_overridden;
};
struct client_limits {
	const struct broker_conf *conf;
	atomic_flag busy;
	struct client_count broker, listener[BROKER_LISTENERS_MAX];
	int64_t warned_ms;
	struct strmap ips; /* name -> struct client_ip */
};

static struct client_allowance find_allowance(const struct broker_conf *, const struct client *);
static const char *over_limit(const struct client_limits *, const struct client_allowance *,
			      int32_t listener, int32_t of_ip, int64_t now_us);
static int64_t count_connection(struct client_count *, struct connection_limits, int64_t now_us);
static struct client_ip *ip_new(struct str name);

struct client_limits *client_limits_new(const struct broker_conf *conf, uint64_t seed)
{
	struct client_limits *l = mem_alloc(sizeof(*l));

	l->conf = conf;
	atomic_flag_clear(&l->busy);
	strmap_init(&l->ips, seed);
	return l;
}

void client_limits_free(struct client_limits *l)
{
	if (!l)
		return;
	strmap_fini(&l->ips);
	mem_free(l);
}

static bool is_on_peer_listener(const struct broker_conf *conf, const struct client *c)
{
	return conf->n_listeners > 1 && c->listener == conf->inter_broker;
}

bool client_limits_enter(struct client_limits *l, struct client *c, int64_t *delay_ms)
{
	struct client_allowance allowed = find_allowance(l->conf, c);
	int64_t now_us = env_mono_us(c->home->shard->env);
	struct str host = c->caller->who.host, name;
	char text[ORIGIN_MAX];
	const char *limit;
	struct client_ip *ip;

	snprintf(text, sizeof(text), "%s%.*s", is_on_peer_listener(l->conf, c) ? "peer " : "",
		 (int)host.n, host.at);
	name = str_of(text);
	spin_lock(&l->busy);
	ip = strmap_find(&l->ips, name);
	limit = over_limit(l, &allowed, c->listener, ip ? ip->n : 0, now_us);
	if (!limit) {
		if (!ip) {
			ip = ip_new(name);
			strmap_put(&l->ips, ip->name, ip);
		}
		*delay_ms = i64_max(
			count_connection(&l->broker, allowed.broker, now_us),
			count_connection(&l->listener[c->listener], allowed.listener, now_us));
		ip->n++;
		c->ip = ip;
	}
	spin_unlock(&l->busy);
	if (limit) {
		condition_note_limit(c->home->shard->broker, now_us / 1000);
		client_limits_log_rejection(l, c, limit);
	}
	return limit == NULL;
}

struct str client_limits_get_origin(const struct client *c)
{
	return c->ip->name;
}

void client_limits_log_rejection(struct client_limits *l, const struct client *c, const char *limit)
{
	int64_t now_ms = env_mono_ms(c->home->shard->env);
	bool may_warn;

	spin_lock(&l->busy);
	may_warn = l->warned_ms == 0 || now_ms - l->warned_ms > WARN_EVERY_MS;
	if (may_warn)
		l->warned_ms = now_ms;
	spin_unlock(&l->busy);
	if (may_warn)
		log_warn("client",
			 "rejected a connection: raise the limit or open fewer connections",
			 F_Z("limit", limit), F_STR("address", c->caller->who.host),
			 F_STR("listener", l->conf->listener[c->listener].name));
}

void client_limits_leave(struct client_limits *l, struct client *c)
{
	if (!c->ip)
		return;
	spin_lock(&l->busy);
	l->broker.n--;
	l->listener[c->listener].n--;
	if (--c->ip->n == 0) {
		strmap_remove(&l->ips, c->ip->name);
		mem_free(c->ip);
	}
	spin_unlock(&l->busy);
	c->ip = NULL;
}

/* From the current image, to which the text of the overrides belongs. */
static struct client_allowance find_allowance(const struct broker_conf *conf,
					      const struct client *c)
{
	const struct image *im = c->home->shard->image;
	const struct broker_listener *listener = &conf->listener[c->listener];
	struct client_allowance a = { .listener = listener->connections };
	struct dynamic_conf now = conf->dynamic;

	if (im) {
		dynamic_conf_of(&conf->dynamic, im, conf->node_id, &now);
		a.listener =
			dynamic_conf_of_listener(a.listener, im, conf->node_id, listener->name);
	}
	a.broker = is_on_peer_listener(conf, c) ? CONNECTION_LIMITS_NONE : now.connections;
	a.per_ip = ip_overrides_find(now.ip_overrides, c->caller->who.host);
	a.is_overridden = a.per_ip >= 0;
	if (!a.is_overridden)
		a.per_ip = now.connections_per_ip_max;
	return a;
}

static bool is_too_fast(const struct client_count *count, struct connection_limits max,
			int64_t now_us)
{
	return max.rate_max < INT32_MAX && quota_pause(&count->created, now_us) > DELAY_MS_MAX;
}

/* The name of the limit that one more connection would pass, or NULL. */
static const char *over_limit(const struct client_limits *l, const struct client_allowance *a,
			      int32_t listener, int32_t of_ip, int64_t now_us)
{
	if (l->broker.n >= a->broker.count_max)
		return "max.connections";
	if (l->listener[listener].n >= a->listener.count_max)
		return "the listener's max.connections";
	if (of_ip >= a->per_ip)
		return a->is_overridden ? "max.connections.per.ip.overrides"
					: "max.connections.per.ip";
	if (is_too_fast(&l->broker, a->broker, now_us))
		return "max.connection.creation.rate";
	if (is_too_fast(&l->listener[listener], a->listener, now_us))
		return "the listener's max.connection.creation.rate";
	return NULL;
}

/* Returns the delay that keeps the rate.  As in Kafka, a rate of 0 admits one a second. */
static int64_t count_connection(struct client_count *count, struct connection_limits max,
				int64_t now_us)
{
	count->n++;
	if (max.rate_max == INT32_MAX)
		return 0;
	return quota_charge(&count->created, (double)i64_max(max.rate_max, 1), 1, now_us);
}

static struct client_ip *ip_new(struct str name)
{
	struct client_ip *ip = mem_alloc(sizeof(*ip) + name.n);

	memcpy(ip->text, name.at, name.n);
	ip->name = (struct str){ ip->text, name.n };
	return ip;
}
