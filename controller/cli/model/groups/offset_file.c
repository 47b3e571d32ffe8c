/* offset_file.c - see offset_file.h.  What a number means is never guessed: a line is read as it
 * was meant, or refused with the way out. */
#include "controller/cli/model/groups/offset_file.h"
#include "common/base/text.h"
#include "controller/cli/base/files.h"
#include "common/base/json_read.h"
#include "controller/cli/base/out.h"
#include "controller/cli/base/sheet.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

enum field { GROUP, TOPIC, PARTITION, OFFSET, METADATA, GROUP_TYPE, FIELDS };

struct reading {
	struct cli *cli;
	const char *path;
	struct offset_file *out;
	int column[FIELDS]; /* of a sheet; -1: it has none */
	int twin[FIELDS];   /* another column whose name means the same; -1 */
	int n_columns;
};

static struct offset_line *add(struct reading *r, int line)
{
	struct offset_file *f = r->out;

	f->v = cli_grow_array(r->cli, f->v, f->n, sizeof(*f->v));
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
		{ "group name", GROUP },
		{ "groupid", GROUP },
		{ "consumer group", GROUP },
		{ "consumer group id", GROUP },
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
		{ "group type", GROUP_TYPE },
	};
	char plain[32];

	if (name.n > 0 && name.at[0] == '#') /* a header that is written as a comment */
		name = str_trim((struct str){ name.at + 1, name.n - 1 });
	if (name.n >= sizeof(plain))
		return FIELDS;
	for (size_t i = 0; i < name.n; i++)
		plain[i] = name.at[i] && strchr("_-.", name.at[i]) ? ' ' : name.at[i];
	for (size_t i = 0; i < ARRAY_LEN(names); i++)
		if (str_same(str_of(names[i].name), (struct str){ plain, name.n }))
			return names[i].field;
	return FIELDS;
}

/* A row that names topic, partition and offset. */
static bool take_header(struct reading *r, const struct sheet_row *row)
{
	int column[FIELDS], twin[FIELDS];

	for (int f = 0; f < FIELDS; f++)
		column[f] = twin[f] = -1;
	for (int i = 0; i < row->n; i++) {
		enum field f = field_of(row->v[i]);
		if (f < FIELDS && column[f] < 0)
			column[f] = i;
		else if (f < FIELDS)
			twin[f] = i;
	}
	if (column[TOPIC] < 0 || column[PARTITION] < 0 || column[OFFSET] < 0)
		return false;
	memcpy(r->column, column, sizeof(column));
	memcpy(r->twin, twin, sizeof(twin));
	r->n_columns = row->n;
	return true;
}

