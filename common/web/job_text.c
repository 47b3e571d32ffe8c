/* job_text.c - see job_text.h. */
#include "common/web/job_text.h"

void job_text_write(struct job_text *p, void (*fill)(void *arg, struct writer *), void *arg)
{
	struct writer w;

	p->pool = bufpool_new(0);
	writer_init(&w, p->pool, 1 << 16);
	fill(arg, &w);
	p->text = writer_take(&w);
	writer_fini(&w);
}

void job_text_fini(struct job_text *p)
{
	buf_put(p->text);
	if (p->pool)
		bufpool_free(p->pool);
	*p = (struct job_text){ 0 };
}

struct buf *job_text_copy(struct bufpool *pool, const void *at, size_t n)
{
	struct buf *b = buf_new(pool, n + 1);

	if (n > 0)
		memcpy(b->at, at, n);
	b->len = (uint32_t)n;
	return b;
}
