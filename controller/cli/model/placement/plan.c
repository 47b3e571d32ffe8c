/* plan.c - plans in files: Kafka's JSON, and the order of a plan. */
#include "controller/cli/model/placement/plan.h"
#include "controller/cli/base/files.h"
#include "controller/cli/base/out.h"
#include "common/base/json_read.h"

#include <stdio.h>
#include <stdlib.h>

#define MIN_ITEMS 64

static int read_json(struct cli *cli, const char *path, struct json_value **out)
{
	struct str text;
	enum err e = file_read_text(cli, path, &text);
	size_t at;

	if (e)
		return cli_fail(cli, e == ERR_NOT_FOUND ? CLI_MISSING : CLI_FAILED, "%s: %s", path,
				e == ERR_NOT_FOUND ? "no such file" : err_text(e));
	if (json_read(&cli->mem, text, out, &at))
		return cli_fail(cli, CLI_USAGE, "%s, byte %zu: invalid JSON", path, at);
	return CLI_OK;
}

static struct plan_item *item(struct cli *cli, struct plan *p)
{
	if (p->n == p->cap) {
		struct plan_item *old = p->v;

		p->cap = p->cap ? 2 * p->cap : MIN_ITEMS;
		p->v = arena_must(&cli->mem, (size_t)p->cap * sizeof(*p->v));
		if (old)
			memcpy(p->v, old, (size_t)p->n * sizeof(*old));
	}
	return &p->v[p->n++];
}

/* Says which item of the file it is about. */
static int bad_item(struct cli *cli, const char *path, const struct plan_item *i, const char *why)
{
	if (str_null(i->topic))
		return cli_fail(cli, CLI_USAGE, "%s, partitions[%d]: %s", path, i->at, why);
	return cli_fail(cli, CLI_USAGE, "%s, partitions[%d], topic %.*s: %s", path, i->at,
			(int)i->topic.n, i->topic.at, why);
}

static bool is_id(const struct json_value *v)
{
	return v && v->kind == JSON_INT && v->number >= 0 && v->number <= INT32_MAX;
}

static int read_replicas(struct cli *cli, const char *path, const struct json_value *list,
			 struct plan_item *i)
{
	if (list->kind != JSON_LIST)
		return bad_item(cli, path, i, "\"replicas\" must be a list of broker ids: [1,2,3]");
	if (list->n > IMAGE_REPLICAS_MAX)
		return bad_item(cli, path, i, "a partition has at most 16 replicas");
	for (const struct json_value *v = list->first; v; v = v->next) {
		if (!is_id(v))
			return bad_item(cli, path, i,
					"an entry of \"replicas\" is not a broker id");
		i->replicas.v[i->replicas.n++] = (int32_t)v->number;
	}
	return CLI_OK;
}

/* "any", as Kafka's tool writes it, leaves the choice to the broker. */
static int read_dirs(struct cli *cli, const char *path, const struct json_value *list,
		     struct plan_item *i)
{
	int n = 0;

	if (list->kind != JSON_LIST || list->n != i->replicas.n)
		return bad_item(cli, path, i,
				"\"log_dirs\" needs one directory, or \"any\", for each replica");
	i->dirs = arena_must(&cli->mem, (size_t)(list->n + 1) * sizeof(*i->dirs));
	for (const struct json_value *v = list->first; v; v = v->next) {
		if (v->kind != JSON_TEXT || (v->text.at[0] != '/' && !str_eq(v->text, STR("any"))))
			return bad_item(
				cli, path, i,
				"a directory in \"log_dirs\" must be an absolute path, or \"any\"");
		i->dirs[n++] = str_eq(v->text, STR("any")) ? (struct str){ NULL, 0 } : v->text;
	}
	return CLI_OK;
}

/* Kafka's tool ignores it, too.  True: there is one. */
static bool warn_of_unknown_key(struct cli *cli, const char *path, const struct json_value *item)
{
	for (const struct json_value *v = item->first; v; v = v->next) {
		if (str_eq(v->key, STR("topic")) || str_eq(v->key, STR("partition")) ||
		    str_eq(v->key, STR("replicas")) || str_eq(v->key, STR("log_dirs")))
			continue;
		fprintf(stderr,
			"warning: %s: \"%s\" is ignored; the keys of a partition are topic, "
			"partition, replicas and log_dirs\n",
			path, text_of_user_str(cli, v->key));
		return true;
	}
	return false;
}

static int read_item(struct cli *cli, const char *path, const struct json_value *from, int at,
		     struct plan *out)
{
	const struct json_value *topic = json_member(from, "topic"),
				*partition = json_member(from, "partition"),
				*replicas = json_member(from, "replicas"),
				*dirs = json_member(from, "log_dirs");
	struct plan_item *i = item(cli, out);
	int code = CLI_OK;