/* Kafka's own files have no header. */
static void assume_columns(struct reading *r, const struct sheet_row *row)
{
	int first = row->n > 3 && row->v[3].n > 0;

	for (int f = 0; f < FIELDS; f++) {
		r->column[f] = f <= OFFSET ? f - 1 + first : -1;
		r->twin[f] = -1;
	}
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
	if (row->has_stray_text)
		return cli_fail(r->cli, CLI_USAGE,
				"%s, line %d: text follows a closing quote: quote the whole cell, "
				"and double each quote inside it",
				r->path, row->line);
	for (int f = 0; f < FIELDS; f++)
		if (r->twin[f] >= 0 && r->twin[f] < row->n &&
		    !str_eq(row->v[r->twin[f]], row->v[r->column[f]]))
			return cli_fail(r->cli, CLI_USAGE,
					"%s, line %d: columns %d and %d have the same meaning but "
					"different values: remove or rename one of them",
					r->path, row->line, r->column[f] + 1, r->twin[f] + 1);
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

	if (row->starts_with_hash && r->column[GROUP] != 0)
		return cli_fail(
			r->cli, CLI_USAGE,
			"%s, line %d: it begins with # like a comment, but holds an offset: "
			"delete the line, or quote its first cell",
			r->path, row->line);
	l->may_be_comment = row->starts_with_hash;
	l->group = cell(r, row, GROUP);
	l->is_share = str_same(cell(r, row, GROUP_TYPE), STR("share"));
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

static bool holds_offset(const struct reading *r, const struct sheet_row *row)
{
	struct str topic = cell(r, row, TOPIC);
	int64_t n;
	int n_numbers = read_whole(cell(r, row, PARTITION), &n);

	n_numbers += read_whole(cell(r, row, OFFSET), &n);
	/* A mistyped number must not turn the line of group #ops into a comment. */
	return topic.n > 0 && topic.at[0] != '#' &&
	       n_numbers >= (row->starts_with_hash && r->column[GROUP] == 0 ? 1 : 2);
}

/* Whether a cell has ";0;1", as a line of a file with another separator does. */
static bool has_separated_numbers(struct str s)
{
	for (size_t i = 0; i < s.n; i++) {
		size_t end = i + 1;

		if (!memchr(",;\t|", s.at[i], 4))
			continue;
		while (end < s.n && isdigit((unsigned char)s.at[end]))
			end++;
		if (end > i + 1 && end + 1 < s.n && s.at[end] == s.at[i] &&
		    isdigit((unsigned char)s.at[end + 1]))
			return true;
	}
	return false;
}

/* An offset that cannot be read: its number is damaged, or its separator is another one. */
static bool resembles_offset(const struct reading *r, const struct sheet_row *row)
{
	struct str offset = cell(r, row, OFFSET);
	int64_t n;

	return has_separated_numbers(row->v[0]) ||
	       (cell(r, row, TOPIC).n > 0 && read_whole(cell(r, row, PARTITION), &n) &&
		offset.n > 0 && isdigit((unsigned char)offset.at[0]));
}

/* A comment or a title is skipped only if it cannot hide an offset: in its own cells, or in the
 * lines that a stray quote has joined to it.  "# text" is a comment in any case. */
static bool is_remark(const struct reading *r, const struct sheet_row *row, bool may_be_title)
{
	struct reading guess = *r;

	if (row->is_unclosed || (row->has_stray_text && row->is_multiline))
		return false;
	if (!row->starts_with_hash && !may_be_title)
		return false;
	if (row->starts_with_hash && row->v[0].n > 1 && row->v[0].at[1] == ' ')
		return true;
	if (r->column[TOPIC] < 0)
		assume_columns(&guess, row);
	return !holds_offset(&guess, row) &&
	       (row->starts_with_hash || !resembles_offset(&guess, row));
}

/* On a copy, because reading a sheet changes its text. */
static bool has_header(const struct reading *r, struct str text, struct sheet_row *row)
{
	struct reading trial = *r;
	struct sheet s;

	sheet_open(&s, arena_str(&r->cli->mem, text));
	while (sheet_next(&s, row))
		if (take_header(&trial, row))
			return true;
	return false;
}

/* A title may stand above the first header.  Files that were concatenated have several headers. */
static int read_sheet(struct reading *r, struct str text)
{
	struct sheet_row *row = arena_must(&r->cli->mem, sizeof(*row));
	bool is_above_header = has_header(r, text, row);
	struct sheet s;
	int code = CLI_OK;

	sheet_open(&s, text);
	while (!code && sheet_next(&s, row)) {
		if (!holds_offset(r, row) && take_header(r, row)) {
			is_above_header = false;
			continue;
		}
		if (is_remark(r, row, is_above_header))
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

/* The first member that would be dropped or overridden without notice; NULL: none. */
static const struct json_value *find_unclear_member(const struct json_value *v)
{
	for (const struct json_value *m = v->kind == JSON_OBJECT ? v->first : NULL; m;
	     m = m->next) {
		enum field f = field_of(m->key);

		if (f < FIELDS && member(v, f) != m)
			return m;
		if ((f == GROUP || f == METADATA) && m->kind != JSON_TEXT && m->kind != JSON_NULL)
			return m;
	}
	return NULL;
}

static int take_item(struct reading *r, const struct json_value *v, int number)
{
	const struct json_value *unclear = find_unclear_member(v);
	struct offset_line *l = add(r, number);
	int64_t partition = whole_member(v, PARTITION);

	if (unclear)
		return cli_fail(r->cli, CLI_USAGE, "%s, item %d: \"%s\" %s", r->path, number,
				text_of_user_str(r->cli, unclear->key),
				member(v, field_of(unclear->key)) == unclear
					? "must be a string"
					: "means the same as an earlier key: remove one of them");
	l->group = text_member(v, GROUP);
	l->is_share = str_same(text_member(v, GROUP_TYPE), STR("share"));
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
			return cli_fail(r->cli, CLI_USAGE, "%s: invalid JSON at: %.*s", r->path,
					(int)size_min(text.n - at, 30), text.at + at);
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
				"%s: %s-%d appears twice, in lines %d and %d; remove one of them",
				r->path, text_of_user_str(r->cli, v[i]->topic), v[i]->partition,
				i32_min(v[i - 1]->line, v[i]->line),
				i32_max(v[i - 1]->line, v[i]->line));
	return CLI_OK;
}

/* As with merged cells: --group would give such a line to a group that it may not belong to. */
static int find_missing_group(const struct reading *r)
{
	const struct offset_line *named = NULL, *unnamed = NULL;

	for (int i = r->out->n - 1; i >= 0; i--)
		if (r->out->v[i].group.n > 0)
			named = &r->out->v[i];
		else
			unnamed = &r->out->v[i];
	if (!named || !unnamed)
		return CLI_OK;
	return cli_fail(r->cli, CLI_USAGE,
			"%s, line %d: the group is missing, although line %d names one", r->path,
			unnamed->line, named->line);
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
				"%s: the file contains zero bytes, so it is not a text file", path);
	code = trimmed.n > 0 && strchr("[{", trimmed.at[0]) ? read_json(&r, trimmed)
							    : read_sheet(&r, text);
	if (code || (code = find_missing_group(&r)))
		return code;
	return out->n > 0 ? find_doubles(&r)
			  : cli_fail(cli, CLI_USAGE, "%s: the file has no offsets", path);
}

static bool belongs_to(const struct offset_line *l, const char *group)
{
	return l->group.n == 0 || str_eq(l->group, str_of(group));
}

bool offset_file_is_share(const struct offset_file *f, const char *group)
{
	for (int i = 0; i < f->n; i++)
		if (f->v[i].is_share && belongs_to(&f->v[i], group))
			return true;
	return false;
}

void offset_file_note_others(struct cli *cli, const struct offset_file *f, const char *group)
{
	const struct offset_line *first = NULL;
	int n = 0;

	for (int i = 0; i < f->n; i++)
		if (!belongs_to(&f->v[i], group) && n++ == 0)
			first = &f->v[i];
	if (first)
		fprintf(stderr,
			"note: skipped %d offset%s of other groups, such as %s in line %d\n", n,
			n == 1 ? "" : "s", text_of_user_str(cli, first->group), first->line);
}
