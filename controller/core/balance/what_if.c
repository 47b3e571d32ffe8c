/* what_if.c - see what_if.h. */
#include "controller/core/balance/what_if.h"
#include "common/base/order.h"

#include <stdlib.h>

#define ASSUMED_MAX 100
#define CAPACITY_MAX ((int64_t)1 << 53)
#define RACK_BYTES_MAX 255

/* Returns 0 if no broker has reported a capacity. */
static int64_t find_median_capacity(const struct balance_model *m, struct arena *a)
{
	int64_t *v = arena_must(a, ((size_t)m->n_brokers + 1) * sizeof(*v));
	size_t n = 0;

	for (int32_t i = 0; i < m->n_brokers; i++) {
		for (int32_t d = 0; d < m->brokers[i].n_disks; d++)
			if (!m->brokers[i].disks[d].is_failed)
				v[n] += m->brokers[i].disks[d].capacity_bytes;
		n += v[n] > 0;
	}
	qsort(v, n, sizeof(*v), compare_i64s);
	return v[n / 2];
}

/* The model's array has space for it. */
static const char *add_broker(struct balance_model *m, const Weir__AddedBroker *added,
			      int64_t median_bytes, struct arena *a)
{
	int32_t highest = m->n_brokers > 0 ? m->brokers[m->n_brokers - 1].id : 0, at;
	int64_t id = added->has_id ? added->id : (int64_t)highest + 1;
	struct balance_disk *disk = arena_must(a, sizeof(*disk));

	disk->path = STR("");
	disk->capacity_bytes = added->has_capacity_bytes ? added->capacity_bytes : median_bytes;
	if (id < 0 || id > INT32_MAX)
		return "an added broker needs an id from 0 to 2147483647";
	if (balance_locate_broker(m, (int32_t)id) >= 0)
		return arena_printf(a, "broker %d cannot be added: the id is in use", (int)id).at;
	if (disk->capacity_bytes <= 0 || disk->capacity_bytes > CAPACITY_MAX)
		return "an added broker needs a capacity from 1 byte to 9 PB";
	if (str_of(added->rack).n > RACK_BYTES_MAX)
		return "the name of a rack has at most 255 bytes";
	for (at = m->n_brokers++; at > 0 && m->brokers[at - 1].id > id; at--)
		m->brokers[at] = m->brokers[at - 1];
	m->brokers[at] = (struct balance_broker){ .id = (int32_t)id,
						  .rack = arena_str(a, str_of(added->rack)),
						  .state = BALANCE_BROKER_UP,
						  .disks = disk,
						  .n_disks = 1 };
	return NULL;
}

const char *balance_assume_brokers(struct balance_model *m, const Weir__DescribeBalancer *q,
				   struct arena *a)
{
	int64_t median_bytes = find_median_capacity(m, a);
	struct balance_broker *brokers;
	const char *mistake = NULL;

	if (q->n_added > ASSUMED_MAX || q->n_removed > ASSUMED_MAX)
		return "a plan can add at most 100 brokers, and remove at most 100";
	for (size_t i = 0; i < q->n_removed; i++) {
		int32_t at = balance_locate_broker(m, q->removed[i]);

		if (at < 0)
			return arena_printf(a, "there is no broker %d to remove", q->removed[i]).at;
		if (m->brokers[at].state == BALANCE_BROKER_UP)
			m->brokers[at].state = BALANCE_BROKER_LEAVING;
		else if (m->brokers[at].state == BALANCE_BROKER_AWAY)
			m->brokers[at].state = BALANCE_BROKER_LOST;
	}
	brokers = arena_must(a, ((size_t)m->n_brokers + q->n_added + 1) * sizeof(*brokers));
	for (int32_t i = 0; i < m->n_brokers; i++)
		brokers[i] = m->brokers[i];
	m->brokers = brokers;
	/* Those that name their ids go first, so that no other takes one of them. */
	for (size_t i = 0; i < q->n_added && mistake == NULL; i++)
		if (q->added[i]->has_id)
			mistake = add_broker(m, q->added[i], median_bytes, a);
	for (size_t i = 0; i < q->n_added && mistake == NULL; i++)
		if (!q->added[i]->has_id)
			mistake = add_broker(m, q->added[i], median_bytes, a);
	return mistake;
}
