/* xml.h - a small XML document as a tree of elements, without attributes. */
#pragma once
#include "common/base/arena.h"

struct xml_element {
	struct str name, text; /* the text includes that of its descendants */
	struct xml_element *parent, *first, *last, *next;
};

/* Returns the root's parent.  NULL: it is malformed, or has a DTD or too many elements. */
const struct xml_element *xml_parse(struct arena *, struct str document);
/* The first descendant with a path like "Error/Code".  NULL and "": none, or `from` is NULL. */
const struct xml_element *xml_find_element(const struct xml_element *from, const char *path);
struct str xml_get_text(const struct xml_element *from, const char *path);
