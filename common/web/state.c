/* state.c - see state.h. */
#include "common/web/state.h"

#include "common/base/version.h"
#include "common/meta/health/census.h"
#include "common/meta/event.h"
#include "common/meta/health/health.h"
#include "common/web/json_write.h"
#include "common/web/request.h"

#define EVENTS_MAX 1000 /* records looked at for one answer */

struct share { /* of one broker */
	int32_t leaders, replicas, out_of_sync;
};
struct survey {
	struct health health;
	struct share *of;      /* as the image's brokers */
	int32_t up, first_out; /* the first broker that is out of service; -1: none */
	bool is_held;
};

static bool may(const struct state_sight *s, enum acl_op op, enum acl_type type, struct str name)
{
	return !s || s->may(s->arg, op, type, name);
}

/* ---- the cluster ----------------------------------------------------------------------------- */

static int32_t place_of(const struct image *im, int32_t broker)
{
	int32_t lo = 0, hi = im->n_brokers;

	while (lo < hi) {
		int32_t mid = lo + (hi - lo) / 2;

		if (im->brokers[mid]->id < broker)
			lo = mid + 1;
		else
			hi = mid;
	}
	return lo < im->n_brokers && im->brokers[lo]->id == broker ? lo : -1;
}

static void look_at(struct survey *s, const struct image *im, const struct image_partition *p)
{
	for (int32_t i = 0; i < p->replicas.n; i++) {
		int32_t at = place_of(im, p->replicas.v[i]);

		if (at < 0)
			continue;
		s->of[at].replicas++;
		s->of[at].leaders += p->leader == p->replicas.v[i];
		s->of[at].out_of_sync += !image_ids_has(&p->isr, p->replicas.v[i]);
	}
}

static void survey(struct survey *s, const struct image *im)
{
	*s = (struct survey){ .first_out = -1 };
	s->of = mem_alloc(((size_t)im->n_brokers + 1) * sizeof(*s->of));
	for (int32_t i = 0; i < im->n_topics; i++) {
		const struct image_topic *t = image_topic_at(im, i);

		for (int32_t j = 0; j < t->n_partitions; j++)
			look_at(s, im, image_partition(t, j));
	}
	for (int32_t i = 0; i < im->n_brokers; i++) {
		bool is_up = image_broker_active(im, im->brokers[i]->id);

		s->up += is_up;
		if (is_up || s->first_out >= 0)
			continue;
		s->first_out = im->brokers[i]->id;
		s->is_held = im->brokers[i]->is_held;
	}
}

struct advice {
	const char *says, *next; /* NULL: nothing to say; no command */
};

#define SAY(...) (arena_printf(mem, __VA_ARGS__).at)

/* What is most often wrong has a sentence of its own. */
static struct advice advise_partitions(const struct survey *s, struct arena *mem)
{
	const struct census *c = &s->health.parts;

	if (s->up == 0)
		return (struct advice){ "No broker is in service: nothing can be written or read.",
					"brokers list" };
	if (c->offline > 0)
		return (struct advice){
			SAY("%d of %d partitions have no leader: they cannot be written or read.",
			    c->offline, c->partitions),
			"topics find --offline"
		};
	if (c->under_min > 0)
		return (struct advice){ SAY("%d of %d partitions refuse acks=all: too few of their "
					    "replicas are in sync.",
					    c->under_min, c->partitions),
					"topics find --under-min-isr" };
	if (s->health.worst == GRADE_CRITICAL || s->health.services[SERVICE_WRITES] != GRADE_OK)
		return (struct advice){ 0 };
	if (s->first_out >= 0)
		return (struct advice){ SAY("Broker %d is out of service; %d of %d partitions have "
					    "a replica out of sync, and all can be written.",
					    s->first_out, c->under_replicated, c->partitions),
					SAY("brokers %s %d", s->is_held ? "unfence" : "describe",
					    s->first_out) };
	if (c->under_replicated > 0)
		return (struct advice){
			SAY("%d of %d partitions have a replica out of sync; all can be written.",
			    c->under_replicated, c->partitions),
			"isr list --shrunk"
		};
	return (struct advice){ 0 };
}

/* The weightiest of what is wrong, and a command that goes on from there. */
static struct advice advise(const struct survey *s, struct arena *mem)
{
	const struct health *h = &s->health;
	struct advice a = advise_partitions(s, mem);

	if (h->is_well)
		return (struct advice){
			SAY("%d of %d brokers are in service, and every partition is in sync.",
			    h->active, h->brokers),
			NULL
		};
	for (const struct finding *f = h->v; !a.says && f < h->v + h->n; f++)
		if (!f->can_wait && f->grade == h->worst)
			a = (struct advice){ SAY("%s: %s.", f->check, f->detail),
					     f->next ? f->next : "cluster check" };
	return a;
}

