/* history.c - writes and parses the lines of a history. */
#include "controller/cli/chaos/check/history.h"
#include "controller/cli/base/files.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define FORMAT_NAME "weir-history "
#define VERSION_LINE FORMAT_NAME "1"
#define TEXT_BYTES_MAX 1000
#define LINE_BYTES_MAX 8192 /* holds a name and a text in which every byte is escaped */
#define BUFFER_BYTES (64 * 1024)
#define TIME_MAX (INT64_MAX / 4) /* sums of times cannot overflow */

/* In the order of a line.  The text comes last, because it may contain spaces. */
enum field {
	F_AT,
	F_CLIENT,
	F_TOPIC,
	F_PARTITION,
	F_FAULT,
	F_OFFSET,
	F_VALUE,
	F_KEY,
	F_TXN,
	F_SESSION,
	F_EPOCH,
	F_COUNT,
	F_LOCK_TIME,
	F_BEGAN,
	F_OUTCOME,
	F_FLAGS,
	F_NAME,
	F_TEXT,
	N_FIELDS
};
#define N_NUMBERS F_OUTCOME
#define HAS(name) (1u << F_##name)
#define PLACE (HAS(CLIENT) | HAS(TOPIC) | HAS(PARTITION) | HAS(OFFSET))
#define SESSION (HAS(SESSION) | HAS(EPOCH) | HAS(BEGAN))

static const struct {
	const char *name;
	int64_t min, max;
} fields[N_FIELDS] = {
	{ "at", 0, TIME_MAX },
	{ "client", 0, HISTORY_ID_MAX },
	{ "topic", 0, HISTORY_ID_MAX },
	{ "partition", 0, HISTORY_ID_MAX },
	{ "fault", 0, HISTORY_ID_MAX },
	{ "offset", INT64_MIN, INT64_MAX }, /* a faulty broker may return any offset */
	{ "value", INT64_MIN, INT64_MAX },
	{ "key", INT64_MIN, INT64_MAX },
	{ "txn", 0, INT64_MAX },
	{ "session", 0, HISTORY_ID_MAX },
	{ "epoch", -1, INT32_MAX },
	{ "count", 0, INT64_MAX },
	{ "lock", 0, TIME_MAX },
	{ "began", 0, TIME_MAX },
	{ .name = "outcome" },
	{ .name = "flags" },
	{ .name = "name" },
	{ .name = "text" },
};

/* An optional field is left out if it is zero or empty. */
static const struct {
	const char *name;
	uint32_t required, optional;
} kinds[] = {
	[HISTORY_INFO] = { "info", HAS(NAME), HAS(TEXT) },
	[HISTORY_TOPIC] = { "topic", HAS(TOPIC) | HAS(PARTITION) | HAS(NAME), HAS(FLAGS) },
	[HISTORY_DELETE] = { "delete", HAS(TOPIC), 0 },
	[HISTORY_CLIENT] = { "client", HAS(CLIENT), HAS(FLAGS) | HAS(NAME) },
	[HISTORY_SEND] = { "send", PLACE | HAS(VALUE) | HAS(BEGAN) | HAS(OUTCOME),
			   HAS(KEY) | HAS(TXN) | HAS(FLAGS) },
	[HISTORY_TXN] = { "txn", HAS(CLIENT) | HAS(TXN) | HAS(OUTCOME), HAS(BEGAN) },
	[HISTORY_ASSIGN] = { "assign", PLACE, 0 },
	[HISTORY_READ] = { "read", PLACE | HAS(VALUE), HAS(KEY) | HAS(TXN) | HAS(FLAGS) },
	[HISTORY_COMMIT] = { "commit", PLACE | HAS(OUTCOME) | HAS(NAME), HAS(TXN) | HAS(BEGAN) },
	[HISTORY_READ_END] = { "read-end", PLACE | HAS(OUTCOME), 0 },
	[HISTORY_FAULT] = { "fault", HAS(FAULT) | HAS(OUTCOME) | HAS(NAME), HAS(TEXT) },
	[HISTORY_FAULT_END] = { "fault-end", HAS(FAULT), HAS(FLAGS) },
	[HISTORY_REPLICAS] = { "replicas", HAS(TOPIC) | HAS(PARTITION) | HAS(OUTCOME), HAS(TEXT) },
	[HISTORY_PROBLEM] = { "problem", HAS(TEXT), 0 },
	[HISTORY_END] = { "end", 0, 0 },
	[HISTORY_OFFSET_FETCH] = { "offset-fetch", PLACE | HAS(BEGAN) | HAS(NAME), 0 },
	[HISTORY_QUEUE] = { "queue", HAS(TOPIC) | HAS(COUNT) | HAS(NAME), 0 },
	[HISTORY_LEADER] = { "leader", HAS(CLIENT) | HAS(TOPIC) | HAS(PARTITION) | SESSION, 0 },
	[HISTORY_DELIVER] = { "deliver", PLACE | SESSION | HAS(VALUE) | HAS(COUNT) | HAS(LOCK_TIME),
			      HAS(FLAGS) },
	[HISTORY_ACCEPT] = { "accept", PLACE | SESSION | HAS(OUTCOME), HAS(TEXT) },
	[HISTORY_RELEASE] = { "release", PLACE | SESSION | HAS(OUTCOME), HAS(TEXT) },
	[HISTORY_REJECT] = { "reject", PLACE | SESSION | HAS(OUTCOME), HAS(TEXT) },
	[HISTORY_DEAD_LETTER] = { "dead-letter", PLACE | HAS(VALUE), HAS(FLAGS) },
	[HISTORY_QUEUE_END] = { "queue-end", HAS(TOPIC) | HAS(PARTITION) | HAS(OFFSET) | HAS(COUNT),
				0 },
	[HISTORY_HEALTH] = { "health", HAS(BEGAN) | HAS(OUTCOME) | HAS(NAME), HAS(TEXT) },
	[HISTORY_ALIVE] = { "alive", 0, 0 },
	[HISTORY_CALM] = { "calm", HAS(BEGAN) | HAS(OUTCOME), 0 },
	[HISTORY_LOCAL_START] = { "local-start", HAS(TOPIC) | HAS(PARTITION) | HAS(OFFSET), 0 },
};
static const char *const outcomes[] = { "ok", "failed", "unknown" };
static const char *const flag_names[] = { "compacted", "idempotent", "read-committed", "final",
					  "corrupt",   "tombstone",  "may-repeat",     "unnoticed",
					  "witness",   "tiered" };
