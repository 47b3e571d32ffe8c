/* offset_file.c - see offset_file.h.  What a number means is never guessed: a line is read as it
 * was meant, or refused with the way out. */
#include "controller/cli/offset_file.h"
#include "common/base/text.h"
#include "controller/cli/files.h"
#include "common/base/json_read.h"
#include "controller/cli/out.h"
#include "controller/cli/sheet.h"

#include <stdlib.h>

enum field { GROUP, TOPIC, PARTITION, OFFSET, METADATA, FIELDS };

struct reading {
	struct cli *cli;
	const char *path;
	struct offset_file *out;
	int column[FIELDS]; /* of a sheet; -1: it has none */
	int n_columns;
};

static struct offset_line *add(struct reading *r, int line)
{
	struct offset_file *f = r->out;

	if ((f->n & (f->n - 1)) == 0) { /* full at every power of two */
		struct offset_line *v =
			arena_must(&r->cli->mem, sizeof(*v) * (size_t)i32_max(2 * f->n, 1));
		if (f->n > 0)
			memcpy(v, f->v, sizeof(*v) * (size_t)f->n);
		f->v = v;
	}
	f->v[f->n] = (struct offset_line){ .metadata = STR(""), .line = line };
	return &f->v[f->n++];
}

static int refuse(const struct reading *r, int line, const char *what, struct str value,
		  const char *remedy)
{
	if (value.n == 0)
		return cli_fail(r->cli, CLI_USAGE, "%s, line %d: %s is missing", r->path, line,
				what);
	return cli_fail(r->cli, CLI_USAGE, "%s, line %d: %s %s: %s", r->path, line, what,
			text_of_user_str(r->cli, value), remedy);
}

/* ---- sheets ---------------------------------------------------------------------------------- */

static enum field field_of(struct str name)
{
	static const struct {
		const char *name;
		enum field field;
	} names[] = {
		{ "group", GROUP },
		{ "group id", GROUP },
		{ "consumer group", GROUP },
		{ "topic", TOPIC },
		{ "partition", PARTITION },
		{ "p", PARTITION },
		{ "offset", OFFSET },
		{ "committed", OFFSET },
		{ "current offset", OFFSET },
		{ "committed offset", OFFSET },
		{ "new", OFFSET },
		{ "new offset", OFFSET },
		{ "metadata", METADATA },
	};
	char plain[32];

	if (name.n >= sizeof(plain))
		return FIELDS;
	for (size_t i = 0; i < name.n; i++)
		plain[i] = name.at[i] == '_' || name.at[i] == '-' ? ' ' : name.at[i];
	for (size_t i = 0; i < ARRAY_LEN(names); i++)
		if (str_same(str_of(names[i].name), (struct str){ plain, name.n }))
			return names[i].field;
	return FIELDS;
}

/* A row that names topic, partition and offset; whatever stood above it was a title. */
static bool take_header(struct reading *r, const struct sheet_row *row)
{
	int column[FIELDS];

	for (int f = 0; f < FIELDS; f++)
		column[f] = -1;
	for (int i = 0; i < row->n; i++) {
		enum field f = field_of(row->v[i]);
		if (f < FIELDS && column[f] < 0)
			column[f] = i;
	}
	if (column[TOPIC] < 0 || column[PARTITION] < 0 || column[OFFSET] < 0)
		return false;
	memcpy(r->column, column, sizeof(column));
	r->n_columns = row->n;
	return true;
}

/* Kafka's own files have no header. */
static void assume_columns(struct reading *r, const struct sheet_row *row)
{
	int first = row->n > 3 && row->v[3].n > 0;

	for (int f = 0; f < FIELDS; f++)
		r->column[f] = f <= OFFSET ? f - 1 + first : -1;
	r->n_columns = 3 + first;
}

/* A spreadsheet guards a name that could be a formula with an apostrophe, and so do we. */
static struct str cell(const struct reading *r, const struct sheet_row *row, enum field f)
{
	struct str s = { 0 };

	if (r->column[f] < 0 || r->column[f] >= row->n)
		return s;
	s = row->v[r->column[f]];
	if (s.n > 1 && s.at[0] == '\'' && strchr("=+-@", s.at[1]))
		s = (struct str){ s.at + 1, s.n - 1 };
	return s;
}

