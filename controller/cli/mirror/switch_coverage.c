#include "controller/cli/mirror/switch_coverage.h"

#include "controller/cli/mirror/name_list.h"
#include "controller/cli/mirror/source_topics.h"

static int refuse_missing(const struct mirror_state *m, const struct name_list *missing,
			  enum cli_exit code)
{
	if (missing->n == 0 || m->cli->n_args > 1)
		return CLI_OK;
	return cli_fail(m->cli, code, "mirror %s has no copy of %s, which the source has: %s",
			m->name, name_list_format(missing, &m->cli->mem),
			m->record->is_ended
				? "keep the source, and create a mirror for the rest"
				: "see weir mirror describe. To promote the rest, name "
				  "its topics, or use weir mirror alter --exclude-topics");
}

int switch_check_noted_topics(const struct mirror_state *m, enum cli_exit code)
{
	struct name_list missing = { 0 };

	for (int32_t i = 0; m->record && m->manager && i < m->manager->n_notes; i++) {
		struct str topic = m->manager->notes[i].subject;

		/* A note outlasts its cause by a round. */
		if (m->manager->notes[i].kind == MIRROR_NOTE_NO_COPY &&
		    mirror_coverage_is_missing(
			    mirror_coverage_find(m->view.image, m->record, topic)))
			name_list_add(&missing, &m->cli->mem,
				      topic.n > 0 ? cli_z(m->cli, topic) : "(hidden)");
	}
	return refuse_missing(m, &missing, code);
}

int switch_check_listed_topics(const struct mirror_state *m, struct cluster_probe *probe)
{
	struct listed_topics all = source_topics_list(probe, m->record, m->view.image);
	struct name_list missing = { 0 };

	for (int32_t i = 0; i < all.n; i++)
		if (listed_topic_lacks_copy(&all.v[i]))
			name_list_add(&missing, &m->cli->mem,
				      cli_z(m->cli, all.v[i].metadata->name));
	return refuse_missing(m, &missing, CLI_UNSAFE);
}
