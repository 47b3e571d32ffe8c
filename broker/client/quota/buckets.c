/* buckets.c - see buckets.h. */
#include "broker/client/quota/buckets.h"

#include "common/base/map.h"
#include "common/base/spin.h"

#define TIDY_AT_MIN 64

struct buckets {
	atomic_flag busy;
	struct strmap by_name;
	uint32_t tidy_at; /* so many of them are looked through for those that are paid off */
};
struct key { /* stands before the name */
	double limit;
	int64_t of;
};

struct buckets *buckets_new(uint64_t seed)
{
	struct buckets *b = mem_alloc(sizeof(*b));

	atomic_flag_clear(&b->busy);
	strmap_init(&b->by_name, seed);
	b->tidy_at = TIDY_AT_MIN;
	return b;
}

void buckets_free(struct buckets *b)
{
	if (!b)
		return;
	STRMAP_FOR (slot, &b->by_name)
		mem_free(slot->value);
	strmap_fini(&b->by_name);
	mem_free(b);
}

static void tidy(struct buckets *b, int64_t now_us)
{
	struct strmap was = b->by_name;

	strmap_init(&b->by_name, was.seed);
	STRMAP_FOR (slot, &was) {
		struct bucket *one = slot->value;

		if (one->holders > 0 || atomic_load(&one->used.booked_us) > now_us - QUOTA_BURST_US)
			strmap_put(&b->by_name, one->name, one);
		else
			mem_free(one);
	}
	strmap_fini(&was);
	b->tidy_at = 2 * b->by_name.n + TIDY_AT_MIN;
}

static struct bucket *bucket_new(struct str name, double limit)
{
	struct bucket *one = mem_alloc(sizeof(*one) + name.n);

	one->limit = limit;
	one->name = (struct str){ memcpy(one->text, name.at, name.n), name.n };
	return one;
}

struct bucket *bucket_take(struct buckets *b, enum quota_key key, double limit, struct str name,
			   int64_t now_us)
{
	struct key k = { limit, key };
	size_t n = sizeof(k) + name.n;
	char *whole = mem_alloc(n);
	struct bucket *one;

	memcpy(whole, &k, sizeof(k));
	memcpy(whole + sizeof(k), name.at, name.n);
	spin_lock(&b->busy);
	one = strmap_find(&b->by_name, (struct str){ whole, n });
	if (!one) {
		if (b->by_name.n >= b->tidy_at)
			tidy(b, now_us);
		one = bucket_new((struct str){ whole, n }, limit);
		strmap_put(&b->by_name, one->name, one);
	}
	one->holders++;
	spin_unlock(&b->busy);
	mem_free(whole);
	return one;
}

void bucket_give(struct buckets *b, struct bucket *one)
{
	if (!one)
		return;
	spin_lock(&b->busy);
	one->holders--;
	spin_unlock(&b->busy);
}
