/* broker_conf_finish.c - what follows from several of a broker's options, and what may not go
 * together. */
#include <stdio.h>

#include "broker/config/broker_conf.h"
#include "broker/config/broker_conf_lists.h"
#include "broker/config/broker_listeners.h"
#include "common/base/log.h"
#include "common/base/text.h"
#include "common/env/address.h"
#include "common/meta/config/kafka_options.h"

/* bootstrap.servers, or the voters of older files. */
static enum err finish_controllers(struct broker_conf *c, char *why, size_t cap)
{
	bool voters = c->controller_servers.n == 0;
	struct str rest = voters ? c->controller_voters : c->controller_servers, one, id;
	const char *wrong;

	while (str_cut(&rest, ',', &one)) {
		one = str_trim(one);
		if (one.n == 0)
			continue;
		struct str text = one;
		if (voters && (!str_cut(&one, '@', &id) || one.n == 0)) {
			snprintf(why, cap, "controller.quorum.voters: '%.*s' is not id@host:port",
				 (int)text.n, text.at);
			return ERR_INVALID;
		}
		wrong = c->n_controllers == (int32_t)ARRAY_LEN(c->controller)
				? "is one too many"
				: address_parse(one, &c->controller[c->n_controllers]);
		if (wrong) {
			snprintf(why, cap, "controller address '%.*s' %s", (int)text.n, text.at,
				 wrong);
			return ERR_INVALID;
		}
		c->n_controllers++;
	}
	if (c->n_controllers == 0) {
		snprintf(why, cap,
			 "controller.quorum.bootstrap.servers is not set: set it to host:port of "
			 "the weir-controller");
		return ERR_INVALID;
	}
	return ERR_OK;
}

static enum err finish_https(struct broker_conf *c, char *why, size_t cap)
{
	c->http_tls = -1;
	for (int32_t i = 0; i < c->n_listeners; i++)
		if (str_same(c->listener[i].name, c->http_tls_listener) &&
		    address_has_tls(c->listener[i].protocol))
			c->http_tls = i;
	if (c->http_tls >= 0 || c->http_tls_listener.n == 0)
		return ERR_OK;
	snprintf(why, cap,
		 "http.tls.listener.name '%.*s' is not a listener with TLS: name a listener whose "
		 "protocol is SSL or SASL_SSL",
		 (int)c->http_tls_listener.n, c->http_tls_listener.at);
	return ERR_INVALID;
}

static enum err finish_http(struct broker_conf *c, char *why, size_t cap)
{
	const char *wrong = NULL;

	c->http.port = -1;
	if (c->http_listener.n > 0)
		wrong = address_parse(c->http_listener, &c->http);
	if (wrong)
		snprintf(why, cap, "http.listener '%.*s' %s", (int)c->http_listener.n,
			 c->http_listener.at, wrong);
	return wrong ? ERR_INVALID : finish_https(c, why, cap);
}

/* A slash at the end is dropped: the same directory must have one name. */
static enum err finish_dirs(struct broker_conf *c, char *why, size_t cap)
{
	struct str rest = c->log_dirs, one;

	while (!str_null(rest) && str_cut(&rest, ',', &one)) {
		one = str_trim(one);
		if (one.n == 0)
			continue;
		if (c->n_dirs == BROKER_DIRS_MAX) {
			snprintf(why, cap, "log.dirs: more than %d directories", BROKER_DIRS_MAX);
			return ERR_LIMIT;
		}
		while (one.n > 1 && one.at[one.n - 1] == '/')
			one.n--;
		c->dir[c->n_dirs++] = one;
	}
	if (c->n_dirs == 0) {
		snprintf(why, cap,
			 "log.dirs is not set: name the directory for partitions, for example "
			 "log.dirs=/var/lib/weir");
		return ERR_INVALID;
	}
	return ERR_OK;
}

static bool is_set(const struct conf_store *store, const struct conf_row *v, int n,
		   const char *name)
{
	const struct conf_row *r = conf_find(v, n, str_of(name));

	ASSERT(r);
	return conf_is_set(store, r);
}

