/* Configs of topics and brokers: IncrementalAlterConfigs, and the older call that replaces them
 * all.
 *
 * A resource is all or nothing: its operations are worked out on a copy of its overrides, the
 * result is checked against the rows of topic_conf, and only differences become records. */
#include <stdio.h>

#include "common/base/conf/placeholder.h"
#include "common/base/map.h"
#include "common/base/text.h"
#include "common/meta/config/balancer_conf.h"
#include "common/meta/config/client_metrics.h"
#include "common/meta/config/dynamic_conf.h"
#include "common/meta/config/group_conf.h"
#include "common/meta/config/kafka_options.h"
#include "common/meta/config/tls_options.h"
#include "controller/core/ctl_internal.h"
#include "controller/core/ctl_mirror.h"
#include "controller/core/ctl_tier.h"
#include "controller/core/decide.h"

/* There are some forty topic configs; the rest is room for brokers' own. */
#define OVERRIDES_MAX 256
#define GROUPS_MAX 10000
#define SUBSCRIPTIONS_MAX 100
#define MIN_ISR "min.insync.replicas"
#define NO_PLACEHOLDERS                                                                            \
	"%.255s has a placeholder ${PROVIDER:...}, which is resolved only when a node starts: "    \
	"give "                                                                                    \
	"the value itself, or set the option in the node's file."

struct override {
	struct str name, value; /* value null: removed */
	bool is_touched, is_written;
};
struct edit {
	struct ctl_result *r;
	const Weir__AlterConfigsResource *m;
	const struct image_topic *topic; /* NULL: broker configs, or */
	bool is_group;
	const struct image_config *now;
	int32_t n_now;
	struct override v[OVERRIDES_MAX];
	int32_t n;
	struct kerr_why why;
};

static struct kerr_why alter_resource(struct ctl_result *, const Weir__AlterConfigsResource *);
static bool find_resource(struct edit *);
static bool find_group(struct edit *);
static struct kerr_why finish_group(struct edit *);
static bool find_subscription(struct edit *);
static struct kerr_why finish_subscription(struct edit *);
static bool apply_op(struct edit *, const Weir__AlterConfig *);
static bool edit_list(struct edit *, struct override *, const Weir__AlterConfig *);
static struct kerr_why check_touched(struct edit *);
static struct kerr_why check_effects(const struct edit *);
static struct kerr_why finish(struct edit *);
static void write_differences(struct edit *);
static struct kerr_why check_edit(const struct edit *, struct topic_conf);
static const struct conf_row *row_of(const struct edit *, struct str name);

#define WHY(...) because(e->r, __VA_ARGS__)

static const bool *find_duplicate_resources(struct ctl_result *r, const Weir__AlterConfigs *m)
{
	struct str *keys = arena_must(r->arena, m->n_resources * sizeof(*keys));

	for (size_t i = 0; i < m->n_resources; i++)
		keys[i] = arena_printf(r->arena, "%d/%s", m->resources[i]->type,
				       m->resources[i]->name);
	return find_duplicates(r, keys, m->n_resources);
}

/* Resources are independent: one that is refused leaves the others to succeed. */
void decide_alter_configs(struct ctl_result *r, const struct ctl_cmd *cmd)
{
	const Weir__AlterConfigs *m = cmd->alter_configs;
	Weir__ConfigResults *out = arena_must(r->arena, sizeof(*out));
	const bool *is_duplicate;

	if (refuse_too_many(r, m->n_resources, REQUEST_RESOURCES_MAX, "resources"))
		return;
	*out = (Weir__ConfigResults)WEIR__CONFIG_RESULTS__INIT;
	out->resources = arena_must(r->arena, m->n_resources * sizeof(*out->resources) + 1);
	out->n_resources = m->n_resources;
	is_duplicate = find_duplicate_resources(r, m);
	for (size_t i = 0; i < m->n_resources; i++) {
		Weir__ConfigResult *one = out->resources[i] = arena_must(r->arena, sizeof(*one));
		struct kerr_why w = is_duplicate[i]
					    ? because(r, KERR_INVALID_REQUEST,
						      "Each resource must appear at most once.")
					    : alter_resource(r, m->resources[i]);

		if (refuse_too_large(r))
			return;
		*one = (Weir__ConfigResult)WEIR__CONFIG_RESULT__INIT;
		one->type = m->resources[i]->type;
		one->name = zdup(r, str_of(m->resources[i]->name));
		one->code = (int32_t)w.code;
		one->message = w.message;
	}
	/* An unclean election that was only tried out is not one that an operator should hear
	 * of. */
	if (m->has_validate_only && m->validate_only)
		r->n_records = r->n_unclean = 0;
	r->reply.body_case = WEIR__RESPONSE__BODY_CONFIGS;
	r->reply.configs = out;
}

