/* process.c - see process.h: proc(5), /proc/self/stat. */
#include "common/web/process.h"

#include <unistd.h>

#include "common/base/text.h"
#include "common/web/prom.h"

/* Places of the fields behind the program's name, which may hold anything. */
enum { UTIME = 11, STIME = 12, RSS = 21, FIELDS };

#define BEAT_MS 100
#define BUSY_US 5000000 /* over so long a thread's time is counted */

/* Empty where there is no such file. */
static struct str read_small(struct env *env, const char *path, char *text, size_t cap)
{
	struct str all = { text, 0 };
	struct file *f;

	if (env->files->open(env, path, FILE_READ, &f))
		return all;
	if (env->files->read(f, text, cap, 0, &all.n))
		all.n = 0;
	file_put(f);
	return all;
}

static int64_t cpu_us(const int64_t v[FIELDS])
{
	return (v[UTIME] + v[STIME]) * 1000000 / sysconf(_SC_CLK_TCK);
}

static bool read_stat(struct env *env, const char *path, int64_t v[FIELDS])
{
	char text[1024];
	struct str rest = read_small(env, path, text, sizeof(text)), one;
	const char *behind = memrchr(text, ')', rest.n);

	if (!behind || behind + 2 > text + rest.n)
		return false;
	rest = (struct str){ behind + 2, (size_t)(text + rest.n - behind - 2) };
	for (int i = 0; i < FIELDS; i++)
		if (!str_cut(&rest, ' ', &one) || (i > 0 && parse_i64(one, &v[i])))
			return false;
	return true;
}

/* Kafka has them as gauges, though they only grow. */
static void put_disks(struct writer *w, struct env *env)
{
	char text[512];
	struct str rest = read_small(env, "/proc/self/io", text, sizeof(text)), line, key;
	int64_t n;

	while (str_cut(&rest, '\n', &line)) {
		if (!str_cut(&line, ' ', &key) || str_null(line) || parse_i64(line, &n))
			continue;
		if (str_eq(key, STR("read_bytes:")))
			prom_one(w, "kafka_server_kafkaserver_linux_disk_read_bytes", "gauge",
				 "Bytes read from disks so far.", n);
		if (str_eq(key, STR("write_bytes:")))
			prom_one(w, "kafka_server_kafkaserver_linux_disk_write_bytes", "gauge",
				 "Bytes written to disks so far.", n);
	}
}

void process_metrics(struct writer *w, struct env *env, int64_t started_ms)
{
	struct prom_labels none = { 0 };
	int64_t v[FIELDS], used = 0, used_max = 0;

	if (env->peers->count_descriptors) {
		used = env->peers->count_descriptors();
		used_max = env->peers->get_descriptor_limit();
	}
	prom_one(w, "process_open_fds", "gauge",
		 "Approximate number of open files and connections.", used);
	prom_one(w, "process_max_fds", "gauge",
		 "Number of open file descriptors at which new connections are rejected.",
		 used_max);
	prom_one(w, "process_start_time_seconds", "gauge", "Start time of the process.",
		 started_ms / 1000);
	put_disks(w, env);
	if (!read_stat(env, "/proc/self/stat", v))
		return;
	prom_one(w, "process_resident_memory_bytes", "gauge", "Memory in use.",
		 v[RSS] * sysconf(_SC_PAGESIZE));
	prom_family(w, "process_cpu_seconds_total", "counter", "CPU time used.");
	prom_seconds(w, "process_cpu_seconds_total", none, cpu_us(v));
}

/* ---- loops ----------------------------------------------------------------------------------- */

static void sample(struct loop_watch *l, int64_t now_us)
{
	int64_t v[FIELDS];

	if (!read_stat(l->env, "/proc/thread-self/stat", v))
		return;
	metric_add(&l->busy_ppm,
		   i64_min((cpu_us(v) - l->cpu_us) * 1000000 / (now_us - l->sampled_us), 1000000) -
			   metric_read(&l->busy_ppm));
	l->cpu_us = cpu_us(v);
	l->sampled_us = now_us;
}

static void beat(void *arg)
{
	struct loop_watch *l = arg;
	int64_t now_us = env_mono_us(l->env);

	if (l->due_us > 0)
		metric_time(&l->lag, i64_max(now_us - l->due_us, 0));
	if (now_us - l->sampled_us >= BUSY_US)
		sample(l, now_us);
	l->due_us = now_us + BEAT_MS * 1000;
	timer_after_ms(l->env, &l->timer, BEAT_MS);
}

void loop_watch_start(struct loop_watch *l, struct env *env)
{
	l->env = env;
	l->sampled_us = env_mono_us(env);
	timer_init(&l->timer, beat, l);
	timer_after_ms(env, &l->timer, 0);
}

void loop_watch_stop(struct loop_watch *l)
{
	timer_clear(l->env, &l->timer);
}

/* Kafka has threads for the network and threads for requests; a loop is both. */
void loop_watch_metrics(struct writer *w, const struct loop_watch *v, int n)
{
	const char *help =
		"Fraction of the last seconds in which the event loops were idle, 0 to 1.";
	struct prom_times lag = { 0 };
	double busy = 0;

	for (int i = 0; i < n; i++) {
		prom_times_add(&lag, &v[i].lag);
		busy += (double)metric_read(&v[i].busy_ppm) / 1e6;
	}
	prom_family(
		w, "weir_loop_lag_seconds", "histogram",
		"Delay of timers in the event loops; a request may wait this long to be handled.");
	prom_histogram(w, "weir_loop_lag_seconds", NULL, &lag);
	prom_gauge(w, "kafka_network_socketserver_networkprocessoravgidle_percent", help,
		   1 - busy / n);
	prom_gauge(w, "kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent", help,
		   1 - busy / n);
}