static const char hex_digits[] = "0123456789ABCDEF";

int64_t history_now_us(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

/* ---- writing -------------------------------------------------------------------------------- */

struct history_writer {
	int fd, error;
	size_t n;
	char buffer[BUFFER_BYTES];
};

bool history_flush(struct history_writer *w)
{
	if (!w->error && !file_write_fully(w->fd, w->buffer, w->n))
		w->error = errno;
	w->n = 0;
	if (w->error)
		errno = w->error;
	return !w->error;
}

bool history_close_writer(struct history_writer *w)
{
	int error = history_flush(w) ? 0 : errno;

	if (close(w->fd) != 0 && !error)
		error = errno;
	mem_free(w);
	errno = error;
	return !error;
}

struct history_writer *history_open_writer(const char *path)
{
	int fd = open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0666);
	struct stat st;

	if (fd < 0)
		return NULL;
	struct history_writer *w = mem_alloc(sizeof *w);

	w->fd = fd;
	/* Two writers may both find the file empty, so the reader accepts the line twice. */
	if (fstat(fd, &st) != 0 || st.st_size == 0)
		w->n = (size_t)(stpcpy(w->buffer, VERSION_LINE "\n") - w->buffer);
	if (!history_flush(w) && !history_close_writer(w))
		return NULL;
	return w;
}

static void put_escaped(struct text *t, struct str s, bool keeps_spaces)
{
	for (size_t i = 0; i < size_min(s.n, TEXT_BYTES_MAX); i++) {
		uint8_t c = (uint8_t)s.at[i];

		if (c < ' ' || c > '~' || c == '%' || (c == ' ' && !keeps_spaces))
			text_printf(t, "%%%02X", c);
		else
			text_str(t, (struct str){ s.at + i, 1 });
	}
}

static void put_flags(struct text *t, uint32_t flags)
{
	const char *comma = "";

	for (size_t i = 0; i < ARRAY_LEN(flag_names); i++)
		if (flags & 1u << i) {
			text_printf(t, "%s%s", comma, flag_names[i]);
			comma = ",";
		}
}

