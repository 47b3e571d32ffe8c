/* check_model.c - the lists and the anomaly counts that all of the checker's rules use. */
#include <stdarg.h>
#include <stdio.h>

#include "controller/cli/chaos/check/check_priv.h"

void check_list_add(struct check_list *l, int64_t key, void *item)
{
	if (l->n == l->cap) {
		l->cap = l->cap ? 2 * l->cap : 4;
		l->v = mem_grow(l->v, l->cap * sizeof *l->v);
	}
	l->v[l->n++] = (struct check_entry){ key, item };
}

static uint8_t get_digit(int64_t key, int shift)
{
	return (uint8_t)(((uint64_t)key ^ (uint64_t)1 << 63) >> shift); /* negative keys first */
}

/* A radix sort that passes over the bytes in which all keys agree. */
void check_list_sort(struct check_list *l)
{
	uint64_t differing = 0;
	bool is_sorted = true;

	for (size_t i = 1; i < l->n; i++) {
		differing |= (uint64_t)l->v[i].key ^ (uint64_t)l->v[0].key;
		is_sorted &= l->v[i - 1].key <= l->v[i].key;
	}
	for (int shift = 0; shift < 64 && !is_sorted; shift += 8) {
		if (!(differing >> shift & 0xff))
			continue;
		struct check_entry *to = mem_alloc(l->n * sizeof *to);
		size_t starts[257] = { 0 };

		for (size_t i = 0; i < l->n; i++)
			starts[get_digit(l->v[i].key, shift) + 1]++;
		for (size_t i = 1; i < 256; i++)
			starts[i] += starts[i - 1];
		for (size_t i = 0; i < l->n; i++)
			to[starts[get_digit(l->v[i].key, shift)]++] = l->v[i];
		mem_free(l->v);
		*l = (struct check_list){ to, l->n, l->n };
	}
}

void check_report(struct checker *c, enum anomaly_type type, bool is_allowed,
		  const struct check_partition *p, const char *format, ...)
{
	struct anomaly *a = &c->found[type][is_allowed];
	char text[1200];
	struct str example;
	va_list args;

	if (a->count++ >= ANOMALY_EXAMPLES_MAX)
		return;
	va_start(args, format);
	vsnprintf(text, sizeof text, format, args);
	va_end(args);
	if (!p)
		example = arena_printf(&c->mem, "%s", text);
	else if (str_null(p->topic->name))
		example = arena_printf(&c->mem, "topic %d, partition %d: %s", p->topic->id,
				       p->number, text);
	else
		example = arena_printf(&c->mem, "%s-%d: %s", p->topic->name.at, p->number, text);
	a->examples[a->count - 1] = example.at;
}
