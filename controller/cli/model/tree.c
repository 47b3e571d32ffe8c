/* tree.c - see tree.h.
 *
 * Every leaf has its text and its JSON from the start, so metadata cat, ls and diff in each format
 * show the same.  The leaves are sorted once; diff walks two sorted lists side by side. */
#include "controller/cli/model/tree.h"
#include "common/meta/mirrors.h"
#include "common/meta/remote_log.h"
#include "common/base/text.h"
#include "common/meta/config/dynamic_conf.h"
#include "controller/cli/base/out.h"

#include <inttypes.h>
#include <stdlib.h>

#define MIN_LEAVES 256

static void leaf(struct tree *t, const char *path, const char *key, const char *text,
		 const char *json)
{
	if (t->n == t->cap) {
		struct tree_leaf *old = t->v;

		t->cap = t->cap ? 2 * t->cap : MIN_LEAVES;
		t->v = arena_must(&t->cli->mem, (size_t)t->cap * sizeof(*t->v));
		if (old)
			memcpy(t->v, old, (size_t)t->n * sizeof(*old));
	}
	t->v[t->n++] = (struct tree_leaf){ path, key, text, json };
}

static void number(struct tree *t, const char *path, const char *key, int64_t value)
{
	const char *text = arena_printf(&t->cli->mem, "%" PRId64, value).at;

	leaf(t, path, key, text, text);
}

static void string(struct tree *t, const char *path, const char *key, struct str value)
{
	/* The worst case of JSON: every byte as \u00xx. */
	size_t cap = 6 * value.n + 8;
	struct text json;

	text_init(&json, arena_must(&t->cli->mem, cap), cap);
	text_json(&json, value);
	leaf(t, path, key, str_null(value) ? "-" : cli_z(t->cli, value), json.at);
}

static void boolean(struct tree *t, const char *path, const char *key, bool value)
{
	leaf(t, path, key, value ? "yes" : "no", value ? "true" : "false");
}

static void ids(struct tree *t, const char *path, const char *key, const struct image_ids *value)
{
	const char *text = text_of_ids(t->cli, value->v, value->n);

	leaf(t, path, key, value->n ? text : "-", arena_printf(&t->cli->mem, "[%s]", text).at);
}

static void configs(struct tree *t, const char *path, const struct image_config *c, int32_t n)
{
	for (int32_t i = 0; i < n; i++)
		string(t, path,
		       arena_printf(&t->cli->mem, "config.%.*s", (int)c[i].name.n, c[i].name.at).at,
		       c[i].value);
}

static void broker_configs(struct tree *t, const char *path, const struct image_config *c,
			   int32_t n)
{
	for (int32_t i = 0; i < n; i++) {
		struct image_config shown = c[i];

		shown.value = dynamic_conf_mask(shown.name, shown.value);
		configs(t, path, &shown, 1);
	}
}

static void uuid(struct tree *t, const char *path, const char *key, struct uuid id)
{
	char text[UUID_TEXT];

	uuid_text(id, text);
	string(t, path, key, str_of(text));
}

static void add_controller(struct tree *t, const struct image *im)
{
	number(t, "/controller", "id", im->controller);
	number(t, "/controller", "epoch", im->controller_epoch);
	number(t, "/controller", "next_producer_id", im->next_producer_id);
}

static void add_broker(struct tree *t, const struct image_broker *b)
{
	const char *path = arena_printf(&t->cli->mem, "/brokers/%d", b->id).at;

	number(t, path, "epoch", b->epoch);
	uuid(t, path, "incarnation", b->incarnation);
	boolean(t, path, "fenced", b->is_fenced);
	boolean(t, path, "held", b->is_held);
	boolean(t, path, "drained", b->is_drained);
	boolean(t, path, "in_controlled_shutdown", b->in_controlled_shutdown);
	string(t, path, "rack", b->rack);
	for (int32_t i = 0; i < b->n_endpoints; i++) {
		const struct image_endpoint *e = &b->endpoints[i];

		string(t, path,
		       arena_printf(&t->cli->mem, "endpoint.%.*s", (int)e->name.n, e->name.at).at,
		       arena_printf(&t->cli->mem, "%.*s://%.*s:%d", (int)e->protocol.n,
				    e->protocol.at, (int)e->host.n, e->host.at, e->port));
	}
	for (int32_t i = 0; i < b->n_log_dirs; i++)
		uuid(t, path, arena_printf(&t->cli->mem, "log_dir.%d", i).at, b->log_dirs[i]);
	broker_configs(t, path, b->configs, b->n_configs);
}