/* Kafka's precedence: the finer unit counts, and what a coarser one says is its value. */
static void derive(struct conf_store *store, const struct conf_row *v, int n, const char *fine,
		   const char *coarse, int64_t ms)
{
	char text[32], why[128];
	enum err e;

	if (is_set(store, v, n, fine) || !is_set(store, v, n, coarse))
		return;
	snprintf(text, sizeof(text), "%lld", (long long)ms);
	e = conf_set(store, str_of(fine), str_of(text), coarse, why, sizeof(why));
	ASSERT(e == ERR_OK); /* the coarser one has the narrower range */
}

static int64_t in_ms(int64_t n, int64_t unit_ms)
{
	return n < 0 ? -1 : n * unit_ms;
}

static void finish_times(struct broker_conf *c, struct conf_store *store, const struct conf_row *v,
			 int n)
{
	derive(store, v, n, "log.roll.ms", "log.roll.hours", in_ms(c->roll_hours, 3600000));
	derive(store, v, n, "log.roll.jitter.ms", "log.roll.jitter.hours",
	       in_ms(c->roll_jitter_hours, 3600000));
	derive(store, v, n, "log.flush.interval.ms", "log.flush.scheduler.interval.ms",
	       c->flush_scheduler_ms);
	derive(store, v, n, "log.retention.ms", "log.retention.minutes",
	       in_ms(c->retention_minutes, 60000));
	derive(store, v, n, "log.retention.ms", "log.retention.hours",
	       in_ms(c->retention_hours, 3600000));
	topic_conf_settle(&c->topic);
	if (c->queued_bytes_max < 0)
		c->queued_bytes_max = BROKER_QUEUED_BYTES;
}

/* Is this file a controller's, too? */
static bool is_shared(const struct broker_conf *c)
{
	return address_names(c->process_roles, STR("controller"));
}

enum conf_verdict broker_conf_judge(const void *broker_conf, struct str key, struct str value,
				    char *why, size_t cap)
{
	return kafka_option_judge(KAFKA_BROKER, is_shared(broker_conf), key, value, why, cap);
}

/* What the file says has no effect: it is said, and not shown as in force. */
static void take_back(struct conf_store *store, const struct conf_row *r, const char *why)
{
	struct str value = conf_value(store, r);
	char text[512];
	struct text t;

	if (!conf_is_set(store, r))
		return;
	text_init(&t, text, sizeof(text));
	text_printf(&t, "%s=%.*s: %s", r->name, (int)value.n, value.at, why);
	if (!str_same(value, str_of(r->def)))
		log_warn("conf", "option ignored", F_Z("why", text));
	conf_reset(store, r);
}

/* Every broker must mean the same by these, so the file of one cannot say them. */
static bool is_controllers(const struct conf_row *r)
{
	static const char *const theirs[] = { "min.insync.replicas",
					      "unclean.leader.election.enable",
					      "broker.session.timeout.ms" };

	for (size_t i = 0; i < ARRAY_LEN(theirs); i++)
		if (strcmp(r->name, theirs[i]) == 0)
			return true;
	return false;
}

static void take_back_all(const struct broker_conf *c, struct conf_store *store,
			  const struct conf_row *v, int n)
{
	for (const struct conf_row *r = v; r != v + n; r++)
		if (is_controllers(r) && !is_shared(c))
			take_back(store, r,
				  "no effect in a broker's file: " KAFKA_CONTROLLERS_DECIDE);
}

/* Taken as written, because racks have any name; but it hardly ever is one. */
static void doubt_rack(const struct broker_conf *c)
{
	const char *slip = conf_slip(c->rack);

	if (slip)
		log_warn("conf", "broker.rack looks like a mistake", F_STR("broker.rack", c->rack),
			 F_Z("why", slip));
}

