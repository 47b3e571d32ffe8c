/* compat_groups.h - the parts of kafka-consumer-groups. */
#pragma once
#include "controller/cli/compat/compat.h"
#include "controller/cli/model/groups/groups.h"

/* What --group names, or with --all-groups all. */
struct compat_ids {
	const char **v;
	int n;
};
/* "\nError: ..." on stdout, and exit code 0, as Kafka's tool does it. */
int compat_group_error(const char *fmt, ...) printf_like(1, 2);
#define COMPAT_GROUP_FAILED "Executing consumer group command failed due to "
/* What Kafka's clients say of the code, and with the name of its exception in front. */
const char *compat_group_text(int code);
const char *compat_group_exception(struct cli *, int code);
/* group_check_loaded for a group that may be new.  It fails for a share group. */
must_check int compat_group_check(struct cli *, const struct group_look *);
/* At least 15, as wide as any of the texts. */
int compat_width(int width, struct str text);

int compat_groups_describe(struct cli *, const struct view *, const struct compat_ids *);
int compat_groups_reset(struct cli *, const struct view *, const struct compat_ids *);
int compat_groups_delete_offsets(struct cli *, const struct view *, const char *group);