/* The overrides as they are, then each operation on them in turn, then one check of the outcome.
 * replace_all (the older AlterConfigs, API 33) starts from nothing instead. */
static struct kerr_why alter_resource(struct ctl_result *r, const Weir__AlterConfigsResource *m)
{
	struct edit edit = { .r = r, .m = m }, *e = &edit;

	if (!find_resource(e))
		return e->why;
	if (e->n_now + (int64_t)e->m->n_configs > OVERRIDES_MAX)
		return WHY(KERR_INVALID_CONFIG, "More than %d configs for one resource.",
			   OVERRIDES_MAX);
	/* A replaced override stays in the list, without a value: the difference is what removes
	 * it. */
	for (int32_t i = 0; i < e->n_now; i++) {
		bool is_replaced = e->m->has_replace_all && e->m->replace_all;

		e->v[e->n] = (struct override){ .name = e->now[i].name };
		e->v[e->n++].value = is_replaced ? (struct str){ NULL, 0 } : e->now[i].value;
	}
	for (size_t i = 0; i < e->m->n_configs; i++)
		if (!apply_op(e, e->m->configs[i]))
			return e->why;
	if (e->m->type == IMAGE_CLIENT_METRICS)
		return finish_subscription(e);
	return e->is_group ? finish_group(e) : finish(e);
}

static bool is_of_cluster(const struct edit *e)
{
	return e->topic == NULL && !e->is_group && e->m->name[0] == 0;
}

/* Taken back means back to the default, and that is what a new topic would get.  Else the older
 * AlterConfigs, in which a client that never heard of our default names the one config it wants to
 * change, would lower min.insync.replicas to 1 without a word; for one topic or, at the level of
 * the cluster, for all that say nothing themselves.
 *
 * The default is written in place of the removal, or before it: between two records no leader may
 * see a lower minimum than before and after. */
static void take_back_min_isr(struct edit *e, const struct image *im)
{
	int32_t want = 0;

	if (e->topic != NULL && !has_cluster_min_isr(im))
		want = safe_min_isr(e->r, image_partition(e->topic, 0)->replicas.n);
	if (want > 1)
		emit_min_isr_default(e->r, e->topic->name, want);
	for (int32_t i = 0; i < e->n; i++)
		e->v[i].is_written |= want > 1 && str_eq(e->v[i].name, STR(MIN_ISR));
	for (int32_t i = 0; is_of_cluster(e) && i < im->n_topics; i++) {
		const struct image_topic *t = image_topic_at(im, i);

		want = safe_min_isr(e->r, image_partition(t, 0)->replicas.n);
		if (want > 1 && str_null(image_topic_config(t, STR(MIN_ISR))))
			emit_min_isr_default(e->r, t->name, want);
	}
}

/* What is set for the cluster takes the place of the topics' defaults. */
static void drop_min_isr_defaults(struct edit *e, const struct image *im)
{
	for (int32_t i = 0; i < im->n_topics; i++)
		if (!str_null(image_topic_default(image_topic_at(im, i), STR(MIN_ISR))))
			emit_min_isr_default(e->r, image_topic_at(im, i)->name, 0);
}

