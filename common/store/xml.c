/* xml.c - see xml.h. */
#include "common/store/xml.h"

#include <expat.h>

#include "common/base/text.h"

#define ELEMENTS_MAX 100000

struct builder {
	XML_Parser parser;
	struct arena *mem;
	struct xml_element *open;
	struct text text; /* without a DTD it cannot be longer than the document */
	int n_elements;
};

static void open_element(void *arg, const char *name, const char **attributes)
{
	struct builder *b = arg;
	struct xml_element *e = arena_must(b->mem, sizeof(*e)), *parent = b->open;

	(void)attributes;
	e->name = arena_str(b->mem, str_of(name));
	e->text.at = b->text.at + b->text.n;
	e->parent = parent;
	*(parent->last ? &parent->last->next : &parent->first) = e;
	b->open = parent->last = e;
	if (++b->n_elements > ELEMENTS_MAX)
		XML_StopParser(b->parser, false);
}

static void close_element(void *arg, const char *name)
{
	struct builder *b = arg;

	(void)name;
	b->open->text.n = (size_t)(b->text.at + b->text.n - b->open->text.at);
	b->open = b->open->parent;
}

static void append_text(void *arg, const char *at, int n)
{
	struct builder *b = arg;

	text_str(&b->text, (struct str){ at, (size_t)n });
}

static void refuse_dtd(void *arg, const char *name, const char *system, const char *id, int subset)
{
	const struct builder *b = arg;

	(void)name, (void)system, (void)id, (void)subset;
	XML_StopParser(b->parser, false);
}

const struct xml_element *xml_parse(struct arena *mem, struct str document)
{
	struct builder b = { XML_ParserCreate("UTF-8"), mem,
			     .open = arena_must(mem, sizeof(*b.open)) };
	bool is_valid;

	ASSERT(b.parser && document.n < INT32_MAX);
	document = str_trim(document);
	text_init(&b.text, arena_must(mem, document.n + 1), document.n + 1);
	XML_SetUserData(b.parser, &b);
	XML_SetElementHandler(b.parser, open_element, close_element);
	XML_SetCharacterDataHandler(b.parser, append_text);
	XML_SetStartDoctypeDeclHandler(b.parser, refuse_dtd);
	is_valid = XML_Parse(b.parser, document.at, (int)document.n, true) == XML_STATUS_OK;
	XML_ParserFree(b.parser);
	return is_valid && !b.text.cut ? b.open : NULL;
}

const struct xml_element *xml_find_element(const struct xml_element *from, const char *path)
{
	struct str rest = str_of(path), name;

	while (from && str_cut(&rest, '/', &name))
		for (from = from->first; from && !str_eq(from->name, name);)
			from = from->next;
	return from;
}

struct str xml_get_text(const struct xml_element *from, const char *path)
{
	const struct xml_element *found = xml_find_element(from, path);

	return found ? found->text : STR("");
}
