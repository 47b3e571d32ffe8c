#include "broker/mirror/core/notes.h"

#include "common/base/text.h"

void mirror_notes_init(struct mirror_notes *notes, uint64_t seed)
{
	strmap_init(&notes->by_subject, seed);
	list_init(&notes->all);
}

void mirror_notes_fini(struct mirror_notes *notes)
{
	LIST_FOR (n, &notes->all, struct mirror_note, node)
		mirror_notes_remove(notes, n->subject);
	strmap_fini(&notes->by_subject);
}

void mirror_notes_put(struct mirror_notes *notes, enum mirror_note_kind kind, struct str subject,
		      const char *text, int64_t now_ms)
{
	struct mirror_note *n = strmap_find(&notes->by_subject, subject);
	char shown[MIRROR_NOTE_MAX];
	struct text t;

	if (!n) {
		n = mem_alloc(sizeof(*n) + subject.n);
		n->subject = (struct str){ memcpy(n + 1, subject.at, subject.n), subject.n };
		strmap_put(&notes->by_subject, n->subject, n);
		list_push_back(&notes->all, &n->node);
	}
	if (!n->text || n->kind != kind)
		n->since_ms = now_ms;
	n->kind = kind;
	n->is_renewed = true;
	text_init(&t, shown, sizeof(shown));
	text_shown(&t, str_of(text));
	n->text = memcpy(mem_grow(n->text, t.n + 1), shown, t.n + 1);
}

void mirror_notes_remove(struct mirror_notes *notes, struct str subject)
{
	struct mirror_note *n = strmap_remove(&notes->by_subject, subject);

	if (!n)
		return;
	list_remove(&n->node);
	mem_free(n->text);
	mem_free(n);
}

void mirror_notes_sweep(struct mirror_notes *notes)
{
	LIST_FOR (n, &notes->all, struct mirror_note, node) {
		if (n->is_renewed)
			n->is_renewed = false;
		else
			mirror_notes_remove(notes, n->subject);
	}
}
