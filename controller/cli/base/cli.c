/* cli.c - access to a command's flags and arguments, and its error messages. */
#include "controller/cli/base/cli.h"
#include "common/base/redact.h"
#include "common/base/text.h"
#include "common/wire/kerr.h"
#include "controller/cli/base/out.h"
#include "controller/cli/base/terminal.h"
#include "controller/cli/base/times.h"

#include <stdarg.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#define DURATION_MAX_MS 86400000

static enum cli_exit exit_of(int code);

/* ---- flags and arguments --------------------------------------------------------------------- */

const char *cli_flag_at(const struct cli *cli, const char *name, int i)
{
	for (int g = 0; g < cli->n_given; g++)
		if (strcmp(cli->given[g].name, name) == 0 && i-- == 0)
			return cli->given[g].value;
	return NULL;
}

const char *cli_flag(const struct cli *cli, const char *name)
{
	const char *last = NULL;

	for (int g = 0; g < cli->n_given; g++)
		if (strcmp(cli->given[g].name, name) == 0)
			last = cli->given[g].value;
	return last;
}

bool cli_switch(const struct cli *cli, const char *name)
{
	return cli_flag(cli, name) != NULL;
}

bool cli_number(struct cli *cli, const char *name, int64_t fallback, int64_t *out)
{
	const char *text = cli_flag(cli, name);

	*out = fallback;
	if (!text)
		return true;
	if (!parse_i64(str_of(text), out) && *out >= 0)
		return true;
	cli_fail(cli, CLI_USAGE, "--%s %s: expected a whole number, 0 or more", name, text);
	return false;
}

bool cli_duration(struct cli *cli, const char *name, int64_t fallback_ms, int64_t *out_ms)
{
	bool is_good = cli_age(cli, name, fallback_ms, out_ms);

	if (cli_flag(cli, name) && *cli_flag(cli, name))
		*out_ms = i64_min(*out_ms, DURATION_MAX_MS);
	return is_good;
}

int32_t cli_wait_ms(const struct cli *cli)
{
	return cli_switch(cli, "no-wait") ? 0 : (int32_t)cli->wait_ms;
}

bool cli_partition_arg(struct cli *cli, const char *text, struct topic_partition *out)
{
	const char *dash = strrchr(text, '-');

	if (dash && dash != text && !parse_i32(str_of(dash + 1), &out->partition) &&
	    out->partition >= 0) {
		out->topic = arena_str(&cli->mem, (struct str){ text, (size_t)(dash - text) });
		return true;
	}
	cli_fail(cli, CLI_USAGE, "%s is not a partition: write TOPIC-NUMBER, for example orders-0",
		 text);
	return false;
}

bool cli_ids_arg(struct cli *cli, const char *text, int32_t *out, int cap, int *n)
{
	struct str rest = str_of(text), one;

	for (*n = 0; str_cut(&rest, ',', &one); ++*n) {
		if (*n == cap || parse_i32(str_trim(one), &out[*n]) || out[*n] < 0) {
			cli_fail(cli, CLI_USAGE,
				 "%s is not a list of ids: write 1,2,3 (at most %d)", text, cap);
			return false;
		}
	}
	return true;
}

void *cli_grow_array(struct cli *cli, void *array, int n, size_t element_bytes)
{
	void *larger;

	if (n & (n - 1)) /* it is full at every power of two */
		return array;
	larger = arena_must(&cli->mem, element_bytes * (size_t)i32_max(2 * n, 1));
	return n > 0 ? memcpy(larger, array, element_bytes * (size_t)n) : larger;
}

const char *cli_name_partition(struct cli *cli, struct str topic, int32_t number)
{
	return arena_printf(&cli->mem, "%.*s-%d", (int)topic.n, topic.at, number).at;
}

const char *cli_z(struct cli *cli, struct str s)
{
	return arena_printf(&cli->mem, "%.*s", (int)s.n, s.at ? s.at : "").at;
}

/* ---- errors ---------------------------------------------------------------------------------- */

/* What is in stdout's buffer goes first, so that the error stands behind the data it belongs to. */
int cli_fail(struct cli *cli, enum cli_exit code, const char *fmt, ...)
{
	bool red = cli->color && isatty(STDERR_FILENO);
	va_list ap;
	char *said;
	int n;

	fflush(stdout);
	if (red)
		terminal_write_control(stderr, "\033[31merror:\033[0m ");
	else
		fputs("error: ", stderr);
	va_start(ap, fmt);
	n = vsnprintf(NULL, 0, fmt, ap);
	va_end(ap);
	said = arena_must(&cli->mem, (size_t)i32_max(n, 0) + 1);
	va_start(ap, fmt);
	vsnprintf(said, (size_t)i32_max(n, 0) + 1, fmt, ap);
	va_end(ap);
	if (redact_is_needed()) {
		size_t cap = strlen(said) + 4096;
		struct text t;

		text_init(&t, arena_must(&cli->mem, cap), cap);
		redact_text(&t, str_of(said));
		said = t.at;
	}
	fputs(text_of_user(cli, said), stderr);
	fputc('\n', stderr);
	return (int)code;
}

int cli_fail_code(struct cli *cli, int code, struct str message, const char *fmt, ...)
{
	enum cli_exit exit_code = exit_of(code);
	struct text t;
	char what[512];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(what, sizeof(what), fmt, ap);
	va_end(ap);
	text_init(&t, arena_must(&cli->mem, sizeof(what) + message.n), sizeof(what) + message.n);
	text_printf(&t, "%s", what);
	if (message.n) {
		text_printf(&t, ": ");
		text_str(&t, message);
	}
	return cli_fail(cli, exit_code, "%s (%s)", t.at, kerr_name(code));
}

/* Which of the exit codes a refusal of the cluster is. */
static enum cli_exit exit_of(int code)
{
	static const enum kerr missing[] = { KERR_UNKNOWN_TOPIC_OR_PARTITION, KERR_UNKNOWN_TOPIC_ID,
					     KERR_BROKER_ID_NOT_REGISTERED };
	static const enum kerr late[] = { KERR_REQUEST_TIMED_OUT, KERR_BROKER_NOT_AVAILABLE,
					  KERR_NETWORK_EXCEPTION, KERR_NOT_CONTROLLER };

	for (size_t i = 0; i < ARRAY_LEN(missing); i++)
		if (code == (int)missing[i])
			return CLI_MISSING;
	if (kerr_is_denial(code))
		return CLI_DENIED;
	for (size_t i = 0; i < ARRAY_LEN(late); i++)
		if (code == (int)late[i])
			return CLI_UNREACHABLE;
	return CLI_FAILED;
}

/* ---- time ------------------------------------------------------------------------------------ */

int64_t cli_now_ms(void)
{
	struct timespec ts;

	ASSERT(clock_gettime(CLOCK_MONOTONIC, &ts) == 0);
	return ts.tv_sec * 1000 + ts.tv_nsec / 1000000;
}

void cli_sleep_ms(int64_t ms)
{
	struct timespec ts = { .tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000 };

	nanosleep(&ts, NULL);
}
