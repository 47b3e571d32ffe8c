/* handover.c - a short list, looked through only when a batch comes too early. */
#include "broker/core/partition/handover.h"

static bool settle_former(struct handover *, struct former *, enum former_state, int64_t now_ms);

/* One that led twice is remembered once. */
void handover_note(struct handover *h, const struct former *f)
{
	int32_t n = 0;

	for (int32_t i = 0; i < h->n; i++)
		if (h->v[i].id != f->id)
			h->v[n++] = h->v[i];
	if (n == HANDOVER_MAX)
		memmove(h->v, h->v + 1, sizeof(h->v[0]) * (size_t)--n);
	h->v[n++] = *f;
	h->n = n;
	h->recent_until_ms = f->until_ms + HANDOVER_MS;
}

void handover_give_up(struct handover *h, int64_t now_ms)
{
	h->n = 0;
	h->recent_until_ms = 0;
	h->quiet_until_ms = now_ms + HANDOVER_QUIET_MS;
}

void handover_doubt(struct handover *h, int64_t now_ms)
{
	h->quiet_until_ms = now_ms + HANDOVER_MS;
}

bool handover_waits(struct handover *h, const enum former_state *state, int64_t now_ms)
{
	int32_t n = 0;

	for (int32_t i = 0; i < h->n; i++)
		if (!settle_former(h, &h->v[i], state[i], now_ms))
			h->v[n++] = h->v[i];
	h->n = n;
	return n > 0 || now_ms < h->quiet_until_ms;
}

/* True: nothing more of it is waited for.  The quiet time begins when it is first seen to be over:
 * clients were told a moment ago. */
static bool settle_former(struct handover *h, struct former *f, enum former_state state,
			  int64_t now_ms)
{
	if (state == FORMER_PASSES_ON)
		f->until_ms = now_ms;
	if (now_ms - f->until_ms >= HANDOVER_MS)
		return true;
	if (state == FORMER_OVER)
		h->quiet_until_ms = i64_max(h->quiet_until_ms, now_ms + HANDOVER_QUIET_MS);
	return state == FORMER_OVER;
}
