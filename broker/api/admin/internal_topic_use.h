/* internal_topic_use.h - finds out whether the internal topics of a deletion are unused.
 *
 * The controller knows no groups and no transactional ids, so it deletes their topics only if the
 * request vouches for that (DeleteTopic.may_delete_internal).  This asks every broker first.  A
 * missing response counts as use. */
#pragma once
#include "broker/api/forward.h"

/* forward_go, for a request that deletes topics. */
enum api_ret forward_topic_deletion(struct forward *, void (*respond)(struct forward *));

/* The topics of a deletion or of its dry run; NULL for any other request. */
static inline const Weir__DeleteTopics *get_topic_deletions(const Weir__Request *m)
{
	if (m->body_case == WEIR__REQUEST__BODY_CHECK_DELETE_TOPICS)
		return m->check_delete_topics;
	return m->body_case == WEIR__REQUEST__BODY_DELETE_TOPICS ? m->delete_topics : NULL;
}
