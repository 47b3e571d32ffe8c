#include "tests/sim/settings.h"

#include <stdio.h>

#include "common/base/text.h"
#include "tests/sim/fuzz.h"
#include "tests/sim/workload/member.h"
#include "tests/sim/workload/table.h"

#define HOUR_US 3600000000
#define NEVER_US INT64_MAX

enum field_kind {
	FIELD_COUNT,
	FIELD_OFFSET,
	FIELD_FLAG,
	FIELD_US,
	FIELD_MS,
	FIELD_RATE,
	FIELD_CONF
};
struct field {
	const char *name;
	enum field_kind kind;
	size_t at;
	int64_t min, max; /* of counts */
	const char *doc;  /* NULL: not for users */
};
#define AT(member) offsetof(struct swarm, member)
#define RATE(kind) offsetof(struct swarm, every_us) + (kind) * sizeof(int64_t)

static const struct field fields[] = {
	/* the cluster */
	{ "controllers", FIELD_COUNT, AT(controllers), 1, SIM_CONTROLLERS_MAX, "1, 3 or 5" },
	{ "brokers", FIELD_COUNT, AT(brokers), 1, SIM_BROKERS_MAX, "how many" },
	{ "shards", FIELD_COUNT, AT(shards), 1, WORLD_SHARDS_MAX, "threads of each broker" },
	{ "log-dirs", FIELD_COUNT, AT(log_dirs), 1, SIM_LOG_DIRS_MAX,
	  "log directories of each broker" },
	{ "topics", FIELD_COUNT, AT(topics), 1, SIM_TOPICS_MAX - 5, "how many" },
	{ "partitions", FIELD_COUNT, AT(partitions), 1, SIM_PARTITIONS_MAX,
	  "partitions of each topic" },
	{ "rf", FIELD_COUNT, AT(rf), 1, SIM_BROKERS_MAX, "replicas of each partition" },
	{ "min-isr", FIELD_COUNT, AT(min_isr), 1, SIM_BROKERS_MAX, "min.insync.replicas" },
	{ "unclean", FIELD_FLAG, AT(is_unclean), 0, 1,
	  "yes: unclean elections, which may lose records" },
	{ "fsync", FIELD_FLAG, AT(is_synced), 0, 1,
	  "yes: log.flush.ack=fsync, a replica counts when its disk has the records" },
	{ "sparse", FIELD_FLAG, AT(is_sparse), 0, 1,
	  "yes: leaders skip idle partitions, as they do when they have many" },
	{ "streams", FIELD_FLAG, AT(has_streams), 0, 1,
	  "no: replica.stream.enable=false, followers get all records by fetches" },
	{ "secret", FIELD_FLAG, AT(has_secret), 0, 1,
	  "yes: brokers and controllers have a cluster.secret.file" },
	{ "balancer", FIELD_FLAG, AT(has_balancer), 0, 1,
	  "yes: balancer.mode=auto, with short times and small thresholds (no)" },
	{ "tiered", FIELD_FLAG, AT(is_tiered), 0, 1,
	  "yes: tiered storage, with a short local retention (no)" },
	{ "heartbeat", FIELD_MS, AT(heartbeat_ms), 10, 60000, "broker.heartbeat.interval.ms" },
	{ "session", FIELD_MS, AT(session_ms), 100, INT32_MAX, "broker.session.timeout.ms" },
	{ "patience", FIELD_MS, AT(patience_ms), 10, 60000, "controller.quorum.fetch.timeout.ms" },
	{ "lag", FIELD_MS, AT(lag_ms), 1, INT32_MAX, "replica.lag.time.max.ms" },
	{ "roll", FIELD_MS, AT(roll_ms), 1, INT32_MAX, "log.roll.ms" },
	{ "retention", FIELD_MS, AT(retention_ms), -1, INT32_MAX, "retention.ms; -1: forever" },
	{ "files-differ", FIELD_FLAG, AT(have_files_differing), 0, 1,
	  "yes: only one broker's file has that retention, and the others have a shorter one" },
	{ "keys", FIELD_COUNT, AT(keys), 0, TABLE_KEYS_MAX,
	  "number of keys in compacted topics; 0: topics are not compacted" },
	{ "tombstones", FIELD_MS, AT(tombstone_ms), 0, INT32_MAX,
	  "their delete.retention.ms; a power loss may undo one that is short-lived" },
	{ "set", FIELD_CONF, 0, 0, 0, "any option: broker:NAME=VALUE, topic:..., controller:..." },
	/* the past */
	{ "first-record", FIELD_OFFSET, AT(past.record), 0, 0,
	  "first offset of the metadata log; 0: a new cluster" },
	{ "first-term", FIELD_OFFSET, AT(past.term), 0, 0, "first Raft term of the controllers" },
	{ "first-producer-id", FIELD_OFFSET, AT(past.producer_id), 0, 0,
	  "first unused producer id" },
	{ "first-epoch", FIELD_OFFSET, AT(past.epoch), 0, 0,
	  "first leader epoch of every partition" },
	{ "first-offset", FIELD_OFFSET, AT(past.offset), 0, 0,
	  "log start offset of every partition" },
	{ "first-base", FIELD_OFFSET, AT(past.base), 0, 0,
	  "base offset of the segment before it; at most 2147483647 less" },
	/* the load */
	{ "producers", FIELD_COUNT, AT(producers), 1, SIM_PRODUCERS_MAX, "how many" },
	{ "batches", FIELD_COUNT, AT(batches), 1, 1000000, "batches that each producer sends" },
	{ "think", FIELD_US, AT(pause_us), 1, HOUR_US,
	  "a producer's mean pause; otherwise --for over --batches" },
	{ "move-rate", FIELD_RATE, AT(move_us), 0, 0,
	  "partition reassignments, and their cancellations" },
	{ "dir-move-rate", FIELD_RATE, AT(dir_move_us), 0, 0,
	  "replicas that are moved to another log directory" },
	{ "change-rate", FIELD_RATE, AT(operate_us), 0, 0,
	  "topics whose configs, partitions or first records change" },
	{ "members", FIELD_COUNT, AT(members), 0, SIM_MEMBERS_MAX,
	  "members of consumer groups; 0: none" },
	{ "groups", FIELD_COUNT, AT(groups), 1, SIM_GROUPS_MAX, "number of consumer groups" },
	{ "next-groups", FIELD_COUNT, AT(next_groups), 0, SIM_GROUPS_MAX,
	  "number of groups with group.protocol=consumer" },
	{ "offsets-partitions", FIELD_COUNT, AT(offsets_partitions), 1, SIM_PARTITIONS_MAX,
	  "partitions of __consumer_offsets" },
	{ "metadata-bytes", FIELD_COUNT, AT(metadata_bytes), 0, MEMBER_METADATA_MAX,
	  "bytes of metadata that members commit with each offset" },
	{ "member-session", FIELD_MS, AT(member_session_ms), 100, 1800000, "session.timeout.ms" },
	{ "member-rebalance", FIELD_MS, AT(member_rebalance_ms), 100, 1800000,
	  "max.poll.interval.ms" },
	{ "writers", FIELD_COUNT, AT(writers), 0, SIM_WRITERS_MAX,
	  "transactional producers; 0: none" },
	{ "txn-ids", FIELD_COUNT, AT(txn_ids), 1, SIM_TXN_IDS_MAX,
	  "transactional ids that those producers use, or take from each other" },
	{ "txn-partitions", FIELD_COUNT, AT(txn_partitions), 1, SIM_PARTITIONS_MAX,
	  "partitions of __transaction_state" },
	{ "txn-timeout", FIELD_MS, AT(txn_timeout_ms), 100, 900000, "transaction.timeout.ms" },
	{ "share-consumers", FIELD_COUNT, AT(share_consumers), 0, SIM_SHARE_CONSUMERS_MAX,
	  "members of share groups; 0: none" },
	{ "share-groups", FIELD_COUNT, AT(share_groups), 1, SIM_SHARE_GROUPS_MAX,
	  "number of share groups" },
	{ "share-lock", FIELD_MS, AT(share_lock_ms), 100, 60000, "share.record.lock.duration.ms" },
	{ "share-deliveries", FIELD_COUNT, AT(share_deliveries), 2, 10,
	  "share.delivery.count.limit" },
	{ "dead-letters", FIELD_FLAG, AT(has_dead_letters), 0, 1,
	  "yes: share groups have a dead-letter topic" },
	{ "passing", FIELD_FLAG, AT(has_passing), 0, 1,
	  "yes: an extra topic is deleted and created again" },
	/* the time */
	{ "for", FIELD_US, AT(safety_us), 1, HOUR_US, "how long the faults last" },
	{ "recover-in", FIELD_US, AT(liveness_us), 1, HOUR_US,
	  "how long the cluster may then take to recover" },
	/* the faults */
	{ "kill-rate", FIELD_RATE, RATE(FAULT_KILL), 0, 0, "kill -9" },
	{ "stop-rate", FIELD_RATE, RATE(FAULT_STOP), 0, 0, "controlled shutdowns" },
	{ "power-rate", FIELD_RATE, RATE(FAULT_POWER), 0, 0,
	  "power losses: what was not synced may be gone" },
	{ "dark-rate", FIELD_RATE, RATE(FAULT_DARK), 0, 0,
	  "power losses of all brokers at once; only with --fsync" },
	{ "restore-rate", FIELD_RATE, RATE(FAULT_RESTORE), 0, 0,
	  "brokers that are backed up, or restored from that copy" },
	{ "pause-rate", FIELD_RATE, RATE(FAULT_PAUSE), 0, 0, "processes that are paused" },
	{ "slow-rate", FIELD_RATE, RATE(FAULT_SLOW), 0, 0, "slow processors" },
	{ "cut-rate", FIELD_RATE, RATE(FAULT_CUT), 0, 0, "network partitions" },
	{ "clog-rate", FIELD_RATE, RATE(FAULT_CLOG), 0, 0, "connections that stall" },
	{ "reset-rate", FIELD_RATE, RATE(FAULT_RESET), 0, 0, "connections that are reset" },
	{ "lose-rate", FIELD_RATE, RATE(FAULT_LOSE), 0, 0,
	  "connections that are lost without either end noticing" },
	{ "sip-rate", FIELD_RATE, RATE(FAULT_SIP), 0, 0,
	  "machines that read very slowly from their sockets" },
	{ "deaf-rate", FIELD_RATE, RATE(FAULT_DEAF), 0, 0, "machines that accept no connection" },
	{ "clock-rate", FIELD_RATE, RATE(FAULT_CLOCK), 0, 0, "wall clocks that jump" },
	{ "wrong-clock-rate", FIELD_RATE, RATE(FAULT_WRONG_CLOCK), 0, 0,
	  "one node's wall clock that is wrong by up to years" },
	{ "full-rate", FIELD_RATE, RATE(FAULT_FULL), 0, 0, "full disks" },
	{ "space-rate", FIELD_RATE, RATE(FAULT_SPACE), 0, 0,
	  "full disks on some or all brokers, which get space again without a restart" },
	{ "write-rate", FIELD_RATE, RATE(FAULT_WRITE), 0, 0, "disks whose writes fail" },
	{ "sync-rate", FIELD_RATE, RATE(FAULT_SYNC), 0, 0, "disks whose syncs fail" },
	{ "evict-rate", FIELD_RATE, RATE(FAULT_EVICT), 0, 0,
	  "page cache evictions of data that a failed sync lost" },
	{ "rot-rate", FIELD_RATE, RATE(FAULT_ROT), 0, 0, "sectors that become corrupt" },
	{ "misdirect-rate", FIELD_RATE, RATE(FAULT_MISDIRECT), 0, 0,
	  "sectors that are written to the wrong place" },
	{ "read-rate", FIELD_RATE, RATE(FAULT_READ), 0, 0, "disks whose reads fail" },
	{ "drag-rate", FIELD_RATE, RATE(FAULT_DRAG), 0, 0, "disks that are slow" },
	{ "hang-rate", FIELD_RATE, RATE(FAULT_HANG), 0, 0, "disks that hang" },
	{ "unregister-rate", FIELD_RATE, RATE(FAULT_UNREGISTER), 0, 0,
	  "brokers that the operator unregisters while they run" },
	{ "lookup-rate", FIELD_RATE, RATE(FAULT_LOOKUP), 0, 0,
	  "nodes whose name lookups take up to 3 s" },
	{ "distant-rate", FIELD_RATE, RATE(FAULT_DISTANT), 0, 0,
	  "nodes whose round trips take up to 600 ms" },
	{ "wipe-rate", FIELD_RATE, RATE(FAULT_WIPE), 0, 0, "controllers that lose their disk" },
	{ "rollback-rate", FIELD_RATE, RATE(FAULT_ROLLBACK), 0, 0,
	  "controllers, one or all, that are restored from an earlier copy" },
	{ "voter-rate", FIELD_RATE, RATE(FAULT_VOTER), 0, 0,
	  "controllers that the operator removes from the voters, or adds again" },
	{ "unplug-rate", FIELD_RATE, RATE(FAULT_UNPLUG), 0, 0,
	  "log directories, one of several, that are removed and return" },
	{ "dir-rate", FIELD_RATE, RATE(FAULT_DIR), 0, 0,
	  "log directories, one of several, that fail altogether" },
	{ "die-rate", FIELD_RATE, RATE(FAULT_DIE), 0, 0, "members that are killed" },
	{ "stall-rate", FIELD_RATE, RATE(FAULT_STALL), 0, 0, "members that stall" },
	{ "leave-rate", FIELD_RATE, RATE(FAULT_LEAVE), 0, 0,
	  "members that leave their group, and come back" },
	{ "fall-rate", FIELD_RATE, RATE(FAULT_FALL), 0, 0,
	  "transactional producers that are killed" },
	{ "doze-rate", FIELD_RATE, RATE(FAULT_DOZE), 0, 0, "transactional producers that stall" },
	{ "share-kill-rate", FIELD_RATE, RATE(FAULT_SHARE_KILL), 0, 0,
	  "share consumers that are killed" },
	{ "share-stall-rate", FIELD_RATE, RATE(FAULT_SHARE_STALL), 0, 0,
	  "share consumers that stall" },
	{ "share-leave-rate", FIELD_RATE, RATE(FAULT_SHARE_LEAVE), 0, 0,
	  "share consumers that leave their group, and come back" },
	{ "share-reset-rate", FIELD_RATE, RATE(FAULT_SHARE_RESET), 0, 0,
	  "share groups whose offsets are reset or deleted" },
	{ "store-fail-rate", FIELD_RATE, RATE(FAULT_STORE_FAIL), 0, 0,
	  "with --tiered: outages of the store; failed writes may complete later" },
	{ "store-slow-rate", FIELD_RATE, RATE(FAULT_STORE_SLOW), 0, 0,
	  "with --tiered: brokers whose requests to the store take up to 2 s" },
	{ "store-crash-rate", FIELD_RATE, RATE(FAULT_STORE_CRASH), 0, 0,
	  "with --tiered: brokers that are killed between two writes to the store" },
	{ "tier-config-rate", FIELD_RATE, RATE(FAULT_TIER_CONFIG), 0, 0,
	  "with --tiered: topics whose tiering is switched on, stopped or switched off" },
	/* the weather */
	{ "latency", FIELD_US, AT(latency_us), 0, HOUR_US, "network latency" },
	{ "jitter", FIELD_US, AT(jitter_us), 0, HOUR_US, "random extra network latency" },
	{ "turn", FIELD_US, AT(turn_us), 1, HOUR_US, "how long a thread may take to wake up" },
	{ "job", FIELD_US, AT(job_us), 1, HOUR_US, "how long a sync may wait for a thread" },
};

