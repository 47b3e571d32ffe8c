/* slow_links.c - see slow_links.h. */
#include "tests/sim/faults/slow_links.h"

#define EVERY_US 2000000
#define FOR_US_MAX 8000000
#define LOOKUP_US_MAX 3000000
#define DISTANCE_US_MAX 600000

void slow_links_draw_swarm(struct swarm *s, uint64_t seed)
{
	struct prng prng;

	prng_seed(&prng, seed ^ 0xd157a47);
	s->every_us[FAULT_LOOKUP] = prng_chance(&prng, 1, 6) ? EVERY_US : 0;
	s->every_us[FAULT_DISTANT] = prng_chance(&prng, 1, 6) ? EVERY_US : 0;
}

void slow_links_draw_fault(struct fault *f, const struct swarm *s, struct prng *p)
{
	(void)s;
	f->for_us = 1 + (int64_t)prng_below(p, FOR_US_MAX);
	f->n = 1 +
	       (int64_t)prng_below(p, f->kind == FAULT_LOOKUP ? LOOKUP_US_MAX : DISTANCE_US_MAX);
}

static void end_delay(void *delay_us, void *unused)
{
	(void)unused;
	*(int64_t *)delay_us = 0;
}

bool slow_links_strike(struct strike *k)
{
	bool is_lookup = k->fault->kind == FAULT_LOOKUP;
	int64_t *delay_us = is_lookup ? &k->machine->lookup_us : &k->machine->distance_us;

	if (*delay_us > 0)
		return false;
	nemesis_tell(k->machine, is_lookup ? "has slow name lookups" : "is far away");
	*delay_us = k->fault->n;
	nemesis_after(k, end_delay, delay_us, NULL);
	return true;
}
