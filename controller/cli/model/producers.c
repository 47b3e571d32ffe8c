/* producers.c - each broker is asked for its partitions, PIECE at a time. */
#include "controller/cli/model/producers.h"

#include <stdlib.h>

#include "common/wire/kerr.h"
#include "controller/cli/client/broker_request.h"
#include "kafka/apis.h"

#define PIECE 50 /* they share the rows of one reply */
#define ASK_MS 10000

struct asking {
	struct cli *cli;
	struct known_producers *found;
	struct describe_producers_request_topic topics[PIECE];
	int32_t numbers[PIECE], n, n_answered;
	int16_t error; /* the last one */
};

static void keep(struct asking *a, struct str topic,
		 const struct describe_producers_response_partition *p)
{
	struct known_producers *f = a->found;

	if (p->error_code) {
		a->error = p->error_code;
		return;
	}
	a->n_answered++;
	if (f->n + p->n_active_producers > f->cap) {
		const struct known_producer *was = f->v;

		f->cap = 2 * (f->n + p->n_active_producers);
		f->v = arena_must(&a->cli->mem, sizeof(*was) * (size_t)f->cap);
		if (was)
			memcpy(f->v, was, sizeof(*was) * (size_t)f->n);
	}
	for (int32_t i = 0; i < p->n_active_producers; i++)
		f->v[f->n++] = (struct known_producer){ topic, p->partition_index,
							p->active_producers[i] };
}

/* False: it does not answer. */
static bool ask_piece(struct asking *a, const struct image_broker *b)
{
	struct describe_producers_request in = { .topics = a->topics, .n_topics = a->n };
	struct describe_producers_response out;

	a->n = 0;
	if (broker_request(a->cli, b,
			   &(struct kafka_call){ API_DESCRIBE_PRODUCERS, 0,
						 &describe_producers_request_schema,
						 &describe_producers_response_schema, &in, &out },
			   ASK_MS))
		return false;
	for (int32_t i = 0; i < out.n_topics; i++)
		for (int32_t k = 0; k < out.topics[i].n_partitions; k++)
			keep(a, out.topics[i].name, &out.topics[i].partitions[k]);
	return true;
}

static bool next_wanted(struct view_walk *w, const struct producers_search *s)
{
	while (view_walk_partition(w))
		if (s->partition >= 0
			    ? w->number == s->partition
			    : s->broker < 0 || image_ids_has(&w->partition->replicas, s->broker))
			return true;
	return false;
}

static void ask_one(struct asking *a, const struct view *v, const struct producers_search *s,
		    const struct image_broker *b)
{
	struct view_walk w;

	view_walk_init(&w, v, s->topics, s->n_topics);
	while (next_wanted(&w, s)) {
		if (b->id != (s->broker < 0 ? w.partition->leader : s->broker))
			continue;
		a->numbers[a->n] = w.number;
		a->topics[a->n] =
			(struct describe_producers_request_topic){ .name = w.topic->name,
								   .partition_indexes =
									   &a->numbers[a->n],
								   .n_partition_indexes = 1 };
		if (++a->n == PIECE && !ask_piece(a, b))
			return;
	}
	if (a->n > 0)
		(void)ask_piece(a, b);
}

static int by_place(const void *x, const void *y)
{
	const struct known_producer *a = x, *b = y;
	int by_topic = str_cmp(a->topic, b->topic);

	if (by_topic || a->partition != b->partition)
		return by_topic ? by_topic : a->partition - b->partition;
	return (a->said.producer_id > b->said.producer_id) -
	       (a->said.producer_id < b->said.producer_id);
}

int producers_ask(struct cli *cli, const struct view *v, const struct producers_search *s,
		  struct known_producers *found)
{
	struct asking a = { .cli = cli, .found = found };
	struct view_walk w;
	int32_t n = 0;

	*found = (struct known_producers){ 0 };
	for (int32_t i = 0; i < v->image->n_brokers; i++)
		ask_one(&a, v, s, v->image->brokers[i]);
	if (found->n > 0)
		qsort(found->v, (size_t)found->n, sizeof(found->v[0]), by_place);
	for (view_walk_init(&w, v, s->topics, s->n_topics); next_wanted(&w, s);)
		n++;
	if (a.n_answered == n)
		return CLI_OK;
	return cli_fail(cli, a.error == KERR_TOPIC_AUTHORIZATION_FAILED ? CLI_DENIED : CLI_PARTLY,
			"the producers of %d of %d partitions are unknown: %s", n - a.n_answered, n,
			a.error ? kerr_text(a.error)
				: "no broker responds for them; see weir cluster health");
}
