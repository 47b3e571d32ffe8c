/* storm.c - many clients lose their broker at one moment and dial the others without a pause.
 *
 * Each asks for Metadata.  When all have an answer of the first broker, its process is killed; what
 * counts is the time from then until a client has its answer from another.  With TLS every one of
 * them checks the certificate, and none resumes a session. */
#include "common/env/tls.h"
#include "common/net/loop.h"
#include "kafka/apis.h"
#include "tests/perf/lib/args.h"
#include "tests/perf/lib/raw.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#define USAGE "usage: storm CLIENTS PID ITS-HOST:PORT HOST:PORT HOST:PORT [CA.pem]"
#define CLIENTS_MAX 100000

static struct {
	struct loops *loops;
	struct env *env;
	struct tls_context *tls;
	struct peer_addr brokers[3];
	int32_t n, pid, n_first, n_lost, n_again, n_back;
	int64_t killed_us, after_us[CLIENTS_MAX];
	clock_t cpu;
} storm;

static void ask(struct peer_addr *);

static void on_answer(void *broker, struct conn *c, struct buf *b)
{
	(void)c;
	buf_put(b);
	if (broker != storm.brokers) {
		storm.after_us[storm.n_back++] = env_mono_us(storm.env) - storm.killed_us;
		if (storm.n_back < storm.n)
			return;
		storm.cpu = clock() - storm.cpu;
		loops_stop(storm.loops);
	} else if (++storm.n_first == storm.n) {
		storm.cpu = clock();
		storm.killed_us = env_mono_us(storm.env);
		ASSERT(kill(storm.pid, SIGKILL) == 0);
	}
}

static void on_down(void *broker, struct conn *c, enum err why)
{
	(void)c;
	if (broker == storm.brokers && storm.killed_us) {
		ask(&storm.brokers[1 + storm.n_lost++ % 2]);
	} else if (storm.n_again++ < storm.n) { /* a handshake has ten seconds */
		ask(broker);
	} else {
		fprintf(stderr, "storm: brokers that live are lost again and again: %s\n",
			err_text(why));
		exit(1);
	}
}

static void ask(struct peer_addr *broker)
{
	static const struct conn_events events = { .frame = on_answer, .down = on_down };
	const struct peers_ops *peers = storm.env->peers;
	struct conn *c = peers->dial(storm.env, broker, &events, broker);
	struct buf *b = raw_encode(storm.env, API_METADATA, 1, &metadata_request_schema,
				   &(struct metadata_request){ .n_topics = -1 });

	if (storm.tls)
		peers->tls->dial(c, storm.tls);
	peers->send(c,
		    &(struct span){ .buf = b, .at = RAW_SIZE_BYTES, .n = b->len - RAW_SIZE_BYTES },
		    1);
}

int main(int argc, char **argv)
{
	struct tls_conf conf = { .identification = STR("https"),
				 .groups = STR("X25519"),
				 .principal_rules = STR("DEFAULT") };
	char why[512];

	if (argc != 6 && argc != 7)
		args_usage(USAGE);
	storm.n = args_number(USAGE, argv[1], 1, CLIENTS_MAX);
	storm.pid = args_number(USAGE, argv[2], 2, INT32_MAX);
	for (int i = 0; i < 3; i++)
		args_address(USAGE, str_of(argv[3 + i]), &storm.brokers[i]);
	ASSERT(!loops_new(&(struct loops_options){ .n_actors = 1, .n_io_threads = 1 },
			  &storm.loops));
	storm.env = loops_env(storm.loops, 0);
	conf.truststore = str_of(argv[6]);
	if (argv[6] &&
	    storm.env->peers->tls->open(NULL, "storm", &conf, &storm.tls, why, sizeof(why)))
		args_usage(why);
	for (int32_t i = 0; i < storm.n; i++)
		ask(storm.brokers);
	loops_run(storm.loops);
	printf("p99_ms=%.1f client_us=%.0f\n", (double)storm.after_us[storm.n * 99 / 100] / 1e3,
	       (double)storm.cpu * 1e6 / CLOCKS_PER_SEC / storm.n);
	return storm.n_back < storm.n;
}