static const struct {
	const char *name;
	int64_t us;
} units[] = {
	{ "h", HOUR_US }, { "m", 60000000 }, { "min", 60000000 },
	{ "s", 1000000 }, { "ms", 1000 },    { "us", 1 },
};

/* ---- reading -------------------------------------------------------------------------------- */

static bool parse_us(struct str s, int64_t *out)
{
	size_t digits = s.n;

	while (digits > 0 && (s.at[digits - 1] < '0' || s.at[digits - 1] > '9'))
		digits--;
	for (size_t i = 0; i < ARRAY_LEN(units); i++) {
		struct str unit = { s.at + digits, s.n - digits };

		if (!str_eq(unit, str_of(units[i].name)))
			continue;
		if (parse_i64((struct str){ s.at, digits }, out) || *out < 0 ||
		    *out > NEVER_US / units[i].us)
			return false;
		*out *= units[i].us;
		return true;
	}
	return parse_i64(s, out) == ERR_OK && *out == 0;
}

/* As the mean pause. */
static bool parse_rate(struct str s, int64_t *out)
{
	struct str count, one = { "1", 1 };
	int64_t n, us;
	char unit[8];

	if (!memchr(s.at, '/', s.n))
		return parse_us(s, out);
	if (!str_cut(&s, '/', &count) || parse_i64(count, &n) || n < 0 || s.n > 4)
		return false;
	snprintf(unit, sizeof(unit), "%.*s%.*s", (int)one.n, one.at, (int)s.n, s.at);
	if (!parse_us(str_of(unit), &us))
		return false;
	*out = n > 0 ? us / n : 0;
	return n == 0 || *out > 0;
}

