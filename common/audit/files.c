/* files.c - see files.h. */
#include "common/audit/files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/audit/audit.h"
#include "common/audit/line.h"
#include "common/base/log.h"
#include "common/base/text.h"

#define SEQ_DIGITS 20
#define PATH_BYTES (PATH_MAX + 64)
#define HEAD_BYTES 192

struct listing {
	int64_t *first_seqs; /* newest first */
	int32_t n;
};

static int compare_descending(const void *a, const void *b)
{
	int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;

	return (x < y) - (x > y);
}

static int list_files(const char *dir, const char *node, struct listing *l)
{
	DIR *d = opendir(dir);
	const struct dirent *entry;
	int error;

	*l = (struct listing){ 0 };
	if (!d)
		return errno;
	for (errno = 0; (entry = readdir(d)); errno = 0) {
		struct str rest = str_of(entry->d_name), digits;
		int64_t seq;

		if (!str_skip_prefix(&rest, str_of(node)) || !str_skip_prefix(&rest, STR("-")) ||
		    !str_cut(&rest, '.', &digits) || !str_eq(rest, STR("jsonl")) ||
		    digits.n != SEQ_DIGITS || parse_i64(digits, &seq) || seq <= 0)
			continue;
		l->first_seqs = mem_grow(l->first_seqs, sizeof(seq) * ((size_t)l->n + 1));
		l->first_seqs[l->n++] = seq;
	}
	error = errno;
	closedir(d);
	if (l->n > 0)
		qsort(l->first_seqs, (size_t)l->n, sizeof(int64_t), compare_descending);
	return error;
}

static const char *format_path(char out[PATH_BYTES], const char *dir, const char *node, int64_t seq)
{
	(void)snprintf(out, PATH_BYTES, "%s/%s-%0*" PRId64 ".jsonl", dir, node, SEQ_DIGITS, seq);
	return out;
}

/* ---- reading --------------------------------------------------------------------------------- */

struct reverse_reader {
	int fd, error;
	int64_t end; /* of what has not been returned */
	char *window;
	size_t n; /* bytes of the window, which lie just before `end` */
};

static const char *find_line_start(const struct reverse_reader *r)
{
	const char *newline = r->n > 1 ? memrchr(r->window, '\n', r->n - 1) : NULL;

	return newline ? newline + 1 : r->window;
}

/* The line includes its newline, if it has one.  An overlong line comes in chunks. */
static bool read_previous_line(struct reverse_reader *r, struct str *line)
{
	if (r->end == 0)
		return false;
	line->at = find_line_start(r);
	if (line->at == r->window) {
		r->n = size_min((size_t)r->end, AUDIT_LINE_MAX);
		errno = EIO; /* for a short read */
		if (pread(r->fd, r->window, r->n, r->end - (int64_t)r->n) != (ssize_t)r->n) {
			r->error = errno;
			return false;
		}
		line->at = find_line_start(r);
	}
	line->n = r->n - (size_t)(line->at - r->window);
	r->n -= line->n;
	r->end -= (int64_t)line->n;
	return true;
}

int audit_files_visit(const char *dir, const char *node, int64_t before_seq, int64_t since_ms,
		      bool (*visit)(void *arg, struct str line), void *arg)
{
	char path[PATH_BYTES], *window = mem_alloc(AUDIT_LINE_MAX);
	struct listing l;
	int error = list_files(dir, node, &l);
	bool wants_more = true;

	for (int32_t i = 0; i < l.n && wants_more && !error; i++) {
		struct reverse_reader r = { .window = window };
		struct str line;
		struct stat st;

		if (l.first_seqs[i] >= before_seq)
			continue;
		r.fd = open(format_path(path, dir, node, l.first_seqs[i]), O_RDONLY | O_CLOEXEC);
		if (r.fd < 0) {
			error = errno == ENOENT ? 0 : errno; /* rotation has just removed it */
			continue;
		}
		if (fstat(r.fd, &st))
			r.error = errno;
		else if (st.st_mtime + 1 >= since_ms / 1000)
			r.end = st.st_size;
		while (wants_more && read_previous_line(&r, &line))
			if (i > 0 || str_has_suffix(line, STR("\n"))) /* else it is being written */
				wants_more = visit(arg, str_trim(line));
		error = r.error;
		close(r.fd);
	}
	mem_free(l.first_seqs);
	mem_free(window);
	return error;
}