/* "42.0" is how some programs save 42. */
static bool read_whole(struct str s, int64_t *out)
{
	if (s.n > 2 && s.at[s.n - 1] == '0' && s.at[s.n - 2] == '.')
		s.n -= 2;
	return !parse_i64(s, out);
}

/* Empty cells behind the last column are harmless, unless 1,234 has pushed them there. */
static bool has_too_many(const struct reading *r, const struct sheet_row *row)
{
	int next = r->column[OFFSET] + 1;
	int64_t n;

	for (int i = r->n_columns; i < row->n; i++)
		if (row->v[i].n > 0)
			return row->v[i].at[0] != '#';
	return row->n > r->n_columns && row->v[next].n == 3 && !parse_i64(row->v[next], &n);
}

static int check_shape(const struct reading *r, const struct sheet_row *row)
{
	if (row->is_unclosed)
		return cli_fail(r->cli, CLI_USAGE,
				"%s, line %d: a quote is opened and never closed", r->path,
				row->line);
	if (has_too_many(r, row))
		return cli_fail(r->cli, CLI_USAGE,
				"%s, line %d: %d cells for %d columns: write numbers without "
				"separators, and put text that has one in quotes",
				r->path, row->line, row->n, r->n_columns);
	return CLI_OK;
}

static int take_row(struct reading *r, const struct sheet_row *row)
{
	struct str partition = cell(r, row, PARTITION), offset = cell(r, row, OFFSET);
	struct offset_line *l = add(r, row->line);
	int64_t n;

	l->group = cell(r, row, GROUP);
	l->topic = cell(r, row, TOPIC);
	l->metadata = r->column[METADATA] < 0 ? STR("") : cell(r, row, METADATA);
	if (l->metadata.n == 0)
		l->metadata = STR("");
	if (l->topic.n == 0)
		return refuse(r, row->line, "the topic", l->topic, "there is none");
	if (!read_whole(partition, &n) || n < 0 || n > INT32_MAX)
		return refuse(r, row->line, "the partition", partition, "write a number, as 0");
	l->partition = (int32_t)n;
	if (!read_whole(offset, &l->offset) || l->offset < 0)
		return refuse(r, row->line, "the offset", offset,
			      "write a whole number without separators, as 1234567; a spreadsheet "
			      "that shortens large ones needs the column as text");
	return CLI_OK;
}

/* Twice: a header may come after title lines, and if there is none every line counts. */
static int read_sheet(struct reading *r, struct str text)
{
	char *copy = arena_must(&r->cli->mem, text.n + 1);
	struct sheet_row *row = arena_must(&r->cli->mem, sizeof(*row));
	struct sheet s;
	int code = CLI_OK;

	memcpy(copy, text.at, text.n);
	sheet_open(&s, (struct str){ copy, text.n });
	while (sheet_next(&s, row))
		if (take_header(r, row))
			break;
	if (r->column[TOPIC] < 0)
		sheet_open(&s, text);
	while (!code && sheet_next(&s, row)) {
		if (row->v[0].n > 0 && row->v[0].at[0] == '#' && !row->is_unclosed)
			continue;
		if (r->column[TOPIC] < 0)
			assume_columns(r, row);
		if (!(code = check_shape(r, row)))
			code = take_row(r, row);
	}
	return code;
}

/* ---- JSON ------------------------------------------------------------------------------------ */

static const struct json_value *member(const struct json_value *v, enum field f)
{
	for (const struct json_value *m = v->kind == JSON_OBJECT ? v->first : NULL; m; m = m->next)
		if (field_of(m->key) == f)
			return m;
	return NULL;
}

static struct str text_member(const struct json_value *v, enum field f)
{
	const struct json_value *m = member(v, f);

	return m && m->kind == JSON_TEXT ? m->text : (struct str){ 0 };
}

static int64_t whole_member(const struct json_value *v, enum field f)
{
	const struct json_value *m = member(v, f);
	int64_t n;

	if (m && m->kind == JSON_TEXT && read_whole(m->text, &n))
		return n;
	return m && m->kind == JSON_INT ? m->number : -1;
}