/* With --bootstrap-controller, kafka-reassign-partitions clears throttles on controllers, too. */
static bool deletes_from_voter(const struct image *im, const Weir__AlterConfigsResource *m,
			       int32_t id)
{
	for (size_t i = 0; i < m->n_configs; i++)
		if (m->configs[i]->op != WEIR__CONFIG_OP__CONFIG_DELETE)
			return false;
	for (int32_t i = 0; i < im->n_voters; i++)
		if (im->voters[i].id == id)
			return true;
	return false;
}

/* Writes what differs; true: min.insync.replicas is another one, for all topics perhaps. */
static bool write_all(struct edit *e)
{
	const struct image *im = view(e->r);
	bool had = false, has = false;

	for (int32_t i = 0; i < e->n_now; i++)
		had |= str_eq(e->now[i].name, STR(MIN_ISR));
	for (int32_t i = 0; i < e->n; i++)
		has |= str_eq(e->v[i].name, STR(MIN_ISR)) && !str_null(e->v[i].value);
	/* In several batches, a failover could leave some topics with the former minimum. */
	if (had != has && is_of_cluster(e))
		e->r->size_remedy =
			"adding or removing the cluster's " MIN_ISR " changes every topic "
			"that does not set its own: set it on topics first, and remove it "
			"from them afterwards";
	if (had && !has)
		take_back_min_isr(e, im);
	write_differences(e);
	if (has && is_of_cluster(e))
		drop_min_isr_defaults(e, im);
	return had || has;
}

/* Topic by name, broker by id, every broker by the empty name. */
static bool find_resource(struct edit *e)
{
	const struct image *im = view(e->r);
	struct str name = str_of(e->m->name);
	const struct image_broker *b;
	int32_t id;

	if (e->m->type == IMAGE_TOPIC) {
		e->topic = image_topic_named(im, name);
		if (e->topic == NULL) {
			e->why = WHY(KERR_UNKNOWN_TOPIC_OR_PARTITION,
				     "The topic '%s' does not exist.", e->m->name);
			return false;
		}
		e->now = e->topic->configs;
		e->n_now = e->topic->n_configs;
		return true;
	}
	if (e->m->type == IMAGE_GROUP)
		return find_group(e);
	if (e->m->type == IMAGE_CLIENT_METRICS)
		return find_subscription(e);
	if (e->m->type != IMAGE_BROKER) {
		e->why = WHY(KERR_INVALID_REQUEST,
			     "Configs of resource type %d cannot be altered; 2 is topic, 4 is "
			     "broker, 16 is client metrics, 32 is group.",
			     e->m->type);
		return false;
	}
	e->now = im->broker_configs;
	e->n_now = im->n_broker_configs;
	if (name.n == 0)
		return true;
	if (parse_i32(name, &id) != ERR_OK) {
		e->why = WHY(KERR_INVALID_REQUEST,
			     "'%s' is not a broker id; an empty name means every broker.",
			     e->m->name);
		return false;
	}
	b = image_broker(im, id);
	if (b == NULL && deletes_from_voter(im, e->m, id))
		return false; /* no error, and nothing to do */
	if (b == NULL) {
		e->why = WHY(KERR_BROKER_ID_NOT_REGISTERED, "No broker with id %d is registered.",
			     id);
		return false;
	}
	e->now = b->configs;
	e->n_now = b->n_configs;
	return true;
}

/* A group may have configs before it has members, and when it has none any more. */
static bool find_group(struct edit *e)
{
	const struct image *im = view(e->r);
	const struct image_group *g = image_group(im, str_of(e->m->name));

	if (e->m->name[0] == 0)
		e->why = WHY(KERR_INVALID_REQUEST, "The group name is empty.");
	else if (image_feature(im, STR("group.version")) < 1 &&
		 image_feature(im, STR("share.version")) < 1)
		e->why = WHY(
			KERR_INVALID_REQUEST,
			"Group configs need group.version 1 or later: upgrade that feature first.");
	else if (!g && im->n_groups >= GROUPS_MAX)
		e->why = WHY(KERR_INVALID_REQUEST, "More than %d groups with configs.", GROUPS_MAX);
	else
		e->is_group = true;
	e->now = g ? g->configs : NULL;
	e->n_now = g ? g->n_configs : 0;
	return e->is_group;
}

