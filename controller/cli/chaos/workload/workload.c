/* workload.c - the parent's side of the workload: its topics, and the child that uses them. */
#include "controller/cli/chaos/workload/workload.h"

#include "common/base/text.h"
#include "controller/cli/chaos/check/verdict.h"
#include "controller/cli/chaos/workload/workload_admin.h"
#include "controller/cli/chaos/workload/workload_queue.h"
#include "controller/cli/client/bootstrap.h"
#include "controller/cli/client/rdkafka_client.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define PREFIX_MAX 200
#define ADMIN_MS 30000
#define CLEANUP_MS 15000       /* longer than the session of a member that could not leave */
#define SHARE_CLEANUP_MS 65000 /* the same for a share group, whose sessions last up to a minute */
#define START_MS 90000         /* the child gives up earlier, and knows the cause */
#define FINISH_SPARE_MS 15000

struct workload {
	struct cli *cli;
	struct workload_run run;
	pid_t pid;   /* 0: no child was started */
	int channel; /* reports, not exit statuses: the runner may reap the child */
};

static const struct {
	const char *name;
	uint32_t kind;
	enum topic_purpose purpose;
} lasting_topics[] = {
	[WORKLOAD_TOPIC_RECORDS] = { "records", WORKLOAD_IDEMPOTENT, TOPIC_PLAIN },
	[WORKLOAD_TOPIC_TRANSACTIONS] = { "transactions", WORKLOAD_TRANSACTIONS, TOPIC_PLAIN },
	[WORKLOAD_TOPIC_COPIES] = { "copies", WORKLOAD_TRANSACTIONS, TOPIC_PLAIN },
	[WORKLOAD_TOPIC_GROUP] = { "group", WORKLOAD_GROUPS, TOPIC_PLAIN },
	[WORKLOAD_TOPIC_COMPACTED] = { "compacted", WORKLOAD_COMPACTION, TOPIC_COMPACTED },
	[WORKLOAD_TOPIC_DEAD_LETTERS] = { "queue", WORKLOAD_QUEUE, TOPIC_DEAD_LETTERS },
	[WORKLOAD_TOPIC_QUEUE] = { "queue", WORKLOAD_QUEUE, TOPIC_PLAIN },
};

/* With these, an outage shows how long the cluster needs, and not how long a client waits. */
static bool shorten_timeouts(struct cli *cli, rd_kafka_conf_t *conf)
{
	static const char *const properties[][2] = {
		{ "socket.timeout.ms", "2000" }, /* WORKLOAD_REQUEST_MS */
		{ "socket.connection.setup.timeout.ms", "2000" },
		{ "api.version.request.timeout.ms", "2000" },
		{ "socket.nagle.disable", "true" },
		{ "enable.sparse.connections", "false" },
		{ "reconnect.backoff.ms", "20" },
		{ "reconnect.backoff.max.ms", "200" },
		{ "retry.backoff.ms", "20" },
		{ "topic.metadata.refresh.interval.ms", "1000" },
		{ "topic.metadata.refresh.fast.interval.ms", "50" },
		{ "metadata.max.age.ms", "900000" },
		{ "allow.auto.create.topics", "false" },
	};

	for (size_t i = 0; i < ARRAY_LEN(properties); i++)
		if (!rdkafka_set_property(cli, conf, properties[i][0], properties[i][1]))
			return false;
	/* All clients compute their SCRAM proofs at once; a timeout would make them start over. */
	if (cli->authn &&
	    !rdkafka_set_property(cli, conf, "socket.connection.setup.timeout.ms", "20000"))
		return false;
	/* Older versions have no such property, and do not back off exponentially. */
	(void)rd_kafka_conf_set(conf, "retry.backoff.max.ms", "100", NULL, 0);
	return true;
}

static bool open_admin(struct workload *w, struct workload_admin *admin, int timeout_ms)
{
	static const char *const properties[][2] = { { "socket.timeout.ms", "30000" },
						     { NULL, NULL } };
	rd_kafka_conf_t *conf = workload_copy_conf(&w->run, properties);

	*admin = (struct workload_admin){ rdkafka_new_client(w->cli, RD_KAFKA_PRODUCER, conf),
					  timeout_ms, "" };
	return admin->kafka != NULL;
}