static void check_journal_size(const struct broker_conf *c)
{
	if (c->journal_bytes > 0 && c->journal_bytes < BROKER_JOURNAL_BYTES_MIN)
		log_warn("conf",
			 "log.journal.bytes is in bytes, and this value disables the journal",
			 F_I64("value", c->journal_bytes),
			 F_I64("minimum", BROKER_JOURNAL_BYTES_MIN));
}

/* A topic would be refused these values.  Files that have them have always been taken. */
static void doubt_topic_defaults(const struct conf_store *store, const struct conf_row *v, int n)
{
	for (const struct conf_row *r = v; r != v + n; r++) {
		char why[256];
		enum err e;

		if (!conf_is_set(store, r))
			continue;
		e = topic_conf_check_default(str_of(r->name), conf_value(store, r), why,
					     sizeof(why));
		if (e && e != ERR_NOT_FOUND) /* that one is no default of topics */
			log_warn("conf",
				 "this option has a value that a topic would reject: correct it",
				 F_Z("option", r->name), F_Z("why", why));
	}
}

/* Either pair the other way round, and no group would ever come to rest. */
static enum err finish_groups(const struct broker_conf *c, char *why, size_t cap)
{
	if (c->consumer_heartbeat_ms >= c->consumer_session_ms)
		snprintf(why, cap,
			 "group.consumer.heartbeat.interval.ms=%d must be less than "
			 "group.consumer.session.timeout.ms=%d: members would time out between two "
			 "heartbeats",
			 c->consumer_heartbeat_ms, c->consumer_session_ms);
	else if (c->group_session_min_ms > c->group_session_max_ms)
		snprintf(why, cap,
			 "group.min.session.timeout.ms=%d is more than "
			 "group.max.session.timeout.ms=%d: no member could join",
			 c->group_session_min_ms, c->group_session_max_ms);
	else
		return ERR_OK;
	return ERR_INVALID;
}

/* In the rows, the bounds of a config are neighbours: the lower one, then the upper one. */
static enum err finish_share_groups(const struct broker_conf *c, const struct conf_row *v, int n,
				    char *why, size_t cap)
{
	for (const struct conf_row *r = v; r != v + n; r++) {
		int32_t min, max;

		if (!str_has_prefix(str_of(r->name), STR("group.share.min.")))
			continue;
		memcpy(&min, (const char *)c + r[0].at, sizeof(min));
		memcpy(&max, (const char *)c + r[1].at, sizeof(max));
		if (min <= max)
			continue;
		snprintf(why, cap, "%s=%d is more than %s=%d: no value would be allowed", r[0].name,
			 min, r[1].name, max);
		return ERR_INVALID;
	}
	if (c->share.heartbeat_ms < c->share.session_ms)
		return ERR_OK;
	snprintf(why, cap,
		 "group.share.heartbeat.interval.ms=%d must be less than "
		 "group.share.session.timeout.ms=%d: members would time out between two heartbeats",
		 c->share.heartbeat_ms, c->share.session_ms);
	return ERR_INVALID;
}

/* What a listener has of its own counts first.  With SASL_SSL callers log in, and the general
 * ssl.client.auth is not meant for them: as in Kafka, the listener's own is. */
static struct tls_conf tls_of(const struct broker_conf *c, const struct conf_store *store,
			      struct str name, bool has_sasl)
{
	struct broker_conf own = *c;

	if (has_sasl)
		own.tls.client_auth = TLS_AUTH_NONE;
	conf_scoped(store, name, &own);
	return own.tls;
}

/* Controllers are found by the first of controller.listener.names. */
static enum err finish_tls(struct broker_conf *c, const struct conf_store *store, char *why,
			   size_t cap)
{
	struct str names = c->controller_listeners, first = { 0 }, protocol;

	for (int32_t i = 0; i < c->n_listeners; i++) {
		struct broker_listener *l = &c->listener[i];
		const char *lack;

		l->tls = tls_of(c, store, l->name, str_same(l->protocol, STR("SASL_SSL")));
		lack = address_has_tls(l->protocol) ? tls_conf_lack(&l->tls) : NULL;
		if (!lack)
			continue;
		snprintf(why, cap, "listener %.*s %s", (int)l->name.n, l->name.at, lack);
		return ERR_INVALID;
	}
	(void)str_cut(&names, ',', &first);
	first = str_trim(first);
	protocol = address_protocol(c->security_map, first);
	c->is_tls_to_controllers = address_has_tls(protocol);
	c->tls_to_controllers = tls_of(c, store, first, false);
	return ERR_OK;
}