static bool find_subscription(struct edit *e)
{
	const struct image *im = view(e->r);
	const struct image_group *s = image_subscription(im, str_of(e->m->name));

	if (e->m->name[0] == 0 || (!s && strlen(e->m->name) > NAME_MAX))
		e->why = WHY(KERR_INVALID_REQUEST, "A subscription's name has 1 to %d bytes.",
			     NAME_MAX);
	else if (!s && im->n_subscriptions >= SUBSCRIPTIONS_MAX)
		e->why = WHY(KERR_INVALID_REQUEST,
			     "There are %d client metrics subscriptions already: delete one first.",
			     im->n_subscriptions);
	e->now = s ? s->configs : NULL;
	e->n_now = s ? s->n_configs : 0;
	return e->why.code == KERR_NONE;
}

/* The error codes are Kafka's. */
static struct kerr_why finish_subscription(struct edit *e)
{
	char text[512];

	for (int32_t i = 0; i < e->n; i++) {
		enum err wrong = ERR_OK;

		if (e->v[i].is_touched && !str_null(e->v[i].value))
			wrong = client_metrics_check(e->v[i].name, e->v[i].value, text,
						     sizeof(text));
		if (wrong)
			return WHY(wrong == ERR_INVALID ? KERR_INVALID_CONFIG
							: KERR_INVALID_REQUEST,
				   "%s", text);
	}
	write_differences(e);
	return (struct kerr_why){ KERR_NONE, NULL };
}

/* Kafka refuses two operations on one key in a request, because their order would matter. */
static bool apply_op(struct edit *e, const Weir__AlterConfig *op)
{
	struct str name = str_of(op->name);
	struct override *o = NULL;

	for (int32_t i = 0; i < e->n && o == NULL; i++)
		if (str_eq(e->v[i].name, name))
			o = &e->v[i];
	if (o != NULL && o->is_touched) {
		e->why = WHY(KERR_INVALID_REQUEST, "Error due to duplicate config keys: %s",
			     op->name);
		return false;
	}
	if (o == NULL) {
		o = &e->v[e->n++];
		*o = (struct override){ .name = name };
	}
	o->is_touched = true;
	if (op->op == WEIR__CONFIG_OP__CONFIG_DELETE) {
		o->value = (struct str){ NULL, 0 };
		return true;
	}
	if (name.n == 0 || op->value == NULL) {
		e->why = WHY(KERR_INVALID_REQUEST, "Null value not supported for : %s", op->name);
		return false;
	}
	if (name.n > NAME_MAX || strlen(op->value) > TEXT_MAX) {
		e->why = WHY(KERR_INVALID_CONFIG,
			     "A config's name has at most %d bytes and its value %d.", NAME_MAX,
			     TEXT_MAX);
		return false;
	}
	if (op->op != WEIR__CONFIG_OP__CONFIG_SUBTRACT && placeholder_is_in(str_of(op->value))) {
		e->why = WHY(KERR_INVALID_CONFIG, NO_PLACEHOLDERS, op->name);
		return false;
	}
	if (op->op == WEIR__CONFIG_OP__CONFIG_SET) {
		o->value = str_of(op->value);
		return true;
	}
	return edit_list(e, o, op);
}

static void print_list_without(struct text *out, struct str list, struct str omitted, uint64_t seed)
{
	struct strmap set;
	struct str one;

	strmap_init(&set, seed);
	while (omitted.n > 0 && str_cut(&omitted, ',', &one))
		strmap_put(&set, str_trim(one), &set);
	while (list.n > 0 && str_cut(&list, ',', &one)) {
		one = str_trim(one);
		if (!strmap_find(&set, one))
			text_printf(out, "%s%.*s", out->n > 0 ? "," : "", (int)one.n, one.at);
	}
	strmap_fini(&set);
}

