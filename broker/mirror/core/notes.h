/* notes.h - sentences for the operator, one for each subject: a topic, a group or a keyword. */
#pragma once
#include "common/base/list.h"
#include "common/base/map.h"
#include "common/meta/mirror_status.h"

#define MIRROR_NOTE_MAX 768 /* bytes of a text; a longer one is cut */

struct mirror_note {
	struct list node;
	enum mirror_note_kind kind;
	bool is_renewed;  /* since the last sweep */
	int64_t since_ms; /* the subject has had a note of this kind since then */
	char *text;       /* safe to print */
	struct str subject;
};
struct mirror_notes {
	struct strmap by_subject;
	struct list all; /* oldest first */
};

void mirror_notes_init(struct mirror_notes *, uint64_t seed);
void mirror_notes_fini(struct mirror_notes *);
/* Adds or replaces the subject's note. */
void mirror_notes_put(struct mirror_notes *, enum mirror_note_kind, struct str subject,
		      const char *text, int64_t now_ms);
void mirror_notes_remove(struct mirror_notes *, struct str subject);
/* Removes the notes that were not put since the last sweep. */
void mirror_notes_sweep(struct mirror_notes *);
