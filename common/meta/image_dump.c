/* image_dump.c - an image as records.
 *
 * The dump is what a snapshot of the metadata log holds and what a broker gets that is too far
 * behind: applying it to an empty image gives an equal one.  Records borrow the image's memory, so
 * they are valid inside each() only. */
#include "common/base/text.h"
#include "common/base/uuid_pb.h"
#include "common/meta/deleted_cuts.h"
#include "common/meta/image_priv.h"
#include "common/meta/mirrors.h"
#include "common/meta/remote_log.h"
#include "common/meta/config/retention_conf.h"
#include "common/meta/security/hosts.h"

struct dump {
	void (*each)(void *arg, const Weir__MetadataRecord *);
	void *arg;
	Weir__MetadataRecord record;
};

static void dump_voters(struct dump *, const struct image *);
static void dump_broker(struct dump *, const struct image_broker *);
static void dump_answers(struct dump *, const struct image_broker *);
static void dump_configs(struct dump *, int32_t type, char *resource, const struct image_config *,
			 int32_t n, bool are_defaults);
static void dump_topic(struct dump *, const struct image_topic *);
static void dump_users(struct dump *, const struct meta_rows *);
static void dump_acls(struct dump *, const struct meta_rows *);
static void dump_quotas(struct dump *, const struct meta_rows *);
static void dump_delegations(struct dump *, const struct meta_rows *);
static void dump_mirrors(struct dump *, const struct image *);
static void dump_hosts(struct dump *, const struct image *);

static void emit(struct dump *d, Weir__MetadataRecord__BodyCase kind)
{
	d->record.body_case = kind;
	d->each(d->arg, &d->record);
}

/* Generated structs hold char * and are only read here. */
static char *z(struct str s)
{
	return (char *)(uintptr_t)s.at;
}

static void dump_balancer(struct dump *d, const struct image *im)
{
	Weir__BalancerRecord r = WEIR__BALANCER_RECORD__INIT;

	r.has_is_paused = r.is_paused = im->is_balancer_paused;
	r.has_is_applying = r.is_applying = im->is_balancer_applying;
	if (!r.is_paused && !r.is_applying)
		return;
	d->record.balancer = &r;
	emit(d, WEIR__METADATA_RECORD__BODY_BALANCER);
}

/* Configs before brokers and topics' configs after their topic: the order image_apply accepts. */
static void dump_image(const struct image *im, bool with_segments,
		       void (*each)(void *, const Weir__MetadataRecord *), void *arg)
{
	struct dump d = { each, arg, WEIR__METADATA_RECORD__INIT };

	if (im->controller >= 0) {
		Weir__LeaderRecord r = WEIR__LEADER_RECORD__INIT;
		struct history_rows rows;

		history_dump(&im->history, &rows, &r);
		r.controller = im->controller;
		r.epoch = im->controller_epoch;
		d.record.leader = &r;
		emit(&d, WEIR__METADATA_RECORD__BODY_LEADER);
	}
	dump_voters(&d, im);
	for (int32_t i = 0; i < im->n_features; i++) {
		Weir__FeatureRecord r = WEIR__FEATURE_RECORD__INIT;

		r.name = z(im->features[i].name);
		r.level = im->features[i].level;
		d.record.feature = &r;
		emit(&d, WEIR__METADATA_RECORD__BODY_FEATURE);
	}
	if (im->next_producer_id > 0) {
		Weir__ProducerIdsRecord r = WEIR__PRODUCER_IDS_RECORD__INIT;

		r.broker = -1; /* who asked last is history, not state */
		r.broker_epoch = -1;
		r.next_producer_id = im->next_producer_id;
		d.record.producer_ids = &r;
		emit(&d, WEIR__METADATA_RECORD__BODY_PRODUCER_IDS);
	}
	dump_configs(&d, IMAGE_BROKER, (char[]){ "" }, im->broker_configs, im->n_broker_configs,
		     false);
	for (int32_t i = 0; i < im->n_brokers; i++)
		dump_broker(&d, im->brokers[i]);
	dump_balancer(&d, im);
	deleted_cuts_dump(im->deleted_cuts, each, arg);
	dump_mirrors(&d, im);
	for (int32_t i = 0; i < im->n_topics; i++)
		dump_topic(&d, image_topic_at(im, i));
	for (int32_t i = 0; i < im->n_groups; i++)
		dump_configs(&d, IMAGE_GROUP, z(image_group_at(im, i)->name),
			     image_group_at(im, i)->configs, image_group_at(im, i)->n_configs,
			     false);
	for (int32_t i = 0; i < im->n_subscriptions; i++)
		dump_configs(&d, IMAGE_CLIENT_METRICS, z(image_subscription_at(im, i)->name),
			     image_subscription_at(im, i)->configs,
			     image_subscription_at(im, i)->n_configs, false);
	dump_users(&d, im->users);
	dump_acls(&d, im->acls);
	dump_quotas(&d, im->quotas);
	dump_delegations(&d, im->delegations);
	dump_hosts(&d, im);
	remote_logs_dump(im->remote_logs, with_segments, each, arg);
}

