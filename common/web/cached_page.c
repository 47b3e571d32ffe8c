/* cached_page.c - see cached_page.h. */
#include "common/web/cached_page.h"

void paper_write(struct paper *p, void (*fill)(void *arg, struct writer *), void *arg)
{
	struct writer w;

	p->pool = bufpool_new(0);
	writer_init(&w, p->pool, 1 << 16);
	fill(arg, &w);
	p->text = writer_take(&w);
	writer_fini(&w);
}

void paper_fini(struct paper *p)
{
	buf_put(p->text);
	if (p->pool)
		bufpool_free(p->pool);
	*p = (struct paper){ 0 };
}

struct buf *paper_copy(struct bufpool *pool, const void *at, size_t n)
{
	struct buf *b = buf_new(pool, n + 1);

	if (n > 0)
		memcpy(b->at, at, n);
	b->len = (uint32_t)n;
	return b;
}