/* APPEND and SUBTRACT work on lists, from the override or, without one, from the default. */
static bool edit_list(struct edit *e, struct override *o, const Weir__AlterConfig *op)
{
	const struct conf_row *row = row_of(e, o->name);
	struct str have = o->value, rest = str_of(op->value), one;
	char *at;
	struct text t;
	size_t cap;

	if (row == NULL || row->type != CONF_LIST) {
		e->why = WHY(
			KERR_INVALID_CONFIG, "Can't %s to key %s because its type is not LIST.",
			op->op == WEIR__CONFIG_OP__CONFIG_APPEND ? "APPEND" : "SUBTRACT", op->name);
		return false;
	}
	if (str_null(have))
		have = str_of(row->def);
	cap = have.n + rest.n + 2;
	at = arena_must(e->r->arena, cap);
	text_init(&t, at, cap);
	/* APPEND first takes out what it will add: an element that is there already is not there
	 * twice, which also makes the request the same when it comes again. */
	print_list_without(&t, have, rest, e->r->cmd->seed);
	while (op->op == WEIR__CONFIG_OP__CONFIG_APPEND && rest.n > 0 && str_cut(&rest, ',', &one))
		text_printf(&t, "%s%.*s", t.n > 0 ? "," : "", (int)str_trim(one).n,
			    str_trim(one).at);
	ASSERT(!t.cut);
	o->value = (struct str){ t.at, t.n };
	if (t.n > TEXT_MAX)
		e->why = WHY(KERR_INVALID_CONFIG, "The list of %s would have more than %d bytes.",
			     op->name, TEXT_MAX);
	return t.n <= TEXT_MAX;
}

/* A broker knows a topic config under the broker's name for it; besides, some options of its own
 * (dynamic_conf.h). */
static const struct conf_row *row_of(const struct edit *e, struct str name)
{
	if (e->m->type == IMAGE_CLIENT_METRICS)
		return conf_find(client_metrics_rows, CLIENT_METRICS_CONFIGS, name);
	if (e->is_group)
		return group_conf_row(name);
	if (e->topic != NULL)
		return topic_conf_row(name);
	for (int i = 0; i < topic_conf_n_rows; i++)
		if (topic_conf_rows[i].alias != NULL &&
		    str_eq(str_of(topic_conf_rows[i].alias), name))
			return &topic_conf_rows[i];
	return dynamic_conf_row(name);
}

static enum err check_value(const struct edit *e, const struct conf_row *row,
			    const struct override *o, char *why, size_t cap)
{
	bool is_own = e->topic == NULL && row == dynamic_conf_row(o->name);

	if (is_own)
		return dynamic_conf_check(row, o->value, why, cap);
	if (row != NULL && topic_conf_is_shared(row) && e->topic == NULL && e->m->name[0] != 0) {
		snprintf(why, cap,
			 "%s must be the same on every broker: set it for a topic, or as the "
			 "default of the cluster (broker \"\")",
			 row->name);
		return ERR_INVALID;
	}
	if (e->topic == NULL)
		return topic_conf_check_default(o->name, o->value, why, cap);
	return topic_conf_check(row != NULL ? str_of(row->name) : o->name, o->value, why, cap);
}

/* Only a change is checked, so a policy that an older version accepted blocks no other config. */
static struct kerr_why check_required_configs(const struct edit *e)
{
	struct kerr_why why = { KERR_NONE, NULL };

	for (int32_t i = 0; e->topic != NULL && why.code == KERR_NONE && i < e->n; i++)
		if (!str_eq(e->v[i].value, image_topic_config(e->topic, e->v[i].name)))
			why = check_internal_config(e->r, e->topic->name, e->v[i].name,
						    e->v[i].value);
	return why;
}