static bool parse_flag(struct str s, bool *out)
{
	*out = str_eq(s, STR("yes")) || str_eq(s, STR("true")) || str_eq(s, STR("1"));
	return *out || str_eq(s, STR("no")) || str_eq(s, STR("false")) || str_eq(s, STR("0"));
}

static bool parse_ms(const struct field *f, struct str s, int64_t *out)
{
	if (f->min < 0 && str_eq(s, STR("-1"))) {
		*out = -1;
		return true;
	}
	if (!parse_us(s, out) || *out % 1000 != 0)
		return false;
	*out /= 1000;
	return *out >= f->min && *out <= f->max;
}

static bool set(const struct field *f, void *at, struct str value)
{
	int64_t n;

	switch (f->kind) {
	case FIELD_COUNT:
		if (parse_i64(value, &n) || n < f->min || n > f->max)
			return false;
		*(int *)at = (int)n;
		return true;
	case FIELD_OFFSET: return parse_i64(value, at) == ERR_OK && *(int64_t *)at >= 0;
	case FIELD_FLAG: return parse_flag(value, at);
	case FIELD_US: return parse_us(value, at) && *(int64_t *)at >= f->min;
	case FIELD_MS: return parse_ms(f, value, at);
	case FIELD_RATE: return parse_rate(value, at);
	case FIELD_CONF: return fuzz_add(at, value.at);
	}
	UNREACHABLE();
}

