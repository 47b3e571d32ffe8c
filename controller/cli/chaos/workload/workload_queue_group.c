/* workload_queue_group.c - see workload_queue.h. */
#include "controller/cli/chaos/workload/workload_queue.h"

#include "controller/cli/client/share/share_admin.h"

#include <stdio.h>

#define DEAD_LETTERS_LEVEL 2 /* of share.version */

/* A record can use up its deliveries in responses that no consumer receives.  Only its dead letter
 * tells that from a record that was skipped. */
const char *workload_find_queue_obstacle(struct cli *cli, const char *bootstrap)
{
	struct broker_addresses brokers;
	struct share_support support;

	if (!link_find_brokers(cli, bootstrap, &brokers) ||
	    !share_admin_get_support(cli, &brokers, &support))
		return NULL; /* the start of the workload reports that */
	if (!support.has_apis)
		return "the cluster has no share groups with dead letters";
	if (support.level >= DEAD_LETTERS_LEVEL)
		return NULL;
	return arena_printf(&cli->mem,
			    "the cluster's feature share.version is %d, and share groups with dead "
			    "letters need %d",
			    support.level, DEAD_LETTERS_LEVEL)
		.at;
}

static enum kerr alter_configs(struct cli *cli, const struct workload_run *run, bool is_deletion,
			       struct str *message)
{
	const char *limit = arena_printf(&cli->mem, "%d", WORKLOAD_DELIVERIES_MAX).at;
	const char *dead_letters = run->topics[WORKLOAD_TOPIC_DEAD_LETTERS].name;
	const char *const configs[][2] = {
		{ "share.auto.offset.reset", is_deletion ? NULL : "earliest" },
		{ "share.delivery.count.limit", is_deletion ? NULL : limit },
		{ "errors.deadletterqueue.topic.name", is_deletion ? NULL : dead_letters },
		{ "errors.deadletterqueue.copy.record.enable", is_deletion ? NULL : "true" },
	};

	return share_admin_set_configs(cli, &run->brokers, run->queue_group, configs,
				       ARRAY_LEN(configs), message);
}

int workload_queue_configure(struct cli *cli, const struct workload_run *run)
{
	struct str message;
	enum kerr e = alter_configs(cli, run, false, &message);

	return e ? cli_fail_code(cli, e, message, "set the configs of share group %s",
				 run->queue_group)
		 : CLI_OK;
}

void workload_queue_delete_configs(struct cli *cli, const struct workload_run *run)
{
	struct str message;
	enum kerr e = alter_configs(cli, run, true, &message);

	if (e && e != KERR_GROUP_AUTHORIZATION_FAILED)
		fprintf(stderr, "warning: the configs of group %s were not deleted: %s\n",
			run->queue_group, kerr_text(e));
}
