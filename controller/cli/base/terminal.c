/* terminal.c - see terminal.h. */
#include "controller/cli/base/terminal.h"

#include "common/base/text.h"
#include "common/base/utf8.h"
#include "controller/cli/base/files.h"

#include <inttypes.h>
#include <stdarg.h>
#include <sys/ioctl.h>
#include <sys/random.h>
#include <unistd.h>

#define MARKER_BYTES 17
#define ESCAPED_BYTES_MAX (6 * MARKER_BYTES)
#define COLUMNS_DEFAULT 80

struct filter {
	int fd;
	char held[MARKER_BYTES]; /* stdio may split a character or the marker between two writes */
	size_t n_held;
};

/* Stands for our own escape character.  It is random, so that no name can contain it. */
static char marker[MARKER_BYTES + 1];

static bool is_incomplete(struct str s)
{
	uint32_t code;

	if (str_has_prefix(str_of(marker), s))
		return s.n < MARKER_BYTES;
	return s.n < 4 && (s.at[s.n - 1] & 0x80) && !utf8_decode(s.at, s.n, &code);
}

static void filter_byte(struct filter *f, char byte, struct text *out)
{
	f->held[f->n_held++] = byte;
	while (f->n_held > 0 && !is_incomplete((struct str){ f->held, f->n_held })) {
		uint32_t code;
		size_t n = size_max(utf8_decode(f->held, f->n_held, &code), 1);

		if (str_eq((struct str){ f->held, f->n_held }, str_of(marker))) {
			text_str(out, STR("\033"));
			n = MARKER_BYTES;
		} else if (f->held[0] == '\n' || f->held[0] == '\t') {
			text_str(out, (struct str){ f->held, n });
		} else {
			text_shown(out, (struct str){ f->held, n });
		}
		f->n_held -= n;
		memmove(f->held, f->held + n, f->n_held);
	}
}

static ssize_t write_filtered(void *filter, const char *at, size_t n)
{
	struct filter *f = filter;
	char memory[BUFSIZ];
	struct text out;

	for (size_t i = 0; i < n;) {
		text_init(&out, memory, sizeof(memory));
		while (i < n && out.cap - out.n > ESCAPED_BYTES_MAX)
			filter_byte(f, at[i++], &out);
		if (!file_write_fully(f->fd, out.at, out.n))
			return 0;
	}
	return (ssize_t)n;
}

static FILE *open_filter(struct filter *f, int buffering)
{
	FILE *stream = fopencookie(f, "w", (cookie_io_functions_t){ .write = write_filtered });

	ASSERT(stream && setvbuf(stream, NULL, buffering, 0) == 0);
	return stream;
}

void terminal_install_filters(void)
{
	static struct filter output = { .fd = STDOUT_FILENO }, errors = { .fd = STDERR_FILENO };
	uint64_t secret;

	stderr = open_filter(&errors, _IONBF);
	if (!isatty(STDOUT_FILENO))
		return;
	ASSERT(getentropy(&secret, sizeof(secret)) == 0);
	snprintf(marker, sizeof(marker), "\033%016" PRIx64, secret);
	stdout = open_filter(&output, _IOLBF);
}

const char *terminal_get_escape(void)
{
	return marker[0] ? marker : "\033";
}

void terminal_write_control(FILE *stream, const char *sequence)
{
	fflush(stream);
	(void)file_write_fully(stream == stderr ? STDERR_FILENO : STDOUT_FILENO, sequence,
			       strlen(sequence));
}

/* A line that wraps could not be replaced, so it is cut to the window's width. */
void terminal_show_status(const char *fmt, ...)
{
	struct winsize window = { 0 };
	char line[512];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(line, sizeof(line), fmt, ap);
	va_end(ap);
	(void)ioctl(STDERR_FILENO, TIOCGWINSZ, &window);
	fprintf(stderr, "%.*s", (window.ws_col > 1 ? window.ws_col : COLUMNS_DEFAULT) - 1, line);
	terminal_write_control(stderr, "\033[K\r");
}

void terminal_clear_status(void)
{
	terminal_write_control(stderr, "\r\033[K");
}