/* A value that stays is no change, so a tool that repeats all configs can still set a local one. */
static struct kerr_why check_copied_configs(const struct edit *e)
{
	struct kerr_why why = { KERR_NONE, NULL };

	for (int32_t i = 0; e->topic != NULL && why.code == KERR_NONE && i < e->n; i++)
		if (!str_eq(e->v[i].value, image_topic_config(e->topic, e->v[i].name)))
			why = check_mirror_config(e->r, e->topic, e->v[i].name);
	return why;
}

static struct kerr_why check_tiering(const struct edit *e, const struct topic_conf *was)
{
	struct topic_conf conf;

	if (e->topic == NULL)
		return (struct kerr_why){ KERR_NONE, NULL };
	topic_conf_of(&e->r->ctl->options->topic, view(e->r), -1, NULL, &conf);
	conf.is_compacted &= !was->ignores_compaction;
	for (int32_t i = 0; i < e->n; i++)
		if (!str_null(e->v[i].value))
			topic_conf_set(&conf, e->v[i].name, e->v[i].value);
	return check_tier_configs(e->r, e->topic, &conf);
}

/* Allowing unclean elections is acted on at once, as in Kafka: that is why it was set; and so is
 * another min.insync.replicas, before a leader hears of it. */
static struct kerr_why finish(struct edit *e)
{
	const struct topic_conf *fixed = &e->r->ctl->options->topic;
	struct kerr_why touched = check_touched(e), why;
	struct topic_conf was, conf;
	const struct image *im;
	bool has_min;

	if (touched.code != KERR_NONE)
		return touched;
	topic_conf_of(fixed, view(e->r), -1, e->topic, &was);
	if ((why = check_effects(e)).code != KERR_NONE ||
	    (why = check_edit(e, was)).code != KERR_NONE ||
	    (why = check_tiering(e, &was)).code != KERR_NONE ||
	    (why = check_required_configs(e)).code != KERR_NONE ||
	    (why = check_copied_configs(e)).code != KERR_NONE)
		return why;
	/* Rows of view() live until the next record is emitted, so after each of the following
	 * steps the topic is looked up again. */
	has_min = write_all(e);
	im = view(e->r);
	if (e->topic != NULL)
		e->topic = image_topic_named(im, str_of(e->m->name));
	topic_conf_of(fixed, im, -1, e->topic, &conf);
	if (has_min) {
		refresh_elr(e->r, im, e->topic, "min.insync.replicas changed");
		im = view(e->r);
		if (e->topic != NULL)
			e->topic = image_topic_named(im, str_of(e->m->name));
	}
	if (conf.unclean_election && !was.unclean_election)
		elect_leaderless(e->r, im, e->topic, "unclean.leader.election.enable was set");
	if (e->topic == NULL)
		return touched;
	return (struct kerr_why){
		KERR_NONE, config_warning(e->r, &conf, image_partition(e->topic, 0)->replicas.n)
	};
}

static struct kerr_why finish_group(struct edit *e)
{
	char text[512];

	for (int32_t i = 0; i < e->n; i++)
		if (e->v[i].is_touched && !str_null(e->v[i].value) &&
		    group_conf_check(e->v[i].name, e->v[i].value, text, sizeof(text)) != ERR_OK)
			return WHY(KERR_INVALID_CONFIG, "%s", text);
	write_differences(e);
	return (struct kerr_why){ KERR_NONE, NULL };
}

static struct kerr_why explain_idle(struct edit *e, struct str name, const char *excuse)
{
	const struct conf_row *of_topics = topic_conf_row(name);

	if (of_topics && of_topics->alias && !str_eq(name, str_of(of_topics->alias)))
		return WHY(KERR_NONE,
			   "%s is kept, but has no effect: that is its name on topics; on brokers, "
			   "set %s",
			   of_topics->name, of_topics->alias);
	return WHY(KERR_NONE, "%.*s is kept, but has no effect: %s", (int)name.n, name.at, excuse);
}

