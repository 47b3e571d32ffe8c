#include "tests/sim/workload/parts.h"

#include "common/wire/schema.h"
#include "kafka/consumer_protocol.h"

#define VERSION 2 /* with the generation */
#define BYTES_MAX ((size_t)1 << 20)

bool parts_are_read(const struct sim_topic *t)
{
	return !t->is_internal && !t->may_go;
}

int parts_count(const struct cluster *c)
{
	int n = 0;

	for (int t = 0; t < c->n_topics; t++)
		n += parts_are_read(&c->topic[t]) ? c->topic[t].n_partitions : 0;
	return n;
}

/* ---- as bytes ------------------------------------------------------------------------------- */

static struct str encode(struct env *env, struct arena *a, const struct schema *s, const void *v)
{
	struct writer w;
	struct buf *buf;
	struct str copy;

	writer_init(&w, env->bufs, 0);
	writer_u16(&w, VERSION);
	schema_encode(s, VERSION, v, &w);
	buf = writer_take(&w);
	writer_fini(&w);
	ASSERT(buf);
	copy = arena_str(a, (struct str){ (const char *)buf->at, buf->len });
	buf_put(buf);
	return copy;
}

static int32_t list(const struct part_set *p, int t, int32_t *out)
{
	int32_t n = 0;

	for (int32_t i = 0; i < SIM_PARTITIONS_MAX; i++)
		if (p->has[t][i])
			out[n++] = i;
	return n;
}

struct str parts_subscription(const struct cluster *c, struct env *env, struct arena *a,
			      const struct share *s)
{
	struct consumer_protocol_subscription_owned_partition had[SIM_TOPICS_MAX];
	int32_t numbers[SIM_TOPICS_MAX][SIM_PARTITIONS_MAX];
	struct consumer_protocol_subscription v;
	struct str topics[SIM_TOPICS_MAX];

	schema_init(&consumer_protocol_subscription_schema, &v);
	v.topics = topics;
	v.owned_partitions = had;
	v.generation_id = s->generation;
	for (int t = 0; t < c->n_topics; t++) {
		if (!parts_are_read(&c->topic[t]))
			continue;
		had[v.n_topics].topic = topics[v.n_topics] = str_of(c->topic[t].name);
		had[v.n_topics].partitions = numbers[t];
		had[v.n_topics].n_partitions = list(&s->had, t, numbers[t]);
		v.n_owned_partitions = ++v.n_topics;
	}
	return encode(env, a, &consumer_protocol_subscription_schema, &v);
}

struct str parts_assignment(const struct cluster *c, struct env *env, struct arena *a,
			    const struct part_set *p)
{
	struct consumer_protocol_assignment_assigned_partition gets[SIM_TOPICS_MAX];
	int32_t numbers[SIM_TOPICS_MAX][SIM_PARTITIONS_MAX];
	struct consumer_protocol_assignment v;

	schema_init(&consumer_protocol_assignment_schema, &v);
	v.assigned_partitions = gets;
	for (int t = 0; t < c->n_topics; t++) {
		int32_t n = list(p, t, numbers[t]);

		if (n == 0)
			continue;
		gets[v.n_assigned_partitions].topic = str_of(c->topic[t].name);
		gets[v.n_assigned_partitions].partitions = numbers[t];
		gets[v.n_assigned_partitions++].n_partitions = n;
	}
	return encode(env, a, &consumer_protocol_assignment_schema, &v);
}

static void mark(const struct cluster *c, struct str topic, const int32_t *v, int32_t n,
		 struct part_set *out)
{
	for (int t = 0; t < c->n_topics; t++)
		for (int32_t i = 0; i < n && str_eq(topic, str_of(c->topic[t].name)); i++)
			out->has[t][v[i]] = true;
}

static bool decode(const struct schema *s, struct str bytes, struct arena *a, void *out)
{
	struct reader r;

	arena_init(a, BYTES_MAX);
	reader_init(&r, bytes.at, bytes.n);
	return bytes.n > 0 && reader_i16(&r) == VERSION && !schema_decode(s, VERSION, &r, a, out);
}

void parts_read_subscription(const struct cluster *c, struct str bytes, struct share *out)
{
	struct consumer_protocol_subscription v;
	struct arena a;
	bool is_good = decode(&consumer_protocol_subscription_schema, bytes, &a, &v);

	ASSERT(is_good);
	*out = (struct share){ .generation = v.generation_id };
	for (int32_t k = 0; k < v.n_owned_partitions; k++)
		mark(c, v.owned_partitions[k].topic, v.owned_partitions[k].partitions,
		     v.owned_partitions[k].n_partitions, &out->had);
	arena_fini(&a);
}

/* Empty: the leader did not know this member. */
void parts_read_assignment(const struct cluster *c, struct str bytes, struct part_set *out)
{
	struct consumer_protocol_assignment v;
	struct arena a;

	*out = (struct part_set){ 0 };
	if (decode(&consumer_protocol_assignment_schema, bytes, &a, &v))
		for (int32_t k = 0; k < v.n_assigned_partitions; k++)
			mark(c, v.assigned_partitions[k].topic, v.assigned_partitions[k].partitions,
			     v.assigned_partitions[k].n_partitions, out);
	arena_fini(&a);
}

/* ---- dividing ------------------------------------------------------------------------------- */

/* Of several who say so the one of the newest generation; -1: nobody. */
static int owner_of(const struct share *v, int n, int t, int p)
{
	int at = -1;

	for (int i = 0; i < n; i++)
		if (v[i].had.has[t][p] && (at < 0 || v[i].generation > v[at].generation))
			at = i;
	return at;
}

static int least(const int *n_parts, int n)
{
	int at = 0;

	for (int i = 1; i < n; i++)
		if (n_parts[i] < n_parts[at])
			at = i;
	return at;
}

void parts_divide(const struct cluster *c, struct share *v, int n, bool is_cooperative)
{
	int total = parts_count(c), n_parts[64] = { 0 }, few = total / n, n_more = total % n;

	ASSERT(n > 0 && n <= (int)ARRAY_LEN(n_parts));
	for (int round = 0; round < 2; round++) /* who stays, then who moves */
		for (int t = 0; t < c->n_topics; t++)
			for (int p = 0;
			     parts_are_read(&c->topic[t]) && p < c->topic[t].n_partitions; p++) {
				int had = owner_of(v, n, t, p), gets = had;

				if (had >= 0 && v[had].gets.has[t][p])
					continue;
				if (round == 0 && (had < 0 || n_parts[had] > few ||
						   (n_parts[had] == few && n_more == 0)))
					continue;
				if (round == 0 && n_parts[had] == few)
					n_more--;
				if (round == 1)
					gets = least(n_parts, n);
				n_parts[gets]++;
				v[gets].gets.has[t][p] = !is_cooperative || had < 0 || had == gets;
			}
}