void image_dump(const struct image *im, void (*each)(void *, const Weir__MetadataRecord *),
		void *arg)
{
	dump_image(im, true, each, arg);
}

void image_dump_summary(const struct image *im, void (*each)(void *, const Weir__MetadataRecord *),
			void *arg)
{
	dump_image(im, false, each, arg);
}

static void dump_voters(struct dump *d, const struct image *im)
{
	Weir__VotersRecord r = WEIR__VOTERS_RECORD__INIT;
	Weir__Voter *rows, **list;

	if (im->n_voters == 0)
		return;
	rows = mem_alloc((size_t)im->n_voters * sizeof(*rows));
	list = mem_alloc((size_t)im->n_voters * sizeof(Weir__Voter *));
	for (int32_t i = 0; i < im->n_voters; i++) {
		list[i] = &rows[i];
		weir__voter__init(&rows[i]);
		rows[i].id = im->voters[i].id;
		rows[i].directory_id = uuid_bytes(&im->voters[i].directory);
		rows[i].host = im->voters[i].host;
		rows[i].port = im->voters[i].port;
	}
	r.n_voters = (size_t)im->n_voters;
	r.voters = list;
	d->record.voters = &r;
	emit(d, WEIR__METADATA_RECORD__BODY_VOTERS);
	mem_free(list);
	mem_free(rows);
}

static void dump_broker(struct dump *d, const struct image_broker *b)
{
	Weir__BrokerRecord r = WEIR__BROKER_RECORD__INIT;
	Weir__RetentionDefaults retention;
	size_t n_ends = (size_t)b->n_endpoints, n_dirs = (size_t)b->n_log_dirs;
	Weir__Endpoint *ends = mem_alloc(n_ends * sizeof(*ends) + 1);
	Weir__Endpoint **at = mem_alloc(n_ends * sizeof(*at) + 1);
	ProtobufCBinaryData *dirs = mem_alloc(n_dirs * sizeof(*dirs) + 1);
	struct text id;
	char id_text[16];

	for (size_t i = 0; i < n_ends; i++) {
		ends[i] = (Weir__Endpoint)WEIR__ENDPOINT__INIT;
		ends[i].name = z(b->endpoints[i].name);
		ends[i].host = z(b->endpoints[i].host);
		ends[i].protocol = z(b->endpoints[i].protocol);
		ends[i].port = b->endpoints[i].port;
		at[i] = &ends[i];
	}
	for (size_t i = 0; i < n_dirs; i++)
		dirs[i] = uuid_bytes(&b->log_dirs[i]);
	r.id = b->id;
	r.epoch = b->epoch;
	r.incarnation = uuid_bytes(&b->incarnation);
	r.rack = z(b->rack);
	r.endpoints = at;
	r.n_endpoints = n_ends;
	r.log_dirs = dirs;
	r.n_log_dirs = n_dirs;
	r.has_fenced = r.has_in_controlled_shutdown = true;
	r.fenced = b->is_fenced;
	r.in_controlled_shutdown = b->in_controlled_shutdown;
	r.has_vouched_epoch = true;
	r.vouched_epoch = b->vouched_epoch;
	r.has_outdated_dirs = b->outdated_dirs != 0;
	r.outdated_dirs = b->outdated_dirs;
	r.has_held = b->is_held;
	r.held = b->is_held;
	r.has_drained = b->is_drained;
	r.drained = b->is_drained;
	r.has_demoted_dirs = r.has_hung_dirs = b->demoted_dirs != 0;
	r.demoted_dirs = b->demoted_dirs;
	r.hung_dirs = b->hung_dirs;
	r.has_full_dirs = b->full_dirs != 0;
	r.full_dirs = b->full_dirs;
	r.has_lacks_dirs = r.lacks_dirs = b->lacks_dirs;
	r.has_lacked_dir = !uuid_is_zero(b->lacked_dir);
	r.lacked_dir = r.has_lacked_dir ? uuid_bytes(&b->lacked_dir) : r.lacked_dir;
	r.has_assigns_dirs = r.assigns_dirs = b->assigns_dirs;
	r.has_knows_mirrors = r.knows_mirrors = b->knows_mirrors;
	r.has_has_store = r.has_store = b->has_store;
	r.retention = retention_conf_write(&b->retention, &retention);
	d->record.broker = &r;
	emit(d, WEIR__METADATA_RECORD__BODY_BROKER);
	mem_free(ends);
	mem_free(at);
	mem_free(dirs);
	text_init(&id, id_text, sizeof(id_text));
	text_printf(&id, "%d", b->id);
	dump_configs(d, IMAGE_BROKER, id_text, b->configs, b->n_configs, false);
	dump_answers(d, b);
}