/* Tools send all configs of a resource to change one.  A value that an older version stored must
 * not block them; but a request for that value alone must not look as if it took effect. */
static bool is_carried_over(const struct edit *e, const struct override *o)
{
	if (!e->m->replace_all && e->m->n_configs == 1)
		return false;
	for (int32_t i = 0; i < e->n_now; i++)
		if (str_eq(e->now[i].name, o->name))
			return str_eq(e->now[i].value, o->value);
	return false;
}

/* Whether a broker config without a row may be stored.  The default of an option that Weir lacks
 * requests nothing. */
static bool may_keep(const struct edit *e, const struct override *o, const char **excuse)
{
	const struct kafka_option *option = kafka_option_find(o->name);

	return dynamic_conf_is_kept(o->name, excuse) || is_carried_over(e, o) ||
	       (option != NULL && option->is_dynamic && option->status == KAFKA_IGNORED &&
		kafka_option_is_default(option, o->value));
}

/* Refuses valid values that would not be applied to this resource. */
static struct kerr_why check_effects(const struct edit *e)
{
	for (const struct override *o = e->v; o != e->v + e->n && !is_of_cluster(e); o++) {
		struct kerr_why why;
		const char *wrong;

		if (!o->is_touched || str_null(o->value) || is_carried_over(e, o))
			continue;
		if (e->topic != NULL && (why = check_tier_switch(e->r, o->name, o->value)).code)
			return why;
		if (e->topic == NULL && (wrong = kafka_option_refuse_for_broker(o->name)))
			return WHY(KERR_INVALID_CONFIG, "%.*s: %s", (int)o->name.n, o->name.at,
				   wrong);
	}
	return (struct kerr_why){ KERR_NONE, NULL };
}

/* What was touched only: an override that an older version accepted must not block the next
 * change. */
static struct kerr_why check_touched(struct edit *e)
{
	char text[512];
	const char *excuse = NULL, *no_store;
	struct str idle = { NULL, 0 };

	for (int32_t i = 0; i < e->n; i++) {
		const struct conf_row *row = row_of(e, e->v[i].name);

		if (!e->v[i].is_touched || str_null(e->v[i].value))
			continue;
		if (e->topic == NULL && tls_option_is_named(e->v[i].name)) {
			const char *wrong =
				tls_option_refuse(e->v[i].name, e->v[i].value, !is_of_cluster(e));

			if (wrong != NULL)
				return WHY(KERR_INVALID_REQUEST, "%.*s %s", (int)e->v[i].name.n,
					   e->v[i].name.at, wrong);
			continue;
		}
		if (e->topic == NULL && str_has_prefix(e->v[i].name, STR(BALANCER_CONF_PREFIX))) {
			if (balancer_conf_check(e->v[i].name, e->v[i].value, is_of_cluster(e), text,
						sizeof(text)) != ERR_OK)
				return WHY(KERR_INVALID_CONFIG, "%s", text);
			continue;
		}
		if (row == NULL && e->topic == NULL) {
			if (!may_keep(e, &e->v[i], &excuse))
				return WHY(KERR_INVALID_REQUEST,
					   "%.*s cannot change while brokers run: %s",
					   (int)e->v[i].name.n, e->v[i].name.at, excuse);
			idle = e->v[i].name;
			continue;
		}
		if (e->topic == NULL &&
		    (no_store = topic_conf_explain_idle(e->r->ctl->image, str_of(row->name),
							e->v[i].value))) {
			idle = e->v[i].name;
			excuse = no_store;
		}
		if (check_value(e, row, &e->v[i], text, sizeof(text)) != ERR_OK)
			return WHY(KERR_INVALID_CONFIG, "%s", text);
	}
	return str_null(idle) ? (struct kerr_why){ KERR_NONE, NULL }
			      : explain_idle(e, idle, excuse);
}

/* The topic's values as they would be together.  What an older version accepted so is no reason to
 * refuse another change. */