static const struct field *find(const char *name)
{
	for (size_t i = 0; i < ARRAY_LEN(fields); i++)
		if (strcmp(fields[i].name, name) == 0)
			return &fields[i];
	return NULL;
}

bool settings_set(struct swarm *s, const char *name, const char *value)
{
	const struct field *f = find(name);

	return f && set(f, (char *)s + f->at, str_of(value));
}

static void say_wanted(const struct setting *v, char *why, size_t cap)
{
	const struct field *f = find(v->name);
	struct text t;

	text_init(&t, why, cap);
	if (!f) {
		text_printf(&t, "there is no --%s: weir-sim --help lists the options", v->name);
		return;
	}
	text_printf(&t, "--%s %s: the value must be ", v->name, v->value);
	switch (f->kind) {
	case FIELD_COUNT:
		text_printf(&t, "%lld to %lld", (long long)f->min, (long long)f->max);
		break;
	case FIELD_OFFSET: text_printf(&t, "a number, 0 or more"); break;
	case FIELD_FLAG: text_printf(&t, "yes or no"); break;
	case FIELD_US:
	case FIELD_MS: text_printf(&t, "a TIME in its range, like 250ms or 10s"); break;
	case FIELD_RATE: text_printf(&t, "a RATE, like 20/min"); break;
	case FIELD_CONF:
		text_printf(&t, "broker:NAME=VALUE, topic:NAME=VALUE or controller:NAME=VALUE, "
				"with an existing option");
		break;
	}
}