/* ---- writing --------------------------------------------------------------------------------- */

void audit_files_warn_if_unusable(const struct audit_conf *c)
{
	char path[PATH_BYTES];

	(void)snprintf(path, sizeof(path), "%.*s/", (int)c->dir.n, c->dir.at);
	if (c->dir.n == 0 || access(path, W_OK | X_OK) == 0 ||
	    (errno == ENOENT && access(dirname(path), W_OK | X_OK) == 0))
		return;
	log_warn("conf", "audit.log.dir cannot be written or created, so events would be lost",
		 F_STR("audit.log.dir", c->dir), F_Z("why", strerror(errno)));
}

void audit_files_init(struct audit_files *f, const struct audit_conf *c, const char *node)
{
	*f = (struct audit_files){ .file_bytes = c->file_bytes, .n_files = c->n_files, .fd = -1 };
	(void)snprintf(f->dir, sizeof(f->dir), "%.*s", (int)c->dir.n, c->dir.at);
	(void)snprintf(f->node, sizeof(f->node), "%s", node);
}

void audit_files_sync(struct audit_files *f)
{
	if (f->is_dirty && fdatasync(f->fd)) {
		f->error = errno;
		f->unsized_gap = "SyncFailed";
	}
	f->is_dirty = false;
}

void audit_files_close(struct audit_files *f)
{
	audit_files_sync(f);
	if (f->fd >= 0)
		close(f->fd);
	f->fd = -1;
}

/* Removes a torn last line, and at the start finds the next number. */
static int recover_tail(struct audit_files *f, int64_t first_seq)
{
	struct reverse_reader r = { f->fd, .end = f->size, .window = mem_alloc(AUDIT_LINE_MAX) };
	struct str line = { 0 };
	int64_t last_seq = 0;

	while (last_seq == 0 && !r.error && read_previous_line(&r, &line)) {
		if (str_has_suffix(line, STR("\n")))
			last_seq = audit_line_get_seq(line);
		else if (r.end + (int64_t)line.n == f->size && ftruncate(f->fd, f->size = r.end))
			r.error = errno;
	}
	if (f->next_seq == 0 && !r.error) {
		f->next_seq = i64_max(last_seq + 1, first_seq);
		if (!str_has_suffix(line, STR("\"action\":\"Stop\"}\n")))
			f->unsized_gap = "UncleanStop";
	}
	mem_free(r.window);
	return r.error;
}

static int open_file(struct audit_files *f, int64_t first_seq)
{
	char path[PATH_BYTES];
	struct stat st;

	audit_files_close(f);
	f->fd = open(format_path(path, f->dir, f->node, first_seq),
		     O_RDWR | O_CREAT | O_APPEND | O_CLOEXEC, 0640);
	if (f->fd < 0 || fstat(f->fd, &st))
		return errno;
	if (flock(f->fd, LOCK_EX | LOCK_NB) && errno == EWOULDBLOCK)
		return EBUSY; /* a node of another cluster has the same id */
	f->size = st.st_size;
	return recover_tail(f, first_seq);
}

