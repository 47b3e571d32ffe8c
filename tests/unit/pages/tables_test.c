/* tables_test.c - the tables in deploy/docs that the code knows best are what its rows say.
 * GOLDEN=update writes them anew.
 *
 * A table stands between `<!-- rows: NAME -->` and `<!-- end -->`; what is around it is written by
 * hand. */
#include "broker/api/api.h"
#include "broker/config/broker_conf.h"
#include "common/base/text.h"
#include "common/meta/config/balancer_conf.h"
#include "common/meta/config/client_metrics.h"
#include "common/meta/config/group_conf.h"
#include "common/meta/config/kafka_options.h"
#include "controller/server/options.h"
#include "kafka/apis.h"
#include "tests/lib/test.h"

#include <stdio.h>
#include <stdlib.h>

#define PAGE_MAX (1 << 18)
#define END "<!-- end -->"

/* ---- rows as people read them -------------------------------------------------------------- */

/* Sentences of one form: some rows write them as parts of a list.  A name or address that begins
 * one stays as it is. */
static void put_sentence(struct text *t, const char *doc)
{
	size_t n = strlen(doc), word = strspn(doc, "abcdefghijklmnopqrstuvwxyz");
	bool is_word = word > 0 && strchr(" ,;", doc[word]) != NULL;

	text_printf(t, "%c%s%s", is_word ? doc[0] - 'a' + 'A' : doc[0], doc + 1,
		    doc[n - 1] == '.' ? "" : ".");
}

static void put_default(struct text *t, const struct conf_row *row)
{
	if (row->def == NULL && row->dynamic)
		text_printf(t, "the broker's");
	else if (row->def == NULL)
		text_printf(t, "%s", row->alias || row->type == CONF_I32 ? "required" : "");
	else if (strcmp(row->def, "9223372036854775807") == 0)
		text_printf(t, "no limit");
	else if (row->def[0])
		text_printf(t, "`%s`", row->def);
}

static bool is_for_tests(const struct conf_row *row)
{
	return strncmp(row->name, "internal.", 9) == 0;
}

static void put_conf(struct text *t, const struct conf_row *row, const char *other)
{
	if (is_for_tests(row))
		return;
	text_printf(t, "| `%s`", row->name);
	if (other && *other)
		text_printf(t, "<br>`%s`", other);
	text_printf(t, " | ");
	put_default(t, row);
	text_printf(t, " | ");
	put_sentence(t, row->doc);
	if (row->values)
		text_printf(t, " One of `%s`.", row->values);
	text_printf(t, " |\n");
}

static const char conf_head[] = "| option | default | what it does |\n|---|---|---|\n";

/* ---- the tables ---------------------------------------------------------------------------- */

/* Defaults of topics have a table of their own. */
static bool is_of_topics(const struct conf_row *row)
{
	for (int i = 0; i < topic_conf_n_rows; i++)
		if (topic_conf_rows[i].alias && strcmp(topic_conf_rows[i].alias, row->name) == 0)
			return true;
	return false;
}

static void broker_rows(struct text *t, bool is_dynamic)
{
	struct conf_row rows[BROKER_ROWS_MAX];
	int n = broker_conf_rows(rows);

	text_printf(t, "%s", conf_head);
	for (int i = 0; i < n; i++)
		if (!is_of_topics(&rows[i]) && rows[i].dynamic == is_dynamic)
			put_conf(t, &rows[i], rows[i].alias);
}

static void fixed_rows(struct text *t)
{
	broker_rows(t, false);
}

static void dynamic_rows(struct text *t)
{
	broker_rows(t, true);
}

static void controller_rows(struct text *t)
{
	struct options o;

	options_init(&o);
	text_printf(t, "%s", conf_head);
	for (int i = 0; i < o.n_rows; i++) {
		if (strncmp(o.rows[i].name, "ssl.", 4) == 0)
			continue; /* the broker's table has the same rows */
		if (!is_of_topics(&o.rows[i]) || strcmp(o.rows[i].name, "min.insync.replicas") == 0)
			put_conf(t, &o.rows[i], o.rows[i].alias);
	}
	options_fini(&o);
}

static void topic_rows(struct text *t)
{
	text_printf(t,
		    "| topic's config, and its default in a broker's file | default | what it does "
		    "|\n|---|---|---|\n");
	for (int i = 0; i < topic_conf_n_rows; i++) {
		const struct conf_row *row = &topic_conf_rows[i];
		bool is_same = row->alias && strcmp(row->name, row->alias) == 0;

		put_conf(t, row, is_same ? "" : row->alias);
	}
}

static void group_rows(struct text *t)
{
	text_printf(t, "%s", conf_head);
	for (int i = 0; i < group_conf_n_rows; i++)
		put_conf(t, &group_conf_rows[i], group_conf_rows[i].alias);
}

static void subscription_rows(struct text *t)
{
	text_printf(t, "%s", conf_head);
	for (int i = 0; i < CLIENT_METRICS_CONFIGS; i++)
		put_conf(t, &client_metrics_rows[i], NULL);
}

static void balancer_rows(struct text *t)
{
	text_printf(t, "%s", conf_head);
	for (int i = 0; i < balancer_conf_n_rows; i++)
		put_conf(t, &balancer_conf_rows[i], NULL);
}

