/* kraft.c - one function for each kind of Kafka's records: it reads one, and applies ours.
 *
 * A record's value is three varints (1, kind, version) and a flexible message (KIP-482).  Fields
 * behind the last one that we need are not read. */
#include "controller/cli/offline/kraft.h"

#include "common/meta/features.h"
#include "common/base/endian.h"
#include "common/base/uuid_pb.h"
#include "common/wire/reader.h"

#define MEM_BYTES ((size_t)4 << 30)
#define RECORD_BYTES_MAX (1 << 20)
#define LIST_MAX 256 /* listeners, features, directories, tagged fields */
#define GAP_MAX 4096 /* partitions that come later than one with a higher number */
#define EPOCH_MAX (1 << 30)
#define CONTROL_VOTERS 6
#define SAME_LEADER (-2)

struct in {
	struct kraft *k;
	struct reader r;
	uint32_t version;
	Weir__MetadataRecord m;
};
#define APPLY(in, KIND, field, body)                                                               \
	((in)->m.field = (body), apply(in, WEIR__METADATA_RECORD__BODY_##KIND))

void kraft_init(struct kraft *k)
{
	*k = (struct kraft){ .image = image_new(), .last_ms = -1 };
	strmap_init(&k->acls, 1);
	strmap_init(&k->left, 1);
	arena_init(&k->mem, MEM_BYTES);
	arena_init(&k->scratch, MEM_BYTES);
}

void kraft_fini(struct kraft *k)
{
	image_put(k->image);
	image_put(k->before);
	strmap_fini(&k->acls);
	strmap_fini(&k->left);
	arena_fini(&k->mem);
	arena_fini(&k->scratch);
}

static char *copy(struct arena *a, struct str s)
{
	return str_null(s) ? NULL : (char *)(uintptr_t)arena_str(a, s).at;
}

void kraft_leave(struct kraft *k, struct str what, const char *why)
{
	if (why)
		strmap_put(&k->left, arena_str(&k->mem, what), copy(&k->mem, str_of(why)));
	else
		(void)strmap_remove(&k->left, what);
}

/* ---- fields ---------------------------------------------------------------------------------- */

static enum err apply(struct in *in, Weir__MetadataRecord__BodyCase kind)
{
	in->m.body_case = kind;
	return in->r.bad ? ERR_CORRUPT : image_apply(in->k->image, &in->m);
}

static void *make(struct in *in, size_t n)
{
	return arena_must(&in->k->scratch, n + 1);
}

static char *text_or_null(struct in *in)
{
	struct str s = reader_str(&in->r, true);

	if (s.n > 0 && memchr(s.at, 0, s.n))
		reader_fail(&in->r);
	return copy(&in->k->scratch, s);
}

static char *text(struct in *in)
{
	char *z = text_or_null(in);

	return z ? z : make(in, 0);
}

static ProtobufCBinaryData bytes_of(struct str s)
{
	return (ProtobufCBinaryData){ s.n, (uint8_t *)(uintptr_t)s.at };
}

static ProtobufCBinaryData uuid(struct in *in)
{
	return bytes_of(reader_take(&in->r, sizeof(struct uuid)));
}

static size_t count(struct in *in, int32_t most)
{
	int32_t n = reader_length32(&in->r, true);

	return n > most ? reader_fail(&in->r) : (size_t)i32_max(n, 0);
}

static int32_t *ids(struct in *in, size_t *n)
{
	int32_t *v = make(in, IMAGE_REPLICAS_MAX * sizeof(*v));

	*n = count(in, IMAGE_REPLICAS_MAX);
	for (size_t i = 0; i < *n; i++)
		v[i] = reader_i32(&in->r);
	return v;
}

static ProtobufCBinaryData *uuids(struct in *in, size_t *n)
{
	ProtobufCBinaryData *v = make(in, (*n = count(in, LIST_MAX)) * sizeof(*v));

	for (size_t i = 0; i < *n; i++)
		v[i] = uuid(in);
	return v;
}

/* each() reads the field of that tag, if it wants it; NULL: none is wanted. */
static void tags(struct in *in, void (*each)(struct in *, uint32_t tag, void *to), void *to)
{
	uint32_t n = reader_uvarint(&in->r);

	if (n > LIST_MAX)
		reader_fail(&in->r);
	for (; n > 0 && !in->r.bad; n--) {
		uint32_t tag = reader_uvarint(&in->r);
		struct str field = reader_take(&in->r, reader_uvarint(&in->r));
		struct in part = { .k = in->k };

		if (!each || in->r.bad)
			continue;
		reader_init(&part.r, field.at, field.n);
		each(&part, tag, to);
		in->r.bad = part.r.bad;
	}
}

/* ---- brokers: whether they are fenced does not matter, as none runs -------------------------- */

static Weir__Endpoint *endpoint(struct in *in, bool has_protocol)
{
	static const char *const protocols[] = { "PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL" };
	Weir__Endpoint *e = make(in, sizeof(*e));
	size_t protocol;

	weir__endpoint__init(e);
	e->name = text(in);
	e->host = text(in);
	e->port = reader_u16(&in->r);
	protocol = has_protocol ? reader_u16(&in->r) : 0;
	if (protocol >= ARRAY_LEN(protocols))
		protocol = reader_fail(&in->r);
	e->protocol = copy(&in->k->scratch, str_of(protocols[protocol]));
	tags(in, NULL, NULL);
	return e;
}

static void skip_range_of_versions(struct in *in)
{
	(void)reader_i32(&in->r);
	tags(in, NULL, NULL);
}

static void broker_tag(struct in *in, uint32_t tag, void *to)
{
	Weir__BrokerRecord *b = to;

	if (tag == 0)
		b->log_dirs = uuids(in, &b->n_log_dirs);
}

static enum err take_broker(struct in *in)
{
	Weir__BrokerRecord b = WEIR__BROKER_RECORD__INIT;

	b.id = reader_i32(&in->r);
	(void)reader_take(&in->r, in->version >= 2); /* comes from ZooKeeper */
	b.incarnation = uuid(in);
	b.epoch = reader_i64(&in->r);
	b.n_endpoints = count(in, LIST_MAX);
	b.endpoints = make(in, b.n_endpoints * sizeof(*b.endpoints));
	for (size_t i = 0; i < b.n_endpoints; i++)
		b.endpoints[i] = endpoint(in, true);
	for (size_t n = count(in, LIST_MAX); n > 0; n--) {
		(void)text(in);
		skip_range_of_versions(in);
	}
	b.rack = text_or_null(in);
	(void)reader_take(&in->r, in->version >= 1 ? 2 : 1); /* fenced, shutting down */
	tags(in, broker_tag, &b);
	return b.id < 0 || b.epoch < 0 ? ERR_INVALID : APPLY(in, BROKER, broker, &b);
}

static void broker_change_tag(struct in *in, uint32_t tag, void *to)
{
	Weir__BrokerChangeRecord *b = to;

	if (tag == 2)
		b->log_dirs = uuids(in, &b->n_log_dirs);
}

static enum err take_broker_change(struct in *in)
{
	Weir__BrokerChangeRecord b = WEIR__BROKER_CHANGE_RECORD__INIT;

	b.id = reader_i32(&in->r);
	b.epoch = reader_i64(&in->r);
	tags(in, broker_change_tag, &b);
	return APPLY(in, BROKER_CHANGE, broker_change, &b);
}

static enum err take_broker_remove(struct in *in)
{
	Weir__BrokerRemoveRecord b = WEIR__BROKER_REMOVE_RECORD__INIT;

	b.id = reader_i32(&in->r);
	b.epoch = reader_i64(&in->r);
	return APPLY(in, BROKER_REMOVE, broker_remove, &b);
}

static enum err take_producer_ids(struct in *in)
{
	Weir__ProducerIdsRecord p = WEIR__PRODUCER_IDS_RECORD__INIT;

	p.broker = reader_i32(&in->r);
	p.broker_epoch = reader_i64(&in->r);
	p.next_producer_id = reader_i64(&in->r);
	if (p.next_producer_id < 0 || p.next_producer_id > INT64_MAX / 2)
		return ERR_INVALID;
	return APPLY(in, PRODUCER_IDS, producer_ids, &p);
}

/* ---- topics ---------------------------------------------------------------------------------- */

static enum err take_topic(struct in *in)
{
	Weir__TopicRecord t = WEIR__TOPIC_RECORD__INIT;

	t.name = text(in);
	t.id = uuid(in);
	return APPLY(in, TOPIC, topic, &t);
}

static enum err take_topic_remove(struct in *in)
{
	Weir__TopicRemoveRecord t = WEIR__TOPIC_REMOVE_RECORD__INIT;

	t.id = uuid(in);
	return APPLY(in, TOPIC_REMOVE, topic_remove, &t);
}

static void partition_tag(struct in *in, uint32_t tag, void *to)
{
	Weir__PartitionRecord *p = to;

	if (tag == 1)
		p->elr = ids(in, &p->n_elr);
	else if (tag == 2)
		p->last_known_elr = ids(in, &p->n_last_known_elr);
}

/* Kafka writes a topic's partitions in the order of a hash table; an image wants them by number.
 * One that never comes has no replicas, which kraft_settle refuses. */
static enum err fill_gap(struct in *in, const Weir__PartitionRecord *before)
{
	Weir__PartitionRecord p = WEIR__PARTITION_RECORD__INIT;
	const struct image_topic *t;
	enum err e = ERR_OK;
	struct uuid id;

	p.topic_id = before->topic_id;
	if (!uuid_of(&p.topic_id, &id) || !(t = image_topic_by_id(in->k->image, id)) ||
	    before->partition > t->n_partitions + GAP_MAX)
		return ERR_INVALID;
	for (p.partition = t->n_partitions; !e && p.partition < before->partition; p.partition++)
		e = APPLY(in, PARTITION, partition, &p);
	return e;
}

static enum err take_partition(struct in *in)
{
	Weir__PartitionRecord p = WEIR__PARTITION_RECORD__INIT;

	p.partition = reader_i32(&in->r);
	p.topic_id = uuid(in);
	p.replicas = ids(in, &p.n_replicas);
	p.isr = ids(in, &p.n_isr);
	p.removing = ids(in, &p.n_removing);
	p.adding = ids(in, &p.n_adding);
	p.leader = reader_i32(&in->r);
	p.leader_epoch = reader_i32(&in->r);
	p.partition_epoch = reader_i32(&in->r);
	if (in->version >= 1)
		p.directories = uuids(in, &p.n_directories);
	tags(in, partition_tag, &p);
	if ((uint32_t)p.leader_epoch > EPOCH_MAX || (uint32_t)p.partition_epoch > EPOCH_MAX)
		return ERR_INVALID;
	return fill_gap(in, &p) ? ERR_INVALID : APPLY(in, PARTITION, partition, &p);
}

static void change_tag(struct in *in, uint32_t tag, void *to)
{
	Weir__PartitionChangeRecord *p = to;
	Weir__BrokerIds **lists[] = {
		[0] = &p->isr,    [2] = &p->replicas, [3] = &p->removing,
		[4] = &p->adding, [6] = &p->elr,      [7] = &p->last_known_elr
	};

	if (tag == 1) {
		p->leader = reader_i32(&in->r);
		p->has_leader = p->leader != SAME_LEADER;
	} else if (tag < ARRAY_LEN(lists) && lists[tag]) {
		Weir__BrokerIds *list = *lists[tag] = make(in, sizeof(*list));

		weir__broker_ids__init(list);
		list->id = ids(in, &list->n_id);
	}
}

static enum err take_partition_change(struct in *in)
{
	Weir__PartitionChangeRecord p = WEIR__PARTITION_CHANGE_RECORD__INIT;

	p.partition = reader_i32(&in->r);
	p.topic_id = uuid(in);
	tags(in, change_tag, &p);
	return APPLY(in, PARTITION_CHANGE, partition_change, &p);
}

/* Of one topic; without a name, of all. */
static enum err take_clear_elr(struct in *in)
{
	Weir__PartitionChangeRecord p = WEIR__PARTITION_CHANGE_RECORD__INIT;
	Weir__BrokerIds none = WEIR__BROKER_IDS__INIT;
	const struct image *im = in->k->image;
	struct str name = str_of(text(in));
	enum err e = ERR_OK;

	p.elr = p.last_known_elr = &none;
	for (int32_t i = 0; i < im->n_topics; i++) {
		struct uuid id = image_topic_at(im, i)->id;

		if (name.n > 0 && !str_eq(name, image_topic_at(im, i)->name))
			continue;
		p.topic_id = (ProtobufCBinaryData){ sizeof(id.b), id.b };
		for (p.partition = 0; !e && p.partition < image_topic_at(im, i)->n_partitions;
		     p.partition++)
			e = APPLY(in, PARTITION_CHANGE, partition_change, &p);
	}
	return e;
}

static enum err take_config(struct in *in)
{
	Weir__ConfigRecord c = WEIR__CONFIG_RECORD__INIT;
	enum err e;

	c.resource_type = reader_u8(&in->r);
	c.resource = text(in);
	c.name = text(in);
	c.value = text_or_null(in);
	if ((e = APPLY(in, CONFIG, config, &c)) != ERR_NOT_FOUND)
		return e;
	kraft_leave(in->k, arena_printf(&in->k->scratch, "%s of %s", c.name, c.resource),
		    c.value ? "not adopted: the resource is not a topic, group or registered broker"
			    : NULL);
	return ERR_OK;
}

/* ---- who may do what ------------------------------------------------------------------------- */

static enum err change_user(struct in *in, bool is_removed)
{
	Weir__UserRecord u = WEIR__USER_RECORD__INIT;

	u.name = text(in);
	u.mechanism = reader_u8(&in->r);
	u.has_removed = u.removed = is_removed;
	if (!is_removed) {
		u.salt = bytes_of(reader_bytes(&in->r, true));
		u.stored_key = bytes_of(reader_bytes(&in->r, true));
		u.server_key = bytes_of(reader_bytes(&in->r, true));
		u.iterations = reader_i32(&in->r);
		u.has_salt = u.has_stored_key = u.has_server_key = u.has_iterations = true;
	}
	return u.name[0] ? APPLY(in, USER, user, &u) : ERR_INVALID;
}

static enum err take_user(struct in *in)
{
	return change_user(in, false);
}

static enum err take_user_remove(struct in *in)
{
	return change_user(in, true);
}

/* Kept, since its removal names only the id. */
static enum err take_acl(struct in *in)
{
	struct arena *mem = &in->k->mem;
	struct str id = reader_take(&in->r, sizeof(struct uuid));
	Weir__AclRecord *a = arena_must(mem, sizeof(*a));

	weir__acl_record__init(a);
	a->resource_type = reader_u8(&in->r);
	a->resource = copy(mem, str_of(text(in)));
	a->pattern = reader_u8(&in->r);
	a->principal = copy(mem, str_of(text(in)));
	a->host = copy(mem, str_of(text(in)));
	a->operation = reader_u8(&in->r);
	a->permission = reader_u8(&in->r);
	if (!in->r.bad)
		strmap_put(&in->k->acls, arena_str(mem, id), a);
	return APPLY(in, ACL, acl, a);
}

static enum err take_acl_remove(struct in *in)
{
	struct str id = reader_take(&in->r, sizeof(struct uuid));
	Weir__AclRecord *a = in->r.bad ? NULL : strmap_find(&in->k->acls, id);

	if (!a)
		return ERR_NOT_FOUND;
	a->has_removed = a->removed = true;
	return APPLY(in, ACL, acl, a);
}

static enum err take_quota(struct in *in)
{
	Weir__QuotaRecord q = WEIR__QUOTA_RECORD__INIT;
	Weir__QuotaEntity parts[QUOTA_PARTS], *list[QUOTA_PARTS];
	enum err e;

	q.entity = list;
	q.n_entity = count(in, QUOTA_PARTS);
	for (size_t i = 0; i < q.n_entity; i++) {
		weir__quota_entity__init(list[i] = &parts[i]);
		parts[i].type = text(in);
		parts[i].name = text_or_null(in);
		tags(in, NULL, NULL);
	}
	q.key = text(in);
	q.value = reader_f64(&in->r);
	q.has_value = !reader_u8(&in->r);
	e = APPLY(in, QUOTA, quota, &q);
	return e == ERR_NOT_FOUND && !q.has_value ? ERR_OK : e;
}

static enum err leave_token(struct in *in, const char *why)
{
	kraft_leave(in->k, arena_printf(&in->k->scratch, "delegation token %s", text(in)), why);
	return ERR_OK;
}

static enum err take_token(struct in *in)
{
	(void)text(in); /* owner */
	(void)text(in); /* who asked for it */
	for (size_t renewers = count(in, LIST_MAX); renewers > 0; renewers--)
		(void)text(in);
	(void)reader_take(&in->r, 3 * sizeof(int64_t)); /* its times */
	return leave_token(in, "not adopted: clients can no longer authenticate with it");
}

static enum err take_token_remove(struct in *in)
{
	return leave_token(in, NULL);
}

/* The other levels will be those of a new cluster. */
static enum err take_feature(struct in *in)
{
	Weir__FeatureRecord f = WEIR__FEATURE_RECORD__INIT;

	f.name = text(in);
	f.level = reader_i16(&in->r);
	if (strcmp(f.name, "share.version") != 0)
		return ERR_OK;
	f.level = i32_min(i32_max(f.level, 0), feature_named(str_of(f.name))->max);
	return APPLY(in, FEATURE, feature, &f);
}

/* ---- the log itself -------------------------------------------------------------------------- */

static enum err take_begin(struct in *in)
{
	if (in->k->before)
		return ERR_INVALID;
	in->k->before = image_clone(in->k->image);
	return ERR_OK;
}

static enum err take_end(struct in *in)
{
	image_put(in->k->before);
	in->k->before = NULL;
	return ERR_OK;
}

static enum err take_abort(struct in *in)
{
	if (!in->k->before)
		return ERR_INVALID;
	image_put(in->k->image);
	in->k->image = in->k->before;
	in->k->before = NULL;
	return ERR_OK;
}

static enum err pass(struct in *in)
{
	(void)in;
	return ERR_OK;
}

static const struct {
	uint32_t newest; /* version */
	enum err (*take)(struct in *);
} kinds[] = {
	[0] = { 4, take_broker },
	[1] = { 0, take_broker_remove },
	[2] = { 0, take_topic },
	[3] = { 2, take_partition },
	[4] = { 0, take_config },
	[5] = { 2, take_partition_change },
	[7] = { 0, pass }, /* a broker is fenced */
	[8] = { 0, pass }, /* and no more */
	[9] = { 0, take_topic_remove },
	[10] = { 0, take_token },
	[11] = { 0, take_user },
	[12] = { 0, take_feature },
	[14] = { 0, take_quota },
	[15] = { 0, take_producer_ids },
	[17] = { 3, take_broker_change },
	[18] = { 0, take_acl },
	[19] = { 0, take_acl_remove },
	[20] = { 0, pass }, /* nothing */
	[21] = { 0, pass }, /* how far it has come from ZooKeeper */
	[22] = { 0, take_user_remove },
	[23] = { 0, take_begin },
	[24] = { 0, take_end },
	[25] = { 0, take_abort },
	[26] = { 0, take_token_remove },
	[27] = { 0, pass }, /* a controller comes */
	[28] = { 0, take_clear_elr },
	[29] = { 0, pass }, /* and goes */
};

/* Of the quorum's own records only the voters count (KIP-853). */
static const char *take_control(struct in *in, struct str key)
{
	struct image_ids *voters = &in->k->voters;

	if (key.n < 4 || load_be16((const uint8_t *)key.at + 2) != CONTROL_VOTERS)
		return NULL;
	(void)reader_i16(&in->r);
	voters->n = (int32_t)count(in, IMAGE_REPLICAS_MAX);
	for (int32_t i = 0; i < voters->n; i++) {
		voters->v[i] = reader_i32(&in->r);
		(void)uuid(in);
		for (size_t n = count(in, LIST_MAX); n > 0; n--)
			(void)endpoint(in, false);
		skip_range_of_versions(in);
		tags(in, NULL, NULL);
	}
	return in->r.bad ? "the list of controllers cannot be read" : NULL;
}

static const char *take(struct in *in)
{
	uint32_t frame = reader_uvarint(&in->r), kind = reader_uvarint(&in->r);
	const char *why;

	in->version = reader_uvarint(&in->r);
	if (frame != 1 || kind >= ARRAY_LEN(kinds) || !kinds[kind].take ||
	    in->version > kinds[kind].newest)
		why = "is not one that Kafka 3.9 to 4.4 writes";
	else if (kinds[kind].take(in) || in->r.bad)
		why = in->r.bad ? "cannot be read, or names more than 16 replicas"
				: "is inconsistent with the records before it";
	else
		return NULL;
	return arena_printf(&in->k->mem, "a record of type %u, version %u, %s", kind, in->version,
			    why)
		.at;
}

const char *kraft_batch(struct kraft *k, const struct batch *b, int64_t from)
{
	struct record_walk walk;
	const char *why = NULL;
	struct record r;

	if (b->attributes & BATCH_CODEC_MASK)
		return "a batch is compressed, but Kafka's controllers never compress";
	record_walk_init(&walk, b, b->at + BATCH_HEADER_BYTES,
			 (size_t)b->size - BATCH_HEADER_BYTES);
	while (!why && record_walk_next(&walk, &r)) {
		struct in in = { .k = k, .m = WEIR__METADATA_RECORD__INIT };

		if (r.value.n == 0 || r.value.n > RECORD_BYTES_MAX)
			return "a record is empty, or larger than 1 MiB";
		if (k->mem.used_bytes > MEM_BYTES / 2)
			return "there are more than 2 GiB of ACLs, tokens and configs";
		reader_init(&in.r, r.value.at, r.value.n);
		if (r.offset >= from)
			why = b->attributes & BATCH_CONTROL ? take_control(&in, r.key) : take(&in);
		arena_reset(&k->scratch);
	}
	k->last_ms = i64_max(k->last_ms, b->max_timestamp_ms);
	return walk.bad ? "the records of a batch cannot be read" : why;
}