static int rotate_files(struct audit_files *f)
{
	char path[PATH_BYTES];
	struct listing l = { 0 };
	int error = open_file(f, f->next_seq + f->n_missing), dir;

	if (!error)
		error = list_files(f->dir, f->node, &l);
	for (int32_t i = f->n_files; l.first_seqs && i < l.n && !error; i++)
		(void)unlink(format_path(path, f->dir, f->node, l.first_seqs[i]));
	mem_free(l.first_seqs);
	dir = open(f->dir, O_RDONLY | O_CLOEXEC);
	if (dir >= 0) {
		(void)fsync(dir);
		close(dir);
	}
	return error;
}

/* Also replaces a file that was deleted while it was open. */
static int open_newest(struct audit_files *f)
{
	struct listing l;
	struct stat st;
	int error;

	if (f->fd >= 0 && fstat(f->fd, &st) == 0 && st.st_nlink > 0)
		return 0;
	if (mkdir(f->dir, 0750) && errno != EEXIST)
		return errno;
	error = list_files(f->dir, f->node, &l);
	if (!error && l.n > 0) {
		error = open_file(f, l.first_seqs[0]);
	} else if (!error) {
		f->next_seq = i64_max(f->next_seq, 1);
		error = rotate_files(f);
	}
	mem_free(l.first_seqs);
	return error;
}

static int write_entry(struct audit_files *f, const struct audit_entry *e)
{
	int error = f->size >= f->file_bytes ? rotate_files(f) : 0;
	int64_t seq = f->next_seq + f->n_missing;
	char time[AUDIT_TIME_TEXT];
	struct text t;

	audit_format_time(e->time_ms, time);
	text_init(&t, mem_alloc(HEAD_BYTES + e->json.n), HEAD_BYTES + e->json.n);
	text_printf(&t,
		    "{\"seq\":%" PRId64 ",\"time\":\"%s\",\"node\":\"%s\",\"count\":%" PRId64
		    ",%.*s\n",
		    seq, time, f->node, e->count, (int)e->json.n - 1, e->json.at + 1);
	for (size_t at = 0; at < t.n && !error;) {
		ssize_t n = write(f->fd, t.at + at, t.n - at);

		if (n > 0)
			at += (size_t)n;
		else
			error = n < 0 ? errno : EIO;
	}
	mem_free(t.at);
	if (error)
		return error;
	f->size += (int64_t)t.n;
	f->next_seq = seq + 1;
	f->n_missing = 0;
	f->is_dirty = true;
	return 0;
}

static int write_gap(struct audit_files *f, int64_t now_ms)
{
	char json[512];
	struct text t;
	int error;

	if (f->n_missing == 0 && !f->unsized_gap)
		return 0;
	text_init(&t, json, sizeof(json));
	text_printf(&t, "{\"category\":\"gap\",\"action\":\"%s\"",
		    f->unsized_gap ? f->unsized_gap : "EventsLost");
	if (f->n_missing > 0)
		text_printf(&t, ",\"first\":%" PRId64 ",\"last\":%" PRId64 ",\"errors\":[\"%s\"]",
			    f->next_seq, f->next_seq + f->n_missing - 1,
			    f->gap_error ? strerror(f->gap_error) : "the disk was too slow");
	text_printf(&t, "}");
	error = write_entry(f, &(struct audit_entry){ NULL, now_ms, f->n_missing, { t.at, t.n } });
	if (!error) {
		f->unsized_gap = NULL;
		f->n_gaps++;
	}
	return error;
}

void audit_files_write(struct audit_files *f, const struct audit_batch *b, int64_t now_ms)
{
	int64_t n_lost = b->n_dropped;
	int error;

	if (!b->first && n_lost == 0 && f->n_missing == 0)
		return;
	error = open_newest(f);
	if (!error)
		error = write_gap(f, now_ms);
	for (const struct audit_entry *e = b->first; e; e = e->next) {
		if (!error)
			error = write_entry(f, e);
		n_lost += error != 0;
	}
	f->n_missing += n_lost;
	f->n_lost += n_lost;
	f->gap_error = error;
	f->error = error ? error : write_gap(f, now_ms);
	if (f->error)
		audit_files_close(f);
}
