/* recheck.h - a confirmation holds only for the objects that existed at the prompt.
 *
 * A prompt can wait for hours.  Each check reads the state again, and returns CLI_UNSAFE if it
 * differs, or another exit code; it has then printed the error.  With --yes it does nothing. */
#pragma once
#include "controller/cli/model/config_loss.h"
#include "controller/cli/model/groups/offset_plan.h"
#include "controller/cli/model/trash/trash.h"

/* No name may mean another topic than in `shown`. */
must_check int recheck_topics(struct cli *, enum metadata_need, const struct view *shown,
			      const char *const *names, int n);
/* For n groups and their plans: the topics must be the same, and so must each group's offsets for
 * its plan's partitions. */
must_check int recheck_offsets(struct cli *, const struct view *shown, const struct group_look *,
			       const struct offset_plan *, int n);
/* The topic must be the same, and so must its values of the configs that are to change. */
must_check int recheck_topic_configs(struct cli *, const struct view *shown,
				     const Weir__AlterConfigsResource *);
/* No further topic may lose records. */
must_check int recheck_config_loss(struct cli *, const Weir__AlterConfigsResource *,
				   const struct config_loss *shown);
/* Each item must still be there, with the same records.  `topic` is as for trash_collect. */
must_check int recheck_trash(struct cli *, const struct view *, const char *topic,
			     const struct trash_list *shown);

struct remote_topic {
	const char *name;
	struct uuid id;
};
/* No further records of the topics may be deleted in the object store, where all are purged. */
must_check int recheck_remote_trash(struct cli *, const struct view *shown,
				    const struct remote_topic *, int32_t n);

/* For a command's own check: prints that `change` happened, and returns CLI_UNSAFE. */
int recheck_refuse(struct cli *, const char *change);