/* Who listens in to a network may read passwords there. */
static void doubt_plain(const struct broker_listener *l)
{
	if (l->sasl.has[SASL_PLAIN] && !address_has_tls(l->protocol))
		log_warn("conf",
			 "PLAIN sends passwords unencrypted: use SASL_SSL or SCRAM-SHA-256 on an "
			 "untrusted network",
			 F_STR("listener", l->name));
}

static enum err finish_sasl(struct broker_conf *c, const struct conf_store *store, char *why,
			    size_t cap)
{
	for (int32_t i = 0; i < c->n_listeners; i++) {
		struct broker_listener *l = &c->listener[i];
		enum err e;

		l->sasl.is_on = address_has_sasl(l->protocol);
		if (!l->sasl.is_on)
			continue;
		if ((e = sasl_conf_of(store, c, sizeof(*c), offsetof(struct broker_conf, sasl),
				      l->name, &l->sasl, why, cap)))
			return e;
		doubt_plain(l);
	}
	return ERR_OK;
}

/* A name without its type is nobody's, and who meant himself would be locked out. */
static enum err finish_super_users(const struct broker_conf *c, char *why, size_t cap)
{
	struct str rest = c->super_users, one;

	while (str_cut(&rest, ';', &one)) {
		one = str_trim(one);
		if (memmem(one.at, one.n, ",User:", 6)) {
			snprintf(why, cap,
				 "super.users: separate principals with a semicolon, because "
				 "certificate names contain commas");
			return ERR_INVALID;
		}
		if (one.n == 0 || memchr(one.at, ':', one.n))
			continue;
		snprintf(why, cap, "super.users: '%.*s' has no type: write User:%.*s", (int)one.n,
			 one.at, (int)one.n, one.at);
		return ERR_INVALID;
	}
	return ERR_OK;
}

/* The first thing wrong ends it with one sentence; order is that in which an operator writes a
 * file. */
enum err broker_conf_finish(struct broker_conf *c, struct conf_store *store,
			    const struct conf_row *v, int n, char *why, size_t cap)
{
	enum err e;

	if (!is_set(store, v, n, "node.id")) {
		snprintf(why, cap, "node.id is not set: give every broker a unique id");
		return ERR_INVALID;
	}
	if (!address_names(c->process_roles, STR("broker"))) {
		snprintf(why, cap, "process.roles is '%.*s': this file is not for a broker",
			 (int)c->process_roles.n, c->process_roles.at);
		return ERR_INVALID;
	}
	c->n_dirs = c->n_controllers = 0;
	if ((e = broker_listeners_finish(c, why, cap)) || (e = finish_tls(c, store, why, cap)) ||
	    (e = finish_sasl(c, store, why, cap)) || (e = finish_controllers(c, why, cap)) ||
	    (e = finish_dirs(c, why, cap)) || (e = finish_groups(c, why, cap)) ||
	    (e = finish_share_groups(c, v, n, why, cap)) || (e = finish_super_users(c, why, cap)) ||
	    (e = finish_http(c, why, cap)))
		return e;
	broker_conf_settle_groups(c);
	broker_conf_settle_selector(c);
	broker_conf_settle_limits(c, store);
	broker_conf_warn_of_scopes(c, store);
	take_back_all(c, store, v, n);
	doubt_topic_defaults(store, v, n);
	finish_times(c, store, v, n);
	doubt_rack(c);
	check_journal_size(c);
	return ERR_OK;
}