static bool has(const struct setting *v, int n, const char *name)
{
	for (int i = 0; i < n; i++)
		if (strcmp(v[i].name, name) == 0)
			return true;
	return false;
}

static bool is_rate(const char *name)
{
	size_t n = strlen(name);

	return n > 5 && strcmp(name + n - 5, "-rate") == 0;
}

static void lower(int *v, int max)
{
	*v = *v < max ? *v : max;
}

/* Who names some faults wants those and no others. */
static void give_way(struct swarm *s, const struct setting *v, int n)
{
	bool is_rated = false;

	for (int i = 0; i < n; i++)
		is_rated |= is_rate(v[i].name);
	if (is_rated)
		memset(s->every_us, 0, sizeof(s->every_us));
}

static void fit(struct swarm *s, const struct setting *v, int n)
{
	if (!has(v, n, "brokers") && s->brokers < s->rf)
		s->brokers = s->rf;
	if (!has(v, n, "rf"))
		lower(&s->rf, s->brokers);
	if (!has(v, n, "rf") && has(v, n, "min-isr") && s->rf < s->min_isr)
		s->rf = s->min_isr;
	if (!has(v, n, "brokers") && s->brokers < s->rf)
		s->brokers = s->rf;
	if (!has(v, n, "brokers") && s->has_balancer && s->brokers == s->rf &&
	    s->brokers < SIM_BROKERS_MAX)
		s->brokers++; /* or no replica could move */
	if (!has(v, n, "min-isr"))
		lower(&s->min_isr, s->rf);
	if (!has(v, n, "producers") && s->producers < s->topics)
		s->producers = s->topics;
	if (!has(v, n, "topics"))
		lower(&s->topics, s->producers);
	/* Many rules of transactions and tables do not hold after an unclean election. */
	if ((has(v, n, "writers") || (has(v, n, "keys") && s->keys > 0)) && !has(v, n, "unclean"))
		s->is_unclean = false;
	if (s->is_tiered && !has(v, n, "keys"))
		s->keys = 0;
	if (!has(v, n, "txn-ids"))
		lower(&s->txn_ids, s->writers > 1 ? s->writers : 1);
	if (has(v, n, "keys") && s->keys > 0 && !has(v, n, "roll"))
		s->roll_ms = i64_min(s->roll_ms, 1000); /* only closed segments are compacted */
	past_fit(&s->past);
	if (!has(v, n, "think"))
		s->pause_us = i64_max(1, s->safety_us / s->batches);
}

