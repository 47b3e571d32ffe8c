/* charge.c - see charge.h.  Whose limit it is and how long to pause: quota.h. */
#include "broker/client/quota/charge.h"

#include "broker/client/client_limits.h"
#include "broker/client/quota/buckets.h"
#include "broker/client/authz.h"
#include "common/base/crc32c.h"
#include "common/base/text.h"
#include "kafka/apis.h"
#include "kafka/fetch.h"
#include "kafka/list_offsets.h"
#include "kafka/offset_for_leader_epoch.h"

#define CONSUMER (-1) /* replica_id of who is no broker */

struct usage {
	int32_t n; /* connections */
	struct metric *v;
	struct meta_rows *quotas; /* by which the buckets were chosen */
	int64_t chosen_ms;
	struct bucket *bucket[QUOTA_KEYS];
	struct str name, row; /* of the table; of the numbers */
	struct str principal, client;
	char text[];
};

/* ---- who ------------------------------------------------------------------------------------- */

/* "User:alice\0app"; as long as a metric's name may be, and still its own. */
static struct str row_name(struct str name, char text[METRIC_NAME_MAX])
{
	struct text t;

	if (name.n <= METRIC_NAME_MAX)
		return name;
	memcpy(text, name.at, METRIC_NAME_MAX);
	text_init(&t, text + METRIC_NAME_MAX - 12, 12);
	text_printf(&t, "...%08x", crc32c(0, name.at, name.n));
	return (struct str){ text, METRIC_NAME_MAX - 1 };
}

static struct usage *usage_new(struct clients *a, struct str principal, struct str client)
{
	size_t n = principal.n + 1 + client.n;
	struct usage *u = mem_alloc(sizeof(*u) + n + METRIC_NAME_MAX);

	memcpy(u->text, principal.at, principal.n);
	if (client.n > 0)
		memcpy(u->text + principal.n + 1, client.at, client.n);
	u->name = (struct str){ u->text, n };
	u->principal = (struct str){ u->text, principal.n };
	u->client = (struct str){ u->text + principal.n + 1, client.n };
	u->row = row_name(u->name, u->text + n);
	u->v = metric_row_take(&a->shard->counts.users, u->row);
	strmap_put(&a->usages, u->name, u);
	return u;
}

static void drop_buckets(struct buckets *b, struct usage *u)
{
	for (int k = 0; k < QUOTA_KEYS; k++) {
		bucket_give(b, u->bucket[k]);
		u->bucket[k] = NULL;
	}
	meta_rows_put(u->quotas);
	u->quotas = NULL;
}

void charge_leave(struct client *c)
{
	struct usage *u = c->usage;
	struct clients *a = c->home;

	c->usage = NULL;
	if (!u || --u->n > 0)
		return;
	drop_buckets(a->shard->broker->buckets, u);
	metric_row_give(&a->shard->counts.users, u->row);
	strmap_remove(&a->usages, u->name);
	mem_free(u);
}

/* A connection is one client's, as a rule, whatever it asks. */
static struct usage *usage_of(struct req *q)
{
	struct client *c = q->client;
	struct str principal = q->caller->who.principal, client = q->head.client_id;
	struct usage *u = c->usage;
	char *name;

	if (str_null(client))
		client = STR("");
	if (u && str_eq(u->client, client) && str_eq(u->principal, principal))
		return u;
	charge_leave(c);
	name = ARENA_NEW(q, char, (int64_t)(principal.n + 1 + client.n));
	memcpy(name, principal.at, principal.n);
	memcpy(name + principal.n + 1, client.at, client.n);
	u = strmap_find(&c->home->usages, (struct str){ name, principal.n + 1 + client.n });
	if (!u)
		u = usage_new(c->home, principal, client);
	u->n++;
	return c->usage = u;
}