static void dump_answers(struct dump *d, const struct image_broker *b)
{
	for (int32_t i = 0; i < b->n_answers; i++) {
		const struct image_answer *a = &b->answers[i];
		Weir__AnswerRecord r = WEIR__ANSWER_RECORD__INIT;

		r.broker = b->id;
		r.broker_epoch = b->epoch;
		r.number = a->number;
		r.answered_below = b->answers[0].number;
		r.response = (ProtobufCBinaryData){ a->response.n,
						    (uint8_t *)(uintptr_t)a->response.at };
		d->record.answer = &r;
		emit(d, WEIR__METADATA_RECORD__BODY_ANSWER);
	}
}

static void dump_configs(struct dump *d, int32_t type, char *resource, const struct image_config *v,
			 int32_t n, bool are_defaults)
{
	for (int32_t i = 0; i < n; i++) {
		Weir__ConfigRecord r = WEIR__CONFIG_RECORD__INIT;

		r.resource_type = type;
		r.has_is_default = r.is_default = are_defaults;
		r.resource = resource;
		r.name = z(v[i].name);
		r.value = z(v[i].value);
		r.after_moves = z(v[i].after_moves);
		d->record.config = &r;
		emit(d, WEIR__METADATA_RECORD__BODY_CONFIG);
	}
}

#define IDS(field, ids)                                                                            \
	do {                                                                                       \
		r.field = (int32_t *)(uintptr_t)(ids).v;                                           \
		r.n_##field = (size_t)(ids).n;                                                     \
	} while (0)

static void dump_topic(struct dump *d, const struct image_topic *t)
{
	Weir__TopicRecord topic = WEIR__TOPIC_RECORD__INIT;

	topic.name = z(t->name);
	topic.id = uuid_bytes(&t->id);
	d->record.topic = &topic;
	emit(d, WEIR__METADATA_RECORD__BODY_TOPIC);
	if (t->mirror != NULL) {
		Weir__MirrorTopicRecord r = mirror_topic_record(t);

		d->record.mirror_topic = &r;
		emit(d, WEIR__METADATA_RECORD__BODY_MIRROR_TOPIC);
	}
	dump_configs(d, IMAGE_TOPIC, z(t->name), t->configs, t->n_configs, false);
	dump_configs(d, IMAGE_TOPIC, z(t->name), t->defaults, t->n_defaults, true);
	for (int32_t i = 0; i < t->n_partitions; i++) {
		const struct image_partition *p = image_partition(t, i);
		Weir__PartitionRecord r = WEIR__PARTITION_RECORD__INIT;
		Weir__PartitionMirroring mirroring = mirroring_record(&p->mirroring);
		ProtobufCBinaryData dirs[IMAGE_REPLICAS_MAX];
		Weir__LogCuts cuts = log_cuts_make_message(&p->cuts);

		r.topic_id = uuid_bytes(&t->id);
		r.partition = i;
		r.leader = p->leader;
		r.leader_epoch = p->leader_epoch;
		r.partition_epoch = p->partition_epoch;
		r.has_recovery = p->is_recovering;
		r.recovery = WEIR__RECOVERY_STATE__RECOVERING;
		r.has_loss_epoch = p->loss_epoch > 0;
		r.loss_epoch = p->loss_epoch;
		r.has_unverified_epoch = p->unverified_epoch > 0;
		r.unverified_epoch = p->unverified_epoch;
		r.has_adoption_epoch = p->adoption_epoch != 0;
		r.adoption_epoch = p->adoption_epoch;
		r.has_conflict = p->has_conflict;
		r.conflict = p->conflict;
		r.cuts = p->cuts.n > 0 ? &cuts : NULL;
		r.has_move_goal = p->move_goal != 0;
		r.move_goal = (Weir__BalanceGoal)p->move_goal;
		r.has_placed_ms = p->placed_ms != 0;
		r.placed_ms = p->placed_ms;
		r.mirroring = p->mirroring.was_copy ? &mirroring : NULL;
		IDS(replicas, p->replicas);
		IDS(isr, p->isr);
		IDS(adding, p->adding);
		IDS(removing, p->removing);
		IDS(elr, p->elr);
		IDS(last_known_elr, p->last_known_elr);
		IDS(offline, p->offline);
		r.directories = dirs;
		for (int32_t k = 0; k < p->replicas.n; k++) {
			dirs[k] = uuid_bytes(&p->directories[k]);
			if (!uuid_is_zero(p->directories[k]))
				r.n_directories = (size_t)p->replicas.n;
		}
		d->record.partition = &r;
		emit(d, WEIR__METADATA_RECORD__BODY_PARTITION);
	}
}