static int fail_creation(struct cli *cli, const char *name, rd_kafka_resp_err_t e,
			 const char *message)
{
	if (e == RD_KAFKA_RESP_ERR_TOPIC_ALREADY_EXISTS)
		return cli_fail(cli, CLI_UNSAFE,
				"topic %s exists, and a chaos run uses only topics that it "
				"creates: delete that topic, or use another prefix",
				name);
	if (e == RD_KAFKA_RESP_ERR_INVALID_CONFIG ||
	    e == RD_KAFKA_RESP_ERR_INVALID_REPLICATION_FACTOR)
		return cli_fail(cli, CLI_USAGE, "the cluster refuses the plan's topics: %s",
				message);
	if (e > 0)
		return cli_fail_code(cli, e, str_of(message), "create topic %s", name);
	return rdkafka_fail(cli, e, "create topic %s: %s", name, message);
}

static int create_topics(struct workload *w)
{
	struct workload_run *run = &w->run;
	struct workload_admin admin;
	int32_t n_topics = 0;
	int code = CLI_OK;

	if (!open_admin(w, &admin, ADMIN_MS))
		return CLI_USAGE;
	for (size_t i = 0; i < ARRAY_LEN(lasting_topics) && !code; i++) {
		struct workload_topic topic = {
			.number = n_topics,
			.is_compacted = i == WORKLOAD_TOPIC_COMPACTED,
			.is_tiered = workload_tiers_topic(&run->conf, lasting_topics[i].purpose),
			.has_transactions = lasting_topics[i].kind == WORKLOAD_TRANSACTIONS,
		};
		rd_kafka_resp_err_t e;

		if (!(run->conf.kinds & lasting_topics[i].kind))
			continue;
		if (i == WORKLOAD_TOPIC_QUEUE && (code = workload_queue_configure(w->cli, run)))
			break;
		snprintf(topic.name, sizeof(topic.name), "%s%s-%s",
			 i == WORKLOAD_TOPIC_DEAD_LETTERS ? WORKLOAD_DEAD_LETTER_PREFIX : "",
			 run->conf.prefix, lasting_topics[i].name);
		if ((e = workload_create_topic(&admin, &run->conf, topic.name,
					       lasting_topics[i].purpose)))
			code = fail_creation(w->cli, topic.name, e, admin.message);
		else
			run->topics[i] = topic;
		n_topics++;
	}
	run->topics[WORKLOAD_TOPIC_DELETED].number = n_topics;
	rd_kafka_destroy(admin.kafka);
	return code;
}

static int start_child(struct workload *w)
{
	pid_t parent = getpid(), pid;
	int ends[2];

	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0)
		return cli_fail(w->cli, CLI_FAILED, "start the workload: %s", strerror(errno));
	if ((pid = fork()) == 0) {
		/* An interrupted run still has its final read. */
		signal(SIGINT, SIG_IGN);
		signal(SIGTERM, SIG_IGN);
		signal(SIGHUP, SIG_IGN);
		signal(SIGPIPE, SIG_IGN);
		if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != parent)
			_exit(CLI_FAILED);
		close(ends[0]);
		workload_run_child(&w->run, ends[1]);
	}
	if (pid < 0)
		cli_fail(w->cli, CLI_FAILED, "start the workload: %s", strerror(errno));
	close(ends[1]);
	w->channel = ends[0];
	w->pid = pid < 0 ? 0 : pid;
	return pid < 0 ? CLI_FAILED : CLI_OK;
}

static int await_report(struct workload *w, int64_t timeout_ms, bool is_interruptible)
{
	struct pollfd channel = { .fd = w->channel, .events = POLLIN };
	int64_t deadline_ms = cli_now_ms() + timeout_ms;
	struct workload_report report;
	int n;

	while ((n = poll(&channel, 1, 1000)) <= 0) {
		if (n < 0 && is_interruptible)
			return cli_fail(w->cli, CLI_FAILED, "interrupted before the workload ran");
		if (cli_now_ms() >= deadline_ms)
			return cli_fail(w->cli, CLI_FAILED, "the workload does not respond");
	}
	if (recv(w->channel, &report, sizeof(report), 0) != sizeof(report))
		return cli_fail(w->cli, CLI_FAILED, "the workload's process ended unexpectedly");
	return report.code ? cli_fail(w->cli, (enum cli_exit)report.code, "%s", report.text)
			   : CLI_OK;
}

