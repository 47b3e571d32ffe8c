#include "broker/shard/tasks/dead_letter_faults.h"

#include <stdio.h>

#include "common/base/list.h"
#include "common/base/spin.h"

struct dead_letter_fault {
	struct list node;
	int32_t n_users;
	char sentence[DEAD_LETTER_FAULT_BYTES];
};
struct dead_letter_faults {
	atomic_flag busy; /* guards the list and n_users */
	struct list all;
};

struct dead_letter_faults *dead_letter_faults_new(void)
{
	struct dead_letter_faults *faults = mem_alloc(sizeof(*faults));

	atomic_flag_clear(&faults->busy);
	list_init(&faults->all);
	return faults;
}

void dead_letter_faults_free(struct dead_letter_faults *faults)
{
	ASSERT(!faults || list_empty(&faults->all));
	mem_free(faults);
}

bool dead_letter_faults_set(struct dead_letter_faults *faults, struct dead_letter_fault **fault,
			    const char *sentence)
{
	struct dead_letter_fault *old = *fault, *spare = NULL;
	bool is_new;

	if (old && sentence ? strcmp(old->sentence, sentence) == 0 : !old && !sentence)
		return false;
	if (sentence) {
		spare = mem_alloc(sizeof(*spare));
		(void)snprintf(spare->sentence, sizeof(spare->sentence), "%s", sentence);
	}
	*fault = spare;
	spin_lock(&faults->busy);
	LIST_FOR (f, &faults->all, struct dead_letter_fault, node)
		if (spare && strcmp(f->sentence, spare->sentence) == 0)
			*fault = f;
	is_new = *fault && (*fault)->n_users++ == 0;
	if (is_new)
		list_push_back(&faults->all, &(*fault)->node);
	if (old && --old->n_users == 0)
		list_remove(&old->node);
	else
		old = NULL;
	spin_unlock(&faults->busy);
	mem_free(old);
	if (!is_new)
		mem_free(spare);
	return is_new;
}

void dead_letter_faults_report(struct dead_letter_faults *faults, struct arena *mem,
			       Weir__NodeFindings *all)
{
	char told[FINDING_TOLD_MAX][DEAD_LETTER_FAULT_BYTES];
	int n = 0;

	if (!faults)
		return;
	spin_lock(&faults->busy);
	LIST_FOR (f, &faults->all, struct dead_letter_fault, node)
		if (n++ < FINDING_TOLD_MAX)
			memcpy(told[n - 1], f->sentence, sizeof(f->sentence));
	spin_unlock(&faults->busy);
	for (int i = 0; i < n; i++)
		findings_add(mem, all, CHECK_DEAD_LETTERS, GRADE_WARNING, "%s",
			     i < FINDING_TOLD_MAX ? told[i] : "");
}