void history_append(struct history_writer *w, const struct history_event *e)
{
	const int64_t values[N_FIELDS] = { e->at_us,
					   e->client,
					   e->topic,
					   e->partition,
					   e->fault,
					   e->offset,
					   e->value,
					   e->key,
					   e->txn,
					   e->session,
					   e->epoch,
					   e->count,
					   e->lock_us,
					   e->began_us,
					   e->outcome,
					   e->flags,
					   (int64_t)e->name.n,
					   (int64_t)e->text.n };
	uint32_t required = kinds[e->kind].required | HAS(AT);
	struct text t;

	if (sizeof w->buffer - w->n < LINE_BYTES_MAX && !history_flush(w))
		return;
	text_init(&t, w->buffer + w->n, LINE_BYTES_MAX);
	text_str(&t, str_of(kinds[e->kind].name));
	for (int f = 0; f < N_FIELDS; f++) {
		if (!(required & 1u << f) && !(kinds[e->kind].optional & 1u << f && values[f]))
			continue;
		if (f < N_NUMBERS) {
			text_printf(&t, " %s=%lld", fields[f].name, (long long)values[f]);
			continue;
		}
		text_printf(&t, " %s=%s", fields[f].name,
			    f == F_OUTCOME ? outcomes[e->outcome] : "");
		if (f == F_FLAGS)
			put_flags(&t, e->flags);
		else if (f != F_OUTCOME)
			put_escaped(&t, f == F_NAME ? e->name : e->text, f == F_TEXT);
	}
	text_str(&t, STR("\n"));
	ASSERT(!t.cut);
	w->n += t.n;
}

/* ---- reading -------------------------------------------------------------------------------- */

static bool refuse_word(struct text *error, const char *problem, struct str word)
{
	text_printf(error, "%s \"", problem);
	text_shown(error, (struct str){ word.at, size_min(word.n, 60) });
	text_str(error, STR("\""));
	return false;
}

static int find_word(const char *const *words, size_t n, struct str word)
{
	for (size_t i = 0; i < n; i++)
		if (str_eq(word, str_of(words[i])))
			return (int)i;
	return -1;
}

static const char *find_hex_digit(char c)
{
	return c ? strchr(hex_digits, c) : NULL;
}

/* Decodes %XX in place. */
static bool parse_escaped(char *at, size_t n, struct str *out)
{
	size_t length = 0;

	for (size_t i = 0; i < n; i++) {
		if (at[i] != '%') {
			at[length++] = at[i];
			continue;
		}
		const char *high = n - i > 2 ? find_hex_digit(at[i + 1]) : NULL;
		const char *low = high ? find_hex_digit(at[i + 2]) : NULL;

		if (!low)
			return false;
		at[length++] = (char)((high - hex_digits) * 16 + (low - hex_digits));
		i += 2;
	}
	*out = (struct str){ at, length };
	return true;
}

static bool parse_value(int f, struct str value, int64_t *out)
{
	struct str word;

	if (f < N_NUMBERS)
		return !parse_i64(value, out) && *out >= fields[f].min && *out <= fields[f].max;
	if (f == F_OUTCOME)
		return (*out = find_word(outcomes, ARRAY_LEN(outcomes), value)) >= 0;
	while (str_cut(&value, ',', &word)) {
		int bit = find_word(flag_names, ARRAY_LEN(flag_names), word);

		if (bit < 0)
			return false;
		*out |= 1 << bit;
	}
	return true;
}

/* Fields usually come in their order, so the search starts behind the previous one. */
static int find_field(struct str name, uint32_t allowed, int previous)
{
	for (int i = 1; i <= N_FIELDS; i++) {
		int f = (previous + i) % N_FIELDS;

		if (allowed & 1u << f && str_eq(name, str_of(fields[f].name)))
			return f;
	}
	return -1;
}

static bool parse_fields(char *line, struct str rest, struct history_event *e, struct text *error)
{
	uint32_t missing = kinds[e->kind].required | HAS(AT);
	uint32_t allowed = missing | kinds[e->kind].optional;
	int64_t v[N_FIELDS] = { 0 };
	struct str word, name;

	for (int f = -1; str_cut(&rest, ' ', &word);) {
		struct str value = word;

		if (!str_cut(&value, '=', &name) || str_null(value) ||
		    (f = find_field(name, allowed, f)) < 0)
			return refuse_word(error, "unknown or repeated field", word);
		if (f == F_TEXT && !str_null(rest)) {
			value.n += 1 + rest.n;
			rest = (struct str){ 0 };
		}
		if (f < F_NAME ? !parse_value(f, value, &v[f])
			       : !parse_escaped(line + (value.at - line), value.n,
						f == F_NAME ? &e->name : &e->text))
			return refuse_word(error, "invalid value in", word);
		allowed &= ~(1u << f);
		missing &= ~(1u << f);
	}
	if (missing)
		return refuse_word(error, "missing field",
				   str_of(fields[__builtin_ctz(missing)].name));
	e->at_us = v[F_AT];
	e->began_us = v[F_BEGAN];
	e->client = (int32_t)v[F_CLIENT];
	e->topic = (int32_t)v[F_TOPIC];
	e->partition = (int32_t)v[F_PARTITION];
	e->fault = (int32_t)v[F_FAULT];
	e->offset = v[F_OFFSET];
	e->value = v[F_VALUE];
	e->key = v[F_KEY];
	e->txn = v[F_TXN];
	e->session = v[F_SESSION];
	e->epoch = v[F_EPOCH];
	e->count = v[F_COUNT];
	e->lock_us = v[F_LOCK_TIME];
	e->outcome = (enum history_outcome)v[F_OUTCOME];
	e->flags = (uint32_t)v[F_FLAGS];
	return true;
}