static int prepare_run(struct cli *cli, struct workload_run *run)
{
	int code;

	if (strlen(run->conf.prefix) > PREFIX_MAX)
		return cli_fail(cli, CLI_USAGE, "the prefix of topics has more than %d characters",
				PREFIX_MAX);
	if (getrandom(&run->nonce, sizeof(run->nonce), 0) != sizeof(run->nonce))
		return cli_fail(cli, CLI_FAILED, "the system's random number generator failed");
	snprintf(run->unique_prefix, sizeof(run->unique_prefix), "%s-%08" PRIx32, run->conf.prefix,
		 (uint32_t)run->nonce);
	snprintf(run->member_group, sizeof(run->member_group), "%s-members", run->unique_prefix);
	snprintf(run->copier_group, sizeof(run->copier_group), "%s-copier", run->unique_prefix);
	snprintf(run->queue_group, sizeof(run->queue_group), "%s-workers", run->unique_prefix);
	snprintf(run->witness_group, sizeof(run->witness_group), "%s-witness", run->unique_prefix);
	if ((code = bootstrap_check_cluster(cli, run->conf.bootstrap)))
		return code;
	run->cli = cli;
	if (!link_find_brokers(cli, run->conf.bootstrap, &run->brokers))
		return CLI_USAGE;
	run->client_conf = rdkafka_new_conf(cli, run->conf.bootstrap);
	return run->client_conf && shorten_timeouts(cli, run->client_conf) ? CLI_OK : CLI_USAGE;
}

int workload_start(struct cli *cli, const struct workload_conf *conf, struct workload **out)
{
	struct workload *w = mem_alloc(sizeof(*w));
	int code;

	w->cli = cli;
	w->run.conf = *conf;
	w->channel = -1;
	if ((code = prepare_run(cli, &w->run)) || (code = create_topics(w)) ||
	    (code = start_child(w)) || (code = await_report(w, START_MS, true))) {
		workload_free(w, false);
		w = NULL;
	}
	*out = w;
	return code;
}

bool workload_is_running(struct workload *w)
{
	struct pollfd channel = { .fd = w->channel };

	return poll(&channel, 1, 0) <= 0; /* no hangup */
}

const char *workload_get_topic(const struct workload *w, int i)
{
	for (size_t id = 0; id < ARRAY_LEN(lasting_topics); id++)
		if (w->run.topics[id].name[0] && w->run.topics[id].number == i)
			return w->run.topics[id].name;
	return NULL;
}

bool workload_is_compacted(const struct workload *w, int i)
{
	const struct workload_topic *topic = &w->run.topics[WORKLOAD_TOPIC_COMPACTED];

	return topic->name[0] && topic->number == i;
}

bool workload_is_tiered(const struct workload *w, int i)
{
	for (size_t id = 0; id < ARRAY_LEN(lasting_topics); id++)
		if (w->run.topics[id].is_tiered && w->run.topics[id].number == i)
			return true;
	return false;
}

const char *workload_find_stalled(const struct workload *w, const struct chaos_progress *progress,
				  int64_t since_us)
{
	/* Writes come first, as the rest cannot succeed without them. */
	static const struct {
		enum workload_topic_id topic;
		enum progress_activity activity;
		const char *stall;
	} duties[] = {
		{ WORKLOAD_TOPIC_RECORDS, PROGRESS_WRITE, "workload idempotent writes nothing" },
		{ WORKLOAD_TOPIC_RECORDS, PROGRESS_READ, "workload idempotent reads nothing" },
		{ WORKLOAD_TOPIC_TRANSACTIONS, PROGRESS_WRITE,
		  "workload transactions writes nothing" },
		{ WORKLOAD_TOPIC_TRANSACTIONS, PROGRESS_COMMIT,
		  "workload transactions commits nothing" },
		{ WORKLOAD_TOPIC_COPIES, PROGRESS_READ, "workload transactions reads nothing" },
		{ WORKLOAD_TOPIC_GROUP, PROGRESS_WRITE, "workload groups writes nothing" },
		{ WORKLOAD_TOPIC_GROUP, PROGRESS_READ, "workload groups reads nothing" },
		{ WORKLOAD_TOPIC_GROUP, PROGRESS_COMMIT, "workload groups commits nothing" },
		{ WORKLOAD_TOPIC_COMPACTED, PROGRESS_WRITE, "workload compaction writes nothing" },
		{ WORKLOAD_TOPIC_COMPACTED, PROGRESS_READ, "workload compaction reads nothing" },
		{ WORKLOAD_TOPIC_QUEUE, PROGRESS_WRITE, "workload queue writes nothing" },
		{ WORKLOAD_TOPIC_QUEUE, PROGRESS_ACCEPT, "workload queue accepts nothing" },
	};

	for (size_t i = 0; i < ARRAY_LEN(duties); i++) {
		const struct workload_topic *t = &w->run.topics[duties[i].topic];

		if (t->name[0] && progress->success_us[t->number][duties[i].activity] <= since_us)
			return duties[i].stall;
	}
	if (!(w->run.conf.kinds & WORKLOAD_DELETION))
		return NULL;
	for (int32_t i = w->run.topics[WORKLOAD_TOPIC_DELETED].number; i < PROGRESS_TOPICS; i++)
		if (progress->success_us[i][PROGRESS_WRITE] > since_us)
			return NULL;
	return "workload deletion writes nothing";
}