static void add_partition(struct tree *t, const char *topic, const struct image_partition *p,
			  int32_t i)
{
	const char *path = arena_printf(&t->cli->mem, "%s/%d", topic, i).at;

	number(t, path, "leader", p->leader);
	number(t, path, "leader_epoch", p->leader_epoch);
	number(t, path, "partition_epoch", p->partition_epoch);
	ids(t, path, "replicas", &p->replicas);
	ids(t, path, "isr", &p->isr);
	ids(t, path, "elr", &p->elr);
	ids(t, path, "last_known_elr", &p->last_known_elr);
	ids(t, path, "adding", &p->adding);
	ids(t, path, "removing", &p->removing);
	boolean(t, path, "recovering", p->is_recovering);
	if (!p->mirroring.was_copy)
		return;
	boolean(t, path, "copy", p->mirroring.is_copy);
	number(t, path, "copied_end", p->mirroring.copied_end);
}

static void add_remote_log(struct tree *t, const char *topic, const struct remote_log *r)
{
	const char *path = arena_printf(&t->cli->mem, "%s/%d", topic, r->partition).at;

	number(t, path, "remote_start", r->start);
	number(t, path, "remote_end", r->end);
	number(t, path, "remote_segments", r->n_segments);
}

static void add_topic(struct tree *t, const struct image *im, const struct image_topic *topic)
{
	const char *path =
		arena_printf(&t->cli->mem, "/topics/%.*s", (int)topic->name.n, topic->name.at).at;

	uuid(t, path, "id", topic->id);
	number(t, path, "partitions", topic->n_partitions);
	if (topic->mirror != NULL) {
		string(t, path, "mirror", topic->mirror->mirror);
		string(t, path, "mirror_state", str_of(mirror_state_name(topic->mirror->state)));
	}
	configs(t, path, topic->configs, topic->n_configs);
	for (int32_t i = 0; i < topic->n_partitions; i++)
		add_partition(t, path, image_partition(topic, i), i);
	REMOTE_LOGS_FOR (r, im, topic->id)
		if (r->is_open)
			add_remote_log(t, path, r);
}

static void add_mirror(struct tree *t, const Weir__MirrorRecord *m)
{
	const char *path = arena_printf(&t->cli->mem, "/mirrors/%s", m->name).at;

	for (size_t i = 0; i < m->n_bootstrap; i++)
		string(t, path, arena_printf(&t->cli->mem, "source.%zu", i).at,
		       str_of(m->bootstrap[i]));
	string(t, path, "source_cluster_id", str_of(m->source_cluster_id));
	string(t, path, "security", str_of(m->security));
	string(t, path, "topics", str_of(m->topics));
	string(t, path, "excluded_topics", str_of(m->excluded_topics));
	string(t, path, "groups", str_of(m->groups));
	boolean(t, path, "copies_acls", m->copies_acls);
	boolean(t, path, "copies_quotas", m->copies_quotas);
	boolean(t, path, "follows_deletions", m->follows_deletions);
	number(t, path, "bytes_per_second", m->bytes_per_second);
	number(t, path, "replication_factor", m->replication_factor);
	boolean(t, path, "paused", m->is_paused);
	boolean(t, path, "ended", m->is_ended);
}

static int compare(const void *a, const void *b)
{
	return tree_order(a, b);
}

void tree_of(struct tree *t, struct cli *cli, const struct image *im)
{
	*t = (struct tree){ .cli = cli };
	add_controller(t, im);
	for (int32_t i = 0; i < im->n_brokers; i++)
		add_broker(t, im->brokers[i]);
	for (int32_t i = 0; i < im->n_topics; i++)
		add_topic(t, im, image_topic_at(im, i));
	for (int32_t i = 0; i < meta_rows_n(im->mirrors); i++)
		add_mirror(t, mirror_at(im, i));
	broker_configs(t, "/configs/brokers", im->broker_configs, im->n_broker_configs);
	for (int32_t i = 0; i < im->n_groups; i++)
		configs(t,
			arena_printf(&cli->mem, "/configs/groups/%.*s",
				     (int)image_group_at(im, i)->name.n,
				     image_group_at(im, i)->name.at)
				.at,
			image_group_at(im, i)->configs, image_group_at(im, i)->n_configs);
	for (int32_t i = 0; i < im->n_subscriptions; i++)
		configs(t,
			arena_printf(&cli->mem, "/configs/client-metrics/%s",
				     image_subscription_at(im, i)->name.at)
				.at,
			image_subscription_at(im, i)->configs,
			image_subscription_at(im, i)->n_configs);
	for (int32_t i = 0; i < im->n_features; i++)
		number(t, "/features", cli_z(cli, im->features[i].name), im->features[i].level);
	qsort(t->v, (size_t)t->n, sizeof(*t->v), compare);
}

bool tree_is_below(const char *path, const char *top)
{
	size_t n = strlen(top);

	while (n && top[n - 1] == '/')
		n--;
	return strncmp(path, top, n) == 0 && (path[n] == '\0' || path[n] == '/');
}

int tree_order(const struct tree_leaf *a, const struct tree_leaf *b)
{
	/* Partition 10 comes after partition 9. */
	int d = strverscmp(a->path, b->path);

	return d ? d : strcmp(a->key, b->key);
}