static int take_item(struct reading *r, const struct json_value *v, int number)
{
	struct offset_line *l = add(r, number);
	int64_t partition = whole_member(v, PARTITION);

	l->group = text_member(v, GROUP);
	l->topic = text_member(v, TOPIC);
	l->offset = whole_member(v, OFFSET);
	if (!str_null(text_member(v, METADATA)))
		l->metadata = text_member(v, METADATA);
	l->partition = (int32_t)i64_min(partition, INT32_MAX);
	if (l->topic.n == 0 || partition < 0 || l->offset < 0)
		return cli_fail(r->cli, CLI_USAGE,
				"%s, item %d: it needs \"topic\", \"partition\" and \"offset\", as "
				"{\"topic\":\"orders\",\"partition\":0,\"offset\":1234}",
				r->path, number);
	return CLI_OK;
}

/* A list, an object with one, or an object on each line. */
static int read_json(struct reading *r, struct str text)
{
	int code = CLI_OK, n = 0;
	struct json_value *root;

	while (!code && (text = str_trim(text)).n > 0) {
		const struct json_value *list;
		size_t at;
		enum err e = json_read(&r->cli->mem, text, &root, &at);

		if (e &&
		    (at == 0 || json_read(&r->cli->mem, (struct str){ text.at, at }, &root, &at)))
			return cli_fail(r->cli, CLI_USAGE, "%s: this is no JSON from here on: %.*s",
					r->path, (int)size_min(text.n - at, 30), text.at + at);
		text = (struct str){ text.at + at, text.n - at };
		list = root->kind == JSON_LIST ? root : json_member(root, "items");
		list = list ? list : json_member(root, "partitions");
		if (!list)
			code = take_item(r, root, ++n);
		for (const struct json_value *v = list ? list->first : NULL; v && !code;
		     v = v->next)
			code = take_item(r, v, ++n);
	}
	return code;
}

/* ---- both ------------------------------------------------------------------------------------ */

static int by_place(const void *a, const void *b)
{
	const struct offset_line *x = *(const struct offset_line *const *)a,
				 *y = *(const struct offset_line *const *)b;
	int order = str_cmp(x->group, y->group);

	order = order ? order : str_cmp(x->topic, y->topic);
	return order ? order : (x->partition > y->partition) - (x->partition < y->partition);
}

static int find_doubles(const struct reading *r)
{
	const struct offset_file *f = r->out;
	const struct offset_line **v = arena_must(&r->cli->mem, sizeof(*v) * (size_t)(f->n + 1));

	for (int i = 0; i < f->n; i++)
		v[i] = &f->v[i];
	qsort(v, (size_t)f->n, sizeof(*v), by_place);
	for (int i = 1; i < f->n; i++)
		if (by_place(&v[i - 1], &v[i]) == 0)
			return cli_fail(
				r->cli, CLI_USAGE,
				"%s: %s-%d stands there twice, in lines %d and %d; which is "
				"meant?",
				r->path, text_of_user_str(r->cli, v[i]->topic), v[i]->partition,
				i32_min(v[i - 1]->line, v[i]->line),
				i32_max(v[i - 1]->line, v[i]->line));
	return CLI_OK;
}

static struct str behind_comments(struct str text)
{
	struct str line;

	while ((text = str_trim(text)).n > 1 && (text.at[0] == '#' || !memcmp(text.at, "//", 2)))
		(void)str_cut(&text, '\n', &line);
	return text;
}

int offset_file_read(struct cli *cli, const char *path, struct offset_file *out)
{
	struct reading r = { .cli = cli, .path = path, .out = out, .column = { -1, -1 } };
	struct str text, trimmed;
	enum err e = file_read_text(cli, path, &text);
	int code;

	*out = (struct offset_file){ 0 };
	if (e)
		return cli_fail(cli, e == ERR_NOT_FOUND ? CLI_MISSING : CLI_FAILED, "%s: %s", path,
				e == ERR_NOT_FOUND ? "no such file" : err_text(e));
	trimmed = behind_comments(text);
	if (memchr(text.at, 0, text.n))
		return cli_fail(cli, CLI_USAGE,
				"%s: there are zero bytes in it: this is no text file", path);
	code = trimmed.n > 0 && strchr("[{", trimmed.at[0]) ? read_json(&r, trimmed)
							    : read_sheet(&r, text);
	if (code)
		return code;
	return out->n > 0 ? find_doubles(&r)
			  : cli_fail(cli, CLI_USAGE, "%s: there are no offsets in it", path);
}