static void put_other_default(struct text *t, const struct conf_row *row, enum kafka_status reader)
{
	const struct kafka_option *o = kafka_option_find(str_of(row->name));

	if (!o || o->status != reader || !o->usual || !*o->usual || !row->def ||
	    kafka_option_is_default(o, str_of(row->def)))
		return;
	text_printf(t, "| `%s` | `%s` | `%s` |\n", row->name, row->def, o->usual);
}

static void default_rows(struct text *t)
{
	struct conf_row rows[BROKER_ROWS_MAX];
	int n = broker_conf_rows(rows);
	struct options o;

	text_printf(t, "| option | Weir | Kafka |\n|---|---|---|\n");
	for (int i = 0; i < n; i++)
		put_other_default(t, &rows[i], KAFKA_BROKER);
	options_init(&o);
	for (int i = 0; i < o.n_rows; i++)
		put_other_default(t, &o.rows[i], KAFKA_CONTROLLER);
	options_fini(&o);
}

static bool has_reason(const struct kafka_option *o, const char *why)
{
	return o->why && strcmp(o->why, why) == 0;
}

/* One line for each reason, at the place of the first option that has it. */
static void other_rows(struct text *t)
{
	const struct kafka_option *v = kafka_broker_options;

	text_printf(t, "| reason | options |\n|---|---|\n");
	for (int i = 0; i < kafka_n_broker_options; i++) {
		int first = 0;

		while (v[i].why && !has_reason(&v[first], v[i].why))
			first++;
		if (!v[i].why || first < i)
			continue;
		text_printf(t, "| %s%s |", v[i].status == KAFKA_REFUSED ? "**refused**: " : "",
			    v[i].why);
		for (int k = i; k < kafka_n_broker_options; k++)
			if (has_reason(&v[k], v[i].why))
				text_printf(t, " `%s`", v[k].name);
		text_printf(t, " |\n");
	}
}

static void api_table(struct text *t)
{
	int n;
	const struct api *rows = api_rows(&n);

	text_printf(t, "| API | key | announced | served |\n|---|---|---|---|\n");
	for (int i = 0; i < n; i++)
		for (int k = 0; k < KAFKA_APIS; k++)
			if (kafka_apis[k].key == rows[i].key && rows[i].flags != API_HIDDEN)
				text_printf(t, "| %s | %d | %d to %d | %d to %d |\n",
					    kafka_apis[k].name, rows[i].key,
					    kafka_apis[k].advertised_min, rows[i].max, rows[i].min,
					    rows[i].max);
}

/* ---- pages --------------------------------------------------------------------------------- */

static struct str slurp(const char *path, char *memory)
{
	FILE *f = fopen(path, "r");
	size_t n = f ? fread(memory, 1, PAGE_MAX, f) : 0;

	if (f)
		fclose(f);
	return (struct str){ memory, n };
}

static const char *find(struct str in, const char *what)
{
	return in.n ? memmem(in.at, in.n, what, strlen(what)) : NULL;
}

static void spit(const char *path, struct str before, struct str table, struct str after)
{
	FILE *f = fopen(path, "w");

	ASSERT(f);
	fwrite(before.at, 1, before.n, f);
	fwrite(table.at, 1, table.n, f);
	fwrite(after.at, 1, after.n, f);
	ASSERT(fclose(f) == 0);
}

static void check_table(const char *path, const char *name, void (*rows)(struct text *))
{
	char *memory = mem_alloc(PAGE_MAX), *made = mem_alloc(PAGE_MAX), mark[64];
	struct str page = slurp(path, memory), now;
	const char *begin, *end;
	struct text t;

	snprintf(mark, sizeof(mark), "<!-- rows: %s -->\n", name);
	text_init(&t, made, PAGE_MAX);
	text_printf(&t, "\n");
	rows(&t);
	text_printf(&t, "\n");
	EXPECT(!t.cut);
	begin = find(page, mark);
	if (EXPECT(begin != NULL)) {
		begin += strlen(mark);
		now = (struct str){ begin, (size_t)(page.at + page.n - begin) };
		end = find(now, END);
		now.n = end ? (size_t)(end - begin) : 0;
		if (!str_eq(now, (struct str){ made, t.n }) && !getenv("GOLDEN"))
			FAIL("%s: the table %s is not what the code says: GOLDEN=update make unit "
			     "T=pages",
			     path, name);
		else if (EXPECT(end != NULL) && getenv("GOLDEN"))
			spit(path, (struct str){ page.at, (size_t)(begin - page.at) },
			     (struct str){ made, t.n },
			     (struct str){ end, (size_t)(page.at + page.n - end) });
	}
	mem_free(memory);
	mem_free(made);
}

TEST(options_are_those_of_the_rows)
{
	static const char path[] = "deploy/docs/options.md";

	check_table(path, "broker", fixed_rows);
	check_table(path, "dynamic", dynamic_rows);
	check_table(path, "balancer", balancer_rows);
	check_table(path, "controller", controller_rows);
	check_table(path, "topic", topic_rows);
	check_table(path, "group", group_rows);
	check_table(path, "subscription", subscription_rows);
	check_table(path, "other", other_rows);
}

TEST(defaults_that_differ_from_kafka_are_listed)
{
	check_table("deploy/docs/differences.md", "defaults", default_rows);
}

TEST(apis_are_those_that_are_served)
{
	check_table("deploy/docs/compatibility.md", "apis", api_table);
}