int workload_finish(struct workload *w, int64_t timeout_ms)
{
	/* If the child has ended, its report or the lack of one says why. */
	(void)send(w->channel, &timeout_ms, sizeof(timeout_ms), MSG_NOSIGNAL);
	return await_report(w, timeout_ms + FINISH_SPARE_MS, false);
}

/* ---- cleaning up ----------------------------------------------------------------------------- */

/* Once the cluster has not responded, the remaining names are only reported. */
static void delete_topic(struct workload_admin *admin, const char *name, bool *is_unreachable)
{
	rd_kafka_resp_err_t e =
		*is_unreachable ? RD_KAFKA_RESP_ERR__TIMED_OUT : workload_delete_topic(admin, name);

	*is_unreachable = e < 0;
	if (e && e != RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART)
		fprintf(stderr, "warning: topic %s was not deleted: %s\n", name,
			rd_kafka_err2str(e));
}

/* The child names the topics that it deletes and recreates. */
static void delete_passing_topics(struct workload_admin *admin, const char *unique_prefix,
				  bool *is_unreachable)
{
	const struct rd_kafka_metadata *all;

	if (*is_unreachable || rd_kafka_metadata(admin->kafka, 1, NULL, &all, admin->timeout_ms))
		return;
	for (int i = 0; i < all->topic_cnt; i++)
		if (str_has_prefix(str_of(all->topics[i].topic), str_of(unique_prefix)))
			delete_topic(admin, all->topics[i].topic, is_unreachable);
	rd_kafka_metadata_destroy(all);
}

/* A consumer group that stays has no offsets left, so it expires. */
static rd_kafka_resp_err_t delete_group(struct workload_admin *admin, const char *name,
					int64_t timeout_ms)
{
	int64_t deadline_ms = cli_now_ms() + timeout_ms;
	rd_kafka_resp_err_t e;

	while ((e = workload_delete_group(admin, name)) == RD_KAFKA_RESP_ERR_NON_EMPTY_GROUP &&
	       cli_now_ms() < deadline_ms)
		cli_sleep_ms(WORKLOAD_RETRY_MS);
	return e;
}

/* Share groups do not expire, and their configs outlast them. */
static void delete_share_group(struct workload *w, struct workload_admin *admin,
			       bool is_unreachable)
{
	const char *name = w->run.queue_group;
	rd_kafka_resp_err_t e = RD_KAFKA_RESP_ERR__TIMED_OUT;

	if (!is_unreachable) {
		e = w->pid ? delete_group(admin, name, SHARE_CLEANUP_MS)
			   : RD_KAFKA_RESP_ERR_NO_ERROR;
		workload_queue_delete_configs(w->cli, &w->run);
	}
	if (e && e != RD_KAFKA_RESP_ERR_GROUP_ID_NOT_FOUND)
		fprintf(stderr, "warning: share group %s was not deleted: %s\n", name,
			rd_kafka_err2str(e));
}

static void delete_resources(struct workload *w)
{
	const struct workload_run *run = &w->run;
	struct workload_admin admin;
	bool is_unreachable = false;

	if ((!w->pid && !workload_get_topic(w, 0)) || !open_admin(w, &admin, CLEANUP_MS))
		return;
	for (int i = 0; workload_get_topic(w, i); i++)
		delete_topic(&admin, workload_get_topic(w, i), &is_unreachable);
	if (w->pid && (run->conf.kinds & WORKLOAD_DELETION))
		delete_passing_topics(&admin, run->unique_prefix, &is_unreachable);
	if (w->pid && !is_unreachable && (run->conf.kinds & WORKLOAD_GROUPS)) {
		delete_group(&admin, run->member_group, CLEANUP_MS);
		delete_group(&admin, run->witness_group, CLEANUP_MS);
	}
	if (w->pid && !is_unreachable && (run->conf.kinds & WORKLOAD_TRANSACTIONS))
		delete_group(&admin, run->copier_group, CLEANUP_MS);
	if (run->topics[WORKLOAD_TOPIC_DEAD_LETTERS].name[0])
		delete_share_group(w, &admin, is_unreachable);
	rd_kafka_destroy(admin.kafka);
}

void workload_free(struct workload *w, bool keeps_topics)
{
	if (!w)
		return;
	if (w->pid && workload_is_running(w))
		kill(w->pid, SIGKILL);
	while (w->pid && waitpid(w->pid, NULL, 0) < 0 && errno == EINTR)
		continue;
	if (w->channel >= 0)
		close(w->channel);
	if (!keeps_topics)
		delete_resources(w);
	if (w->run.client_conf)
		rd_kafka_conf_destroy(w->run.client_conf);
	mem_free(w);
}
