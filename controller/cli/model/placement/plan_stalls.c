/* plan_stalls.c - see plan_stalls.h. */
#include "controller/cli/model/placement/plan_stalls.h"

#include <stdio.h>

#include "common/meta/health/census.h"
#include "controller/cli/base/out.h"

/* A write needs min.insync.replicas or else all replicas, and that includes those being added. */
static void warn_of_refused_writes(const struct image *im, const struct plan *plan)
{
	const struct plan_item *first = NULL;
	int n = 0;

	for (const struct plan_item *item = plan->v; item < plan->v + plan->n; item++) {
		const struct image_topic *t = image_topic_named(im, item->topic);

		if (t && plan_adds_replica(item) && item->old.n < census_min_isr(im, t) && n++ == 0)
			first = item;
	}
	if (first)
		fprintf(stderr,
			"warning: %d partition(s), such as %.*s-%d, have fewer replicas than "
			"min.insync.replicas, so they refuse acks=all writes during the copy. To "
			"prevent that, lower the topic's min.insync.replicas first\n",
			n, (int)first->topic.n, first->topic.at, first->partition);
}

static bool lacks_leader(const struct image *im, const struct plan_item *item)
{
	const struct image_topic *t = image_topic_named(im, item->topic);
	const struct image_partition *p = t ? image_partition(t, item->partition) : NULL;

	return p && p->leader < 0;
}

static void warn_of_missing_leaders(const struct image *im, const struct plan *plan)
{
	const struct plan_item *first = NULL;
	int n = 0;

	for (const struct plan_item *item = plan->v; item < plan->v + plan->n; item++)
		if (plan_adds_replica(item) && lacks_leader(im, item) && n++ == 0)
			first = item;
	if (first)
		fprintf(stderr,
			"warning: %d move(s), such as that of %.*s-%d, cannot finish until the "
			"partition has a leader; see: weir cluster health\n",
			n, (int)first->topic.n, first->topic.at, first->partition);
}

/* A reassignment ends only when all its targets are in sync, also those that it keeps. */
static void warn_of_absent_target(const struct image *im, const struct plan *plan, int32_t broker)
{
	int n = 0;

	for (const struct plan_item *item = plan->v; item < plan->v + plan->n; item++)
		n += plan_adds_replica(item) && image_ids_has(&item->replicas, broker) &&
		     !lacks_leader(im, item);
	if (n > 0)
		fprintf(stderr,
			"warning: %d move(s) cannot finish while broker %d is out of service: "
			"bring "
			"it back, or replace its replicas too with: weir brokers drain %d\n",
			n, broker, broker);
}

static bool is_copied_from(const struct image *im, const struct plan_item *item, int32_t broker)
{
	const struct image_topic *t = image_topic_named(im, item->topic);
	const struct image_partition *p = t ? image_partition(t, item->partition) : NULL;

	return p && p->leader == broker && image_ids_without(&p->adding, &p->isr).n > 0;
}

static bool names_partition(const char *report, const struct plan_item *item)
{
	char suffix[16];

	snprintf(suffix, sizeof(suffix), "-%d:", item->partition);
	return strncmp(report, item->topic.at, item->topic.n) == 0 &&
	       strncmp(report + item->topic.n, suffix, strlen(suffix)) == 0;
}

/* A broker counts its damaged partitions, but names only one. */
static bool warn_of_damaged_leader(struct cli *cli, const struct image *im, const struct plan *plan,
				   const Weir__BrokerState *b)
{
	const char *report = b->condition->rotten_first ? b->condition->rotten_first : "";
	bool is_source = false, is_named = false;

	for (const struct plan_item *item = plan->v; item < plan->v + plan->n; item++)
		if (is_copied_from(im, item, b->id)) {
			is_source = true;
			is_named |= names_partition(report, item);
		}
	if (!is_named && (!is_source || b->condition->rotten == 1))
		return false;
	fprintf(stderr,
		"warning: %s, because a new replica cannot copy past damaged records. Broker %d "
		"leads, and has damage in %d partition(s); %s\n"
		"note: if another replica has the records, let it lead: weir leaders elect "
		"PARTITION --to BROKER. Otherwise give up these and all earlier records with weir "
		"topics trim, or the move with weir replicas cancel\n",
		is_named ? "a move waits" : "moves may wait", b->id, b->condition->rotten,
		text_of_user(cli, report));
	return true;
}

bool plan_warn_of_damage(struct cli *cli, const struct view *v, const struct plan *plan)
{
	bool has_warned = false;

	for (size_t i = 0; i < v->controller->n_brokers; i++) {
		const Weir__BrokerState *b = v->controller->brokers[i];

		if (b->condition && b->condition->rotten > 0)
			has_warned |= warn_of_damaged_leader(cli, v->image, plan, b);
	}
	return has_warned;
}

static bool is_outage_throttled(const struct image *im, const struct plan_item *item)
{
	const struct image_topic *t = image_topic_named(im, item->topic);
	const struct image_partition *p = image_partition(t, item->partition);
	struct image_ids copying = image_ids_without(&p->adding, &p->isr);
	struct str list = image_topic_config(t, STR("follower.replication.throttled.replicas"));

	return p->leader >= 0 && p->isr.n < census_min_isr(im, t) && copying.n > 0 &&
	       topic_conf_throttles(list, item->partition, copying.v[0]);
}

void plan_warn_of_throttled_outage(const struct image *im, const struct plan *running)
{
	const struct plan_item *first = NULL;
	int n = 0;

	for (const struct plan_item *item = running->v; item < running->v + running->n; item++)
		if (is_outage_throttled(im, item) && n++ == 0)
			first = item;
	if (first)
		fprintf(stderr,
			"warning: %d partition(s), such as %.*s-%d, refuse acks=all writes until "
			"more replicas are in sync, and their copies are throttled. To hurry, "
			"repeat the move with a higher --throttle\n",
			n, (int)first->topic.n, first->topic.at, first->partition);
}

void plan_warn_of_stalls(const struct image *im, const struct plan *plan)
{
	warn_of_refused_writes(im, plan);
	warn_of_missing_leaders(im, plan);
	for (int32_t i = 0; i < im->n_brokers; i++)
		if (!image_broker_active(im, im->brokers[i]->id))
			warn_of_absent_target(im, plan, im->brokers[i]->id);
}