/* What brokers ask each other, and say so. */
static bool is_of_broker(const struct req *q)
{
	const struct fetch_request *fetch = q->in;

	switch ((int)q->head.api_key) {
	case API_FETCH:
		return (q->head.api_version >= 15 ? fetch->replica_state.replica_id
						  : fetch->replica_id) != CONSUMER;
	case API_LIST_OFFSETS: return ((const struct list_offsets_request *)q->in)->replica_id >= 0;
	case API_OFFSET_FOR_LEADER_EPOCH:
		return ((const struct offset_for_leader_epoch_request *)q->in)->replica_id >= 0;
	case API_ADD_PARTITIONS_TO_TXN: return q->head.api_version >= 4;
	case API_INITIALIZE_SHARE_GROUP_STATE:
	case API_READ_SHARE_GROUP_STATE:
	case API_WRITE_SHARE_GROUP_STATE:
	case API_DELETE_SHARE_GROUP_STATE:
	case API_READ_SHARE_GROUP_STATE_SUMMARY:
	case API_WEIR_REPLICATE:
	case API_WRITE_TXN_MARKERS: return true;
	default: return false;
	}
}

/* Operators must get in, whatever anybody uses; a login is not done yet. */
static bool is_free(int16_t key)
{
	return key == API_SASL_HANDSHAKE || key == API_SASL_AUTHENTICATE ||
	       key == API_WEIR_CONTROL || key == API_WEIR_COMPACTION || key == API_WEIR_STORAGE ||
	       key == API_WEIR_CLIENTS;
}

/* What a broker passes on has another caller than its connection.  Where clients log in brokers do,
 * too, and elsewhere they have the right that only they need: nobody is one because he says so. */
static bool is_of_client(const struct req *q)
{
	if (!q->client || q->caller->is_broker || q->caller != q->client->caller)
		return false;
	return !is_of_broker(q) || q->client->authn ||
	       (authz_applies(q) &&
		!authz_allows(q, ACL_CLUSTER_ACTION, ACL_CLUSTER, ACL_THE_CLUSTER));
}

static bool is_charged(const struct req *q)
{
	return !is_free(q->head.api_key) && is_of_client(q);
}

/* ---- by which quotas ------------------------------------------------------------------------- */

static const struct meta_rows *quotas_now(const struct client *c)
{
	const struct image *im = c->home->shard->image;

	return im ? im->quotas : NULL;
}

/* "alice\0app", with a mark for each part that the limit is of. */
static struct bucket *choose(struct req *q, const struct usage *u, enum quota_key key)
{
	struct str user = u->principal;
	struct quota_share s;
	struct str name;

	(void)str_skip_prefix(&user, STR("User:"));
	s = quota_of(u->quotas, user, u->client, key);
	if (s.limit <= 0)
		return NULL;
	name = arena_printf(&q->arena, "%s%.*s%c%s%.*s", s.of_user ? "user " : "",
			    s.of_user ? (int)user.n : 0, user.at, '\0',
			    s.of_client ? "client " : "", s.of_client ? (int)u->client.n : 0,
			    u->client.at);
	return bucket_take(q->shard->broker->buckets, key, s.limit, name,
			   env_mono_us(q->shard->env));
}

/* NULL: no quota of this kind holds for him. */
static struct bucket *bucket_of(struct req *q, struct usage *u, enum quota_key key)
{
	const struct meta_rows *now = quotas_now(q->client);

	if (u->quotas != now) {
		drop_buckets(q->shard->broker->buckets, u);
		u->quotas = meta_rows_get((struct meta_rows *)(uintptr_t)now);
		u->chosen_ms = env_mono_ms(q->shard->env);
		for (int k = 0; k < QUOTA_KEYS; k++)
			if (k != QUOTA_CONNECTIONS)
				u->bucket[k] = choose(q, u, (enum quota_key)k);
	}
	return u->bucket[key];
}

/* Another connection of the same client may have chosen the new buckets already. */
bool charge_is_old(const struct client *c)
{
	return c->usage &&
	       (c->usage->quotas != quotas_now(c) || c->usage->chosen_ms > c->throttled_at_ms);
}

/* ---- using ----------------------------------------------------------------------------------- */

static int64_t use(struct req *q, struct usage *u, enum quota_key key, double n, int64_t now_us)
{
	struct bucket *b = bucket_of(q, u, key);

	return b ? quota_charge(&b->used, b->limit, n, now_us) : 0;
}

/* Of the thread's time what nobody else has been charged. */
static int64_t lap(struct req *q, int64_t now_us)
{
	struct clients *a = q->shard->clients;
	int64_t from_us = i64_max(q->at_us, a->charged_us);

	a->charged_us = now_us;
	return i64_max(now_us - from_us, 0);
}