static bool sets_cleanup_policy(const struct swarm *s)
{
	for (int i = 0; i < s->n_conf; i++)
		if (strstr(s->conf[i], "cleanup.policy="))
			return true;
	return false;
}

bool settings_apply(struct swarm *s, const struct setting *v, int n, char *why, size_t cap)
{
	give_way(s, v, n);
	for (int i = 0; i < n; i++)
		if (!settings_set(s, v[i].name, v[i].value)) {
			say_wanted(&v[i], why, cap);
			return false;
		}
	fit(s, v, n);
	if (s->rf > s->brokers)
		snprintf(why, cap, "--rf %d needs as many brokers; there are %d", s->rf,
			 s->brokers);
	else if (s->min_isr > s->rf)
		snprintf(why, cap, "--min-isr %d is more than the %d replicas", s->min_isr, s->rf);
	else if (s->is_tiered && s->keys > 0)
		snprintf(why, cap, "--keys needs --tiered no: compacted topics are not tiered");
	else if (sets_cleanup_policy(s))
		snprintf(why, cap,
			 "cleanup.policy cannot be set: --keys N compacts the topics, and gives "
			 "their records keys");
	else if (s->producers < s->topics)
		snprintf(why, cap, "--producers %d: each of the %d topics needs one", s->producers,
			 s->topics);
	else
		return true;
	return false;
}