static bool refuse_first_line(struct str line, struct text *error)
{
	if (str_has_prefix(line, STR("\xff\xfe")) || str_has_prefix(line, STR("\xfe\xff")) ||
	    str_has_prefix(line, STR("w\0e\0")) || str_has_prefix(line, STR("\0w\0e")))
		text_printf(error, "the file is UTF-16; convert it with iconv -f UTF-16 -t UTF-8");
	else if (str_has_prefix(line, STR("\x1f\x8b")))
		text_printf(error, "the file is compressed; unpack it with gunzip");
	else if (str_has_prefix(line, STR(VERSION_LINE "\r")))
		text_printf(error, "its lines end with a carriage return alone; use line feeds");
	else if (str_skip_prefix(&line, STR(FORMAT_NAME)))
		return refuse_word(error, "this weir reads version 1 of histories, not version",
				   line);
	else
		text_printf(error, "not a history: it does not begin with \"" VERSION_LINE "\"");
	return false;
}

static bool read_line(struct history_reader *r, char *at, size_t n)
{
	struct str rest = { at, n - (n && at[n - 1] == '\r') }, word;
	struct history_event e = { 0 };
	size_t kind = 0;

	if (r->position == 0 && str_skip_prefix(&rest, STR("\xef\xbb\xbf")))
		at += 3;
	if (str_eq(rest, STR(VERSION_LINE)))
		return true;
	if (r->position == 0)
		return refuse_first_line(rest, r->error);
	if (rest.n == 0 || !str_cut(&rest, ' ', &word))
		return true;
	while (kind < ARRAY_LEN(kinds) && !str_eq(word, str_of(kinds[kind].name)))
		kind++;
	if (kind == ARRAY_LEN(kinds))
		return refuse_word(r->error, "unknown event", word);
	e.kind = (enum history_kind)kind;
	return parse_fields(at, rest, &e, r->error) && r->on_event(r, &e);
}

bool history_read_lines(struct history_reader *r, char *at, size_t n)
{
	for (char *end; n; n -= (size_t)(end + 1 - at), at = end + 1) {
		end = memchr(at, '\n', size_min(n, LINE_BYTES_MAX));
		if (!end && n < LINE_BYTES_MAX)
			break;
		r->line++;
		if (!end && r->position == 0)
			return refuse_first_line((struct str){ at, n }, r->error);
		if (!end) {
			text_printf(r->error, "the line is longer than %d bytes", LINE_BYTES_MAX);
			return false;
		}
		if (!read_line(r, at, (size_t)(end - at)))
			return false;
		r->position += end + 1 - at;
	}
	r->is_cut = n > 0;
	return true;
}

static enum err read_descriptor(struct history_reader *r, int fd)
{
	char buffer[BUFFER_BYTES];
	size_t n = 0;

	if (r->position && lseek(fd, r->position, SEEK_SET) < 0)
		return err_of_errno(errno);
	for (ssize_t got; (got = read(fd, buffer + n, sizeof buffer - n)) != 0;) {
		int64_t before = r->position;

		if (got < 0 && errno == EINTR)
			continue;
		if (got < 0)
			return err_of_errno(errno);
		n += (size_t)got;
		if (!history_read_lines(r, buffer, n))
			return ERR_INVALID;
		n -= (size_t)(r->position - before);
		memmove(buffer, buffer + (r->position - before), n);
	}
	struct str start = { buffer, n };

	if (r->position || str_has_prefix(STR(VERSION_LINE), start))
		return ERR_OK;
	r->line = 1;
	refuse_first_line(start, r->error);
	return ERR_INVALID;
}

enum err history_read_file(struct history_reader *r, const char *path)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);

	if (fd < 0)
		return err_of_errno(errno);
	enum err e = read_descriptor(r, fd);

	close(fd);
	return e;
}