static void put_verdict(struct json *j, const struct survey *s, struct arena *mem)
{
	const struct health *h = &s->health;
	struct advice a = advise(s, mem);

	json_str(j, "verdict", str_of(health_verdict(h)));
	json_str(j, "says", str_of(a.says));
	json_str(j, "next", str_of(a.next ? SAY("weir %s", a.next) : NULL));
	for (int i = 0; i < SERVICES; i++)
		json_str(j, health_service_names[i], str_of(health_format_outcome(h->services[i])));
	json_str(j, "hosts", str_of(h->tolerance.detail));
	json_array(j, "checks");
	for (int i = 0; i < h->n; i++) {
		json_object(j, NULL);
		json_str(j, "check", str_of(h->v[i].check));
		json_str(j, "grade", str_of(grade_text(h->v[i].grade)));
		json_str(j, "detail", str_of(h->v[i].detail));
		json_str(j, "source", str_of(h->evidence[h->v[i].source].source));
		json_i64(j, "age_ms", h->evidence[h->v[i].source].age_ms);
		json_close(j);
	}
	json_close(j);
}

static void put_listeners(struct json *j, const struct image_broker *b)
{
	json_array(j, "listeners");
	for (int32_t i = 0; i < b->n_endpoints; i++) {
		json_object(j, NULL);
		json_str(j, "name", b->endpoints[i].name);
		json_str(j, "host", b->endpoints[i].host);
		json_i64(j, "port", b->endpoints[i].port);
		json_close(j);
	}
	json_close(j);
}

static void put_brokers(struct json *j, const struct survey *s, const struct image *im)
{
	json_array(j, "brokers");
	for (int32_t i = 0; i < im->n_brokers; i++) {
		const struct image_broker *b = im->brokers[i];

		json_object(j, NULL);
		json_i64(j, "id", b->id);
		json_str(j, "state", str_of(census_broker_text(b)));
		json_str(j, "rack", b->rack);
		json_str(j, "host", b->n_endpoints ? b->endpoints[0].host : (struct str){ 0 });
		json_i64(j, "port", b->n_endpoints ? b->endpoints[0].port : 0);
		put_listeners(j, b);
		json_i64(j, "leaders", s->of[i].leaders);
		json_i64(j, "replicas", s->of[i].replicas);
		json_i64(j, "out_of_sync", s->of[i].out_of_sync);
		json_close(j);
	}
	json_close(j);
}

/* Only the active controller hears from all the others. */
static const char *describe_voter(const Weir__ControllerState *c, int32_t id)
{
	if (!c || (c->has_active && c->active != c->id))
		return "unknown";
	for (size_t i = 0; i < c->n_silent_voters; i++)
		if (c->silent_voters[i] == id)
			return "silent";
	return id == c->id ? "active" : "standby";
}

static void put_controllers(struct json *j, const struct image *im, const Weir__ControllerState *c)
{
	json_array(j, "controllers");
	for (int32_t i = 0; i < im->n_voters; i++) {
		json_object(j, NULL);
		json_i64(j, "id", im->voters[i].id);
		json_str(j, "state", str_of(describe_voter(c, im->voters[i].id)));
		json_str(j, "host", str_of(im->voters[i].host));
		json_i64(j, "port", im->voters[i].port);
		json_close(j);
	}
	json_close(j);
}

static void put_counts(struct json *j, const struct census *c)
{
	json_object(j, "partitions");
	json_i64(j, "all", c->partitions);
	json_i64(j, "without_leader", c->offline);
	json_i64(j, "under_min_isr", c->under_min);
	json_i64(j, "at_min_isr", c->at_min);
	json_i64(j, "under_replicated", c->under_replicated);
	json_i64(j, "not_preferred", c->not_preferred);
	json_close(j);
}

static void put_node(struct json *j, const struct state_node *node)
{
	json_str(j, "cluster_id", node->cluster_id);
	json_object(j, "node");
	json_str(j, "role", str_of(node->role));
	json_i64(j, "id", node->id);
	json_str(j, "version", STR(WEIR_VERSION));
	json_bool(j, "actions", node->has_actions);
	json_bool(j, "messages", node->has_messages);
	json_close(j);
	json_str(j, "principal", node->principal);
}

void state_node_only(struct writer *w, const struct state_node *node)
{
	struct json j = { .w = w };

	json_object(&j, NULL);
	put_node(&j, node);
	json_bool(&j, "limited", true);
	json_close(&j);
}