void charge_wait(struct req *q)
{
	q->timing.handled_us = env_mono_us(q->shard->env);
	q->busy_us = lap(q, q->timing.handled_us);
	q->is_lapped = true;
}

void charge_rest(struct clients *a)
{
	a->charged_us = env_mono_us(a->shard->env);
}

int64_t charge_reply(struct req *q, int64_t now_us)
{
	int64_t busy_us = q->is_lapped ? q->busy_us : lap(q, now_us), pause_ms;
	struct usage *u;

	if (!is_charged(q))
		return 0;
	u = usage_of(q);
	metric_add(&u->v[USED_BUSY_US], busy_us);
	if (q->head.api_key == API_PRODUCE)
		metric_add(&u->v[USED_BYTES_IN], q->frame->len);
	if (q->n_fetched > 0)
		metric_add(&u->v[USED_BYTES_OUT], q->n_fetched);
	if (!quotas_now(q->client))
		return 0;
	pause_ms = i64_min(use(q, u, QUOTA_TIME, (double)busy_us / 1e4, now_us), QUOTA_TIME_MS_MAX);
	if (q->head.api_key == API_PRODUCE)
		pause_ms = i64_max(pause_ms, use(q, u, QUOTA_PRODUCED, q->frame->len, now_us));
	if (q->head.api_key == API_FETCH || q->head.api_key == API_SHARE_FETCH)
		pause_ms =
			i64_max(pause_ms, use(q, u, QUOTA_CONSUMED, (double)q->n_fetched, now_us));
	if (q->has_partitions)
		pause_ms = i64_max(pause_ms, use(q, u, QUOTA_MUTATIONS, 0, now_us));
	return pause_ms;
}

void charge_pause(struct client *c, int64_t ms)
{
	if (c->usage)
		metric_add(&c->usage->v[USED_PAUSE_MS], ms);
}

bool charge_fetch(struct req *q, int64_t *bytes_max)
{
	int64_t now_us;
	const struct bucket *b;

	if (!quotas_now(q->client) || !is_charged(q) ||
	    !(b = bucket_of(q, usage_of(q), QUOTA_CONSUMED)))
		return true;
	now_us = env_mono_us(q->shard->env);
	*bytes_max = i64_min(*bytes_max, quota_room(&b->used, b->limit, now_us));
	return quota_pause(&b->used, now_us) == 0;
}

bool charge_partitions(struct req *q, int32_t n, bool knows_error)
{
	int64_t now_us = env_mono_us(q->shard->env);
	struct bucket *b;

	if (!quotas_now(q->client) || !is_of_client(q))
		return true;
	b = bucket_of(q, usage_of(q), QUOTA_MUTATIONS);
	q->has_partitions = b != NULL;
	if (!b)
		return true;
	if (knows_error && quota_pause(&b->used, now_us) > 0)
		return false;
	(void)quota_charge(&b->used, b->limit, i32_max(n, 1), now_us);
	return true;
}

int64_t charge_partitions_ms(struct req *q)
{
	return use(q, usage_of(q), QUOTA_MUTATIONS, 0, env_mono_us(q->shard->env));
}

/* ---- connections ----------------------------------------------------------------------------- */

int64_t charge_connection(const struct client *c)
{
	struct buckets *all = c->home->shard->broker->buckets;
	double limit = quota_of_ip(quotas_now(c), c->caller->who.host);
	int64_t now_us = env_mono_us(c->home->shard->env), pause_ms;
	struct bucket *b;

	if (limit <= 0)
		return 0;
	b = bucket_take(all, QUOTA_CONNECTIONS, limit, client_limits_get_origin(c), now_us);
	pause_ms = quota_pause(&b->used, now_us);
	if (pause_ms == 0)
		(void)quota_charge(&b->used, limit, 1, now_us);
	bucket_give(all, b);
	return pause_ms;
}

/* ---- a shard's ------------------------------------------------------------------------------- */

void charges_start(struct clients *a)
{
	strmap_init(&a->usages, prng_u64(&a->shard->env->prng));
	metric_table_init(&a->shard->counts.users, USER_COUNTS, a->usages.seed);
}

void charges_stop(struct clients *a)
{
	ASSERT(a->usages.n == 0);
	strmap_fini(&a->usages);
	metric_table_fini(&a->shard->counts.users);
}
