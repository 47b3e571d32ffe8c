/* heard.c - see heard.h. */
#include "tests/lib/heard.h"

#include <pthread.h>

#include "common/base/log.h"
#include "common/base/log_level.h"

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static char text[64 << 10];
static size_t n_bytes;
static int n_lines;

static void take_line(void *arg, const char *line, size_t n)
{
	(void)arg;
	pthread_mutex_lock(&lock);
	ASSERT(n_bytes + n < sizeof(text));
	memcpy(text + n_bytes, line, n);
	n_bytes += n;
	text[n_bytes] = '\0';
	n_lines++;
	pthread_mutex_unlock(&lock);
}

void heard_begin(void)
{
	text[0] = '\0';
	n_bytes = 0;
	n_lines = 0;
	log_set_sink(take_line, NULL);
}

void heard_end(void)
{
	log_set_sink(NULL, NULL);
}

const char *heard(void)
{
	return text;
}

int heard_lines(void)
{
	return n_lines;
}

void log_set_level(enum log_level level)
{
	struct log_levels v = { .all = level };

	memset(v.of, -1, sizeof(v.of));
	log_set_levels(&v);
}