	i->at = at;
	if (!topic || topic->kind != JSON_TEXT)
		return bad_item(cli, path, i, "there is no \"topic\" with a name");
	i->topic = topic->text;
	if (!is_id(partition))
		return bad_item(cli, path, i, "there is no \"partition\" with a number");
	i->partition = (int32_t)partition->number;
	/* Kafka's file for a cancel may leave the list out; whoever needs one says so. */
	i->has_replicas = replicas != NULL;
	if (replicas)
		code = read_replicas(cli, path, replicas, i);
	return !code && replicas && dirs ? read_dirs(cli, path, dirs, i) : code;
}

static int find_doubles(struct cli *cli, const char *path, const struct plan *p)
{
	for (int i = 1; i < p->n; i++) {
		const struct plan_item *a = &p->v[i - 1], *b = &p->v[i];

		if (a->partition == b->partition && str_eq(a->topic, b->topic))
			return cli_fail(cli, CLI_USAGE,
					"%s: %.*s-%d appears twice, in partitions[%d] and "
					"partitions[%d]; remove one of them",
					path, (int)a->topic.n, a->topic.at, a->partition,
					a->at < b->at ? a->at : b->at,
					a->at < b->at ? b->at : a->at);
	}
	return CLI_OK;
}

int plan_read(struct cli *cli, const char *path, struct plan *out)
{
	const struct json_value *partitions;
	struct json_value *root;
	int code = read_json(cli, path, &root), n = 0;

	*out = (struct plan){ .kind = PLAN_LISTED };
	if (code)
		return code;
	partitions = json_member(root, "partitions");
	if (!partitions || partitions->kind != JSON_LIST)
		return cli_fail(cli, CLI_USAGE, "%s: there is no list \"partitions\"", path);
	for (const struct json_value *v = partitions->first; v; v = v->next)
		if ((code = read_item(cli, path, v, n++, out)))
			return code;
	for (const struct json_value *v = partitions->first; v; v = v->next)
		if (warn_of_unknown_key(cli, path, v))
			break;
	/* What goes through a plan topic by topic (throttles, printing) relies on the order. */
	plan_sort(out);
	return find_doubles(cli, path, out);
}

int plan_read_topics(struct cli *cli, const char *path, const char ***names, int *n)
{
	const struct json_value *topics;
	struct json_value *root;
	int code = read_json(cli, path, &root);

	*n = 0;
	if (code)
		return code;
	topics = json_member(root, "topics");
	*names = arena_must(&cli->mem, (size_t)(topics ? topics->n + 1 : 1) * sizeof(**names));
	for (const struct json_value *v = topics ? topics->first : NULL; v; v = v->next) {
		const struct json_value *name = json_member(v, "topic");

		if (!name || name->kind != JSON_TEXT)
			return cli_fail(cli, CLI_USAGE,
					"%s, topics[%d]: there is no \"topic\" with a name", path,
					*n);
		(*names)[(*n)++] = cli_z(cli, name->text);
	}
	return *n ? CLI_OK
		  : cli_fail(cli, CLI_USAGE, "%s: the list \"topics\" is missing or empty", path);
}

void plan_add(struct cli *cli, struct plan *p, struct str topic, int32_t partition,
	      const struct image_partition *now, const struct image_ids *replicas)
{
	struct plan_item *i = item(cli, p);

	i->topic = topic;
	i->partition = partition;
	i->has_replicas = true;
	i->replicas = *replicas;
	i->planned_from = image_targets(now);
	plan_compare(i, now);
}

void plan_compare(struct plan_item *i, const struct image_partition *now)
{
	struct image_ids targets = image_targets(now);

	i->old = image_ids_without(&now->replicas, &now->adding);
	i->is_under_way =
		image_is_moving(now) && i->replicas.n == targets.n &&
		memcmp(i->replicas.v, targets.v, (size_t)targets.n * sizeof(targets.v[0])) == 0;
}

static int by_partition(const void *a, const void *b)
{
	const struct plan_item *x = a, *y = b;
	int d = str_cmp(x->topic, y->topic);

	return d ? d : (x->partition > y->partition) - (x->partition < y->partition);
}

void plan_sort(struct plan *p)
{
	if (p->n)
		qsort(p->v, (size_t)p->n, sizeof(*p->v), by_partition);
}

const struct plan_item *plan_find_sorted(const struct plan *p, struct str topic, int32_t partition)
{
	struct plan_item key = { .topic = topic, .partition = partition };

	return p->n ? bsearch(&key, p->v, (size_t)p->n, sizeof(*p->v), by_partition) : NULL;
}

bool plan_has(const struct plan *p, struct str topic, int32_t partition)
{
	for (int i = 0; i < p->n; i++)
		if (p->v[i].partition == partition && str_eq(p->v[i].topic, topic))
			return true;
	return false;
}

bool plan_adds_replica(const struct plan_item *item)
{
	return !item->is_under_way && image_ids_without(&item->replicas, &item->old).n > 0;
}