void state_cluster(struct writer *w, struct arena *mem, const struct image *im,
		   const struct state_node *node)
{
	struct json j = { .w = w };
	Weir__ControllerState nobody = WEIR__CONTROLLER_STATE__INIT;
	struct health_facts facts = { .image = im,
				      .controller = node->controller ? node->controller : &nobody };
	struct survey s;

	nobody.id = -1;
	survey(&s, im);
	health_of_cluster(mem, &facts, &s.health);
	for (struct finding *f = s.health.v; node->redact && f < s.health.v + s.health.n; f++) {
		f->detail = node->redact(node->redact_arg, f->detail);
		if (node->redact(node->redact_arg, f->next) != f->next)
			f->next = NULL;
	}
	json_object(&j, NULL);
	put_node(&j, node);
	json_i64(&j, "metadata_offset", im->offset);
	json_i64(&j, "controller", im->controller);
	put_verdict(&j, &s, mem);
	put_brokers(&j, &s, im);
	put_controllers(&j, im, node->controller);
	json_i64(&j, "topics", im->n_topics);
	put_counts(&j, &s.health.parts);
	json_close(&j);
	mem_free(s.of);
}

/* ---- partitions ------------------------------------------------------------------------------ */

static void put_configs(struct json *j, const struct image_topic *t)
{
	json_array(j, "configs");
	for (int32_t i = 0; i < t->n_configs; i++) {
		json_object(j, NULL);
		json_str(j, "name", t->configs[i].name);
		json_str(j, "value", t->configs[i].value);
		json_close(j);
	}
	json_close(j);
}

void state_partitions(struct writer *w, const struct image *im, const struct state_sight *sight)
{
	struct json j = { .w = w };
	bool is_filtered = false;

	json_object(&j, NULL);
	json_i64(&j, "metadata_offset", im->offset);
	json_array(&j, "topics");
	for (int32_t i = 0; i < im->n_topics; i++) {
		const struct image_topic *t = image_topic_at(im, i);

		if (!may(sight, ACL_DESCRIBE, ACL_TOPIC, t->name)) {
			is_filtered = true;
			continue;
		}
		json_object(&j, NULL);
		json_str(&j, "name", t->name);
		if (may(sight, ACL_DESCRIBE_CONFIGS, ACL_TOPIC, t->name)) {
			json_i64(&j, "min_insync_replicas", census_min_isr(im, t));
			put_configs(&j, t);
		}
		json_array(&j, "partitions");
		for (int32_t k = 0; k < t->n_partitions; k++) {
			const struct image_partition *p = image_partition(t, k);

			json_object(&j, NULL);
			json_i64(&j, "leader", p->leader);
			json_i64(&j, "epoch", p->leader_epoch);
			json_ids(&j, "replicas", p->replicas.v, p->replicas.n);
			json_ids(&j, "isr", p->isr.v, p->isr.n);
			json_close(&j);
		}
		json_close(&j);
		json_close(&j);
	}
	json_close(&j);
	json_bool(&j, "filtered", is_filtered);
	json_close(&j);
}

/* ---- events ---------------------------------------------------------------------------------- */

Weir__ReadLog state_range(struct str query, int64_t end)
{
	int64_t before = i64_max(i64_min(http_number(query, "before", end), end), 0);
	Weir__ReadLog range = WEIR__READ_LOG__INIT;

	range.from = i64_min(
		i64_max(http_number(query, "from", 0), i64_max(before - EVENTS_MAX, 0)), before);
	range.has_count = true;
	range.count = (int32_t)(before - range.from);
	return range;
}

/* A kind of record that is not named here is not shown. */
static bool is_shown(const struct event *e, const Weir__MetadataRecord *r,
		     const struct state_sight *sight)
{
	switch ((int)r->body_case) {
	case WEIR__METADATA_RECORD__BODY_CONFIG:
		return (r->config->resource_type == IMAGE_TOPIC ||
			r->config->resource_type == IMAGE_GROUP) &&
		       may(sight, ACL_DESCRIBE_CONFIGS,
			   r->config->resource_type == IMAGE_TOPIC ? ACL_TOPIC : ACL_GROUP,
			   str_of(r->config->resource));
	case WEIR__METADATA_RECORD__BODY_TOPIC_REMOVE: /* its name may be gone */
		return may(sight, ACL_DESCRIBE, ACL_TOPIC, str_null(e->topic) ? STR("") : e->topic);
	case WEIR__METADATA_RECORD__BODY_TOPIC:
	case WEIR__METADATA_RECORD__BODY_PARTITION:
	case WEIR__METADATA_RECORD__BODY_PARTITION_CHANGE:
		return !str_null(e->topic) && may(sight, ACL_DESCRIBE, ACL_TOPIC, e->topic);
	case WEIR__METADATA_RECORD__BODY_BALANCER:
		return may(sight, ACL_DESCRIBE, ACL_CLUSTER, ACL_THE_CLUSTER) &&
		       (r->balancer->disk_move == NULL ||
			(!str_null(e->topic) && may(sight, ACL_DESCRIBE, ACL_TOPIC, e->topic)));
	case WEIR__METADATA_RECORD__BODY_BROKER:
	case WEIR__METADATA_RECORD__BODY_BROKER_CHANGE:
	case WEIR__METADATA_RECORD__BODY_BROKER_REMOVE:
	case WEIR__METADATA_RECORD__BODY_FEATURE:
	case WEIR__METADATA_RECORD__BODY_LEADER:
	case WEIR__METADATA_RECORD__BODY_VOTERS: return true;
	default: return false;
	}
}