static struct kerr_why check_edit(const struct edit *e, struct topic_conf conf)
{
	if (e->topic == NULL || check_together(e->r, &conf).code != KERR_NONE)
		return (struct kerr_why){ KERR_NONE, NULL };
	for (int32_t i = 0; i < e->n; i++) {
		const struct conf_row *row = row_of(e, e->v[i].name);
		struct str value = e->v[i].value;

		if (str_null(value) && row != NULL && row->def != NULL)
			value = str_of(row->def);
		if (e->v[i].is_touched && !str_null(value))
			topic_conf_set(&conf, e->v[i].name, value);
	}
	return check_together(e->r, &conf);
}

/* Setting a config to what it is already writes nothing. */
static void write_differences(struct edit *e)
{
	for (int32_t i = 0; i < e->n; i++) {
		struct str old = { NULL, 0 };
		Weir__ConfigRecord *c;

		for (int32_t k = 0; k < e->n_now; k++)
			if (str_eq(e->now[k].name, e->v[i].name))
				old = e->now[k].value;
		if (e->v[i].is_written || str_eq(old, e->v[i].value))
			continue;
		c = emit_config(e->r);
		c->resource_type = e->m->type;
		c->resource = zdup(e->r, str_of(e->m->name));
		c->name = zdup(e->r, e->v[i].name);
		c->value = zdup(e->r, e->v[i].value);
	}
}

/* Linear in the square of n, which is bounded above. */
struct kerr_why check_configs(struct ctl_result *r, Weir__Config *const *v, size_t n)
{
	char text[512];

	if (n > OVERRIDES_MAX)
		return because(r, KERR_INVALID_CONFIG, "More than %d configs for one topic.",
			       OVERRIDES_MAX);
	for (size_t i = 0; i < n; i++) {
		if (v[i]->value == NULL)
			return because(r, KERR_INVALID_CONFIG,
				       "Null value not supported for topic configs: %s",
				       v[i]->name);
		if (strlen(v[i]->value) > TEXT_MAX)
			return because(r, KERR_INVALID_CONFIG,
				       "The value of %.*s has more than %d bytes.", NAME_MAX,
				       v[i]->name, TEXT_MAX);
		if (placeholder_is_in(str_of(v[i]->value)))
			return because(r, KERR_INVALID_CONFIG, NO_PLACEHOLDERS, v[i]->name);
		if (topic_conf_check(str_of(v[i]->name), str_of(v[i]->value), text, sizeof(text)) !=
		    ERR_OK)
			return because(r, KERR_INVALID_CONFIG, "%s", text);
	}
	return (struct kerr_why){ KERR_NONE, NULL };
}

/* Accepted as Kafka accepts it, but said. */
char *config_warning(struct ctl_result *r, const struct topic_conf *c, int32_t replication_factor)
{
	if (c->min_insync_replicas > replication_factor)
		return zprintf(r,
			       "min.insync.replicas is %d but the topic has %d replica(s): a write "
			       "with acks=all needs all of them, but no more.",
			       c->min_insync_replicas, replication_factor);
	for (int i = 0; i < topic_conf_n_rows; i++) {
		const struct conf_row *row = &topic_conf_rows[i];
		const char *excuse;
		char tmp[32];

		if ((excuse = topic_conf_explain_idle(r->ctl->image, str_of(row->name),
						      topic_conf_text(c, row, tmp, sizeof(tmp)))))
			return zprintf(r, "%s is kept, but has no effect: %s", row->name, excuse);
	}
	return NULL;
}

struct kerr_why check_together(struct ctl_result *r, const struct topic_conf *c)
{
	if (c->min_compaction_lag_ms <= c->max_compaction_lag_ms)
		return (struct kerr_why){ KERR_NONE, NULL };
	return because(r, KERR_INVALID_CONFIG,
		       "min.compaction.lag.ms (%lld) is larger than max.compaction.lag.ms (%lld).",
		       (long long)c->min_compaction_lag_ms, (long long)c->max_compaction_lag_ms);
}