static void dump_users(struct dump *d, const struct meta_rows *t)
{
	for (int32_t i = 0; t && i < t->n; i++) {
		Weir__UserRecord r = user_record(user_at(t, i));

		d->record.user = &r;
		emit(d, WEIR__METADATA_RECORD__BODY_USER);
	}
}

static void dump_acls(struct dump *d, const struct meta_rows *t)
{
	for (int32_t i = 0; i < meta_rows_n(t); i++) {
		Weir__AclRecord r = acl_record(acl_at(t, i));

		d->record.acl = &r;
		emit(d, WEIR__METADATA_RECORD__BODY_ACL);
	}
}

static void emit_quota(void *arg, const Weir__QuotaRecord *r)
{
	struct dump *d = arg;

	d->record.quota = (Weir__QuotaRecord *)(uintptr_t)r;
	emit(d, WEIR__METADATA_RECORD__BODY_QUOTA);
}

static void dump_quotas(struct dump *d, const struct meta_rows *t)
{
	for (int32_t i = 0; i < meta_rows_n(t); i++)
		quota_records(quota_at(t, i), emit_quota, d);
}

static void dump_delegations(struct dump *d, const struct meta_rows *t)
{
	for (int32_t i = 0; i < meta_rows_n(t); i++) {
		Weir__DelegationRecord r = *delegation_at(t, i);

		d->record.delegation = &r;
		emit(d, WEIR__METADATA_RECORD__BODY_DELEGATION);
	}
}

static void dump_hosts(struct dump *d, const struct image *im)
{
	HOSTS_FOR (h, im->hosts) {
		Weir__HostRecord r = *h;

		d->record.host = &r;
		emit(d, WEIR__METADATA_RECORD__BODY_HOST);
	}
	for (int32_t i = 0; i < meta_rows_n(im->join_tokens); i++) {
		Weir__JoinTokenRecord r = *join_tokens_get(im->join_tokens, i);

		d->record.join_token = &r;
		emit(d, WEIR__METADATA_RECORD__BODY_JOIN_TOKEN);
	}
}

/* Each is a copy of the row, in which each() may hide the credentials. */
static void dump_mirrors(struct dump *d, const struct image *im)
{
	for (int32_t i = 0; i < meta_rows_n(im->mirrors); i++) {
		Weir__MirrorRecord r = *mirror_at(im, i);

		d->record.mirror = &r;
		emit(d, WEIR__METADATA_RECORD__BODY_MIRROR);
	}
}

void record_hide_secrets(const Weir__MetadataRecord *m)
{
	if (m->body_case == WEIR__METADATA_RECORD__BODY_USER)
		user_hide(m->user);
	if (m->body_case == WEIR__METADATA_RECORD__BODY_MIRROR)
		m->mirror->source_options = (ProtobufCBinaryData){ 0 };
}