/* ---- printing ------------------------------------------------------------------------------- */

static void print_us(struct text *t, int64_t us)
{
	const char *unit = us % 1000000 == 0 ? "s" : us % 1000 == 0 ? "ms" : "us";

	if (us == 0)
		text_printf(t, "0");
	else
		text_printf(t, "%lld%s",
			    (long long)(us / (*unit == 's'   ? 1000000
					      : *unit == 'm' ? 1000
							     : 1)),
			    unit);
}

void settings_print(const struct swarm *s, char *out, size_t cap)
{
	struct text t;

	text_init(&t, out, cap);
	for (size_t i = 0; i < ARRAY_LEN(fields); i++) {
		const struct field *f = &fields[i];
		const void *at = (const char *)s + f->at;

		if (f->kind == FIELD_CONF)
			continue;
		text_printf(&t, "%s--%s ", i ? " " : "", f->name);
		switch (f->kind) {
		case FIELD_COUNT: text_printf(&t, "%d", *(const int *)at); break;
		case FIELD_OFFSET: text_printf(&t, "%lld", (long long)*(const int64_t *)at); break;
		case FIELD_FLAG: text_printf(&t, *(const bool *)at ? "yes" : "no"); break;
		case FIELD_MS:
			if (*(const int64_t *)at < 0)
				text_printf(&t, "-1");
			else
				print_us(&t, *(const int64_t *)at * 1000);
			break;
		case FIELD_US:
		case FIELD_RATE: print_us(&t, *(const int64_t *)at); break;
		case FIELD_CONF: break;
		}
	}
	for (int i = 0; i < s->n_conf; i++)
		text_printf(&t, " --set %s", s->conf[i]);
	ASSERT(!t.cut);
}

void settings_help(void)
{
	static const struct {
		const char *first, *title;
	} titles[] = {
		{ "controllers", "The cluster" }, { "first-record", "The initial state" },
		{ "producers", "The load" },      { "for", "The time" },
		{ "kill-rate", "The faults" },    { "latency", "The latencies" },
	};
	static const char *const values[] = {
		[FIELD_COUNT] = "N",     [FIELD_OFFSET] = "N", [FIELD_FLAG] = "yes|no",
		[FIELD_US] = "TIME",     [FIELD_MS] = "TIME",  [FIELD_RATE] = "RATE",
		[FIELD_CONF] = "OPTION",
	};

	for (size_t i = 0; i < ARRAY_LEN(fields); i++) {
		char left[40];

		for (size_t k = 0; k < ARRAY_LEN(titles); k++)
			if (strcmp(titles[k].first, fields[i].name) == 0)
				printf("\n%s\n", titles[k].title);

		snprintf(left, sizeof(left), "--%s %s", fields[i].name, values[fields[i].kind]);
		printf("  %-23s %s\n", left, fields[i].doc);
	}
}