static void put_change(struct json *j, const Weir__PartitionChangeRecord *c)
{
	if (c->has_leader)
		json_i64(j, "leader", c->leader);
	if (c->replicas)
		json_ids(j, "replicas", c->replicas->id, (int32_t)c->replicas->n_id);
	if (c->isr)
		json_ids(j, "isr", c->isr->id, (int32_t)c->isr->n_id);
}

/* The values that a record gives its subject: with them a reader can go back in time. */
static void put_sets(struct json *j, const Weir__MetadataRecord *r)
{
	json_object(j, "sets");
	switch ((int)r->body_case) {
	case WEIR__METADATA_RECORD__BODY_PARTITION:
		json_bool(j, "created", true);
		json_i64(j, "leader", r->partition->leader);
		json_ids(j, "replicas", r->partition->replicas, (int32_t)r->partition->n_replicas);
		json_ids(j, "isr", r->partition->isr, (int32_t)r->partition->n_isr);
		break;
	case WEIR__METADATA_RECORD__BODY_PARTITION_CHANGE:
		put_change(j, r->partition_change);
		break;
	case WEIR__METADATA_RECORD__BODY_BROKER: json_bool(j, "fenced", r->broker->fenced); break;
	case WEIR__METADATA_RECORD__BODY_BROKER_CHANGE:
		if (r->broker_change->has_fenced)
			json_bool(j, "fenced", r->broker_change->fenced);
		break;
	default: break;
	}
	json_close(j);
}

static void put_event(struct json *j, const struct event *e, const Weir__MetadataRecord *r)
{
	json_object(j, NULL);
	json_i64(j, "offset", e->offset);
	json_i64(j, "time_ms", e->time_ms);
	json_str(j, "type", str_of(e->type));
	json_str(j, "subject", str_of(e->subject));
	json_str(j, "change", str_of(e->change));
	json_str(j, "cause", str_of(e->cause));
	put_sets(j, r);
	json_close(j);
}

/* What was before a record is not known here, so nothing is said of it. */
static const char *change_of(struct arena *mem, const struct event *e,
			     const Weir__MetadataRecord *r)
{
	if (r->body_case == WEIR__METADATA_RECORD__BODY_CONFIG)
		return SAY("%s = %s", r->config->name,
			   r->config->value ? r->config->value : "(default)");
	if (r->body_case == WEIR__METADATA_RECORD__BODY_FEATURE)
		return SAY("level %d", r->feature->level);
	return e->change;
}

void state_events(struct writer *w, struct arena *mem, const struct image *now,
		  const Weir__LogEntries *log, int64_t before, const struct state_sight *sight)
{
	struct image *nothing = image_new();
	struct json j = { .w = w };
	bool is_filtered = false;
	struct event e;

	json_object(&j, NULL);
	json_i64(&j, "start", log->start);
	json_i64(&j, "from", log->n_entries ? log->entries[0]->offset : before);
	json_i64(&j, "end", log->end);
	json_array(&j, "events");
	for (size_t i = 0; i < log->n_entries && log->entries[i]->offset < before; i++) {
		Weir__MetadataRecord *r = log->entries[i]->record;

		r->by = NULL; /* who asked for it is not for everybody */
		if (!event_of(mem, nothing, now, log->entries[i], &e))
			continue;
		if (!is_shown(&e, r, sight)) {
			is_filtered |= is_shown(&e, r, NULL);
			continue;
		}
		e.change = change_of(mem, &e, r);
		put_event(&j, &e, r);
	}
	json_close(&j);
	json_bool(&j, "filtered", is_filtered);
	json_close(&j);
	image_put(nothing);
}
