/* visibility.h - metadata that is hidden from the caller when ACLs are enforced.
 *
 * A broker removes such metadata from its responses and reports that in their status.  A command
 * that judges or plans for the whole cluster is then refused, because a healthy part does not prove
 * a healthy cluster.  A command that lists notes on stderr that there may be more. */
#pragma once
#include "cluster/rpc.pb-c.h"
#include "common/meta/image.h"
#include "controller/cli/base/out.h"

/* A command's .sight: parts that it needs, and what becomes of it without them. */
enum {
	VISIBILITY_CLUSTER = WEIR__HIDDEN_PART__HIDDEN_CLUSTER,
	VISIBILITY_ALL = VISIBILITY_CLUSTER | WEIR__HIDDEN_PART__HIDDEN_TOPICS |
		    WEIR__HIDDEN_PART__HIDDEN_CONFIGS,
	VISIBILITY_QUOTAS = WEIR__HIDDEN_PART__HIDDEN_QUOTAS,
	VISIBILITY_MIRROR_PATTERNS = WEIR__HIDDEN_PART__HIDDEN_MIRROR_PATTERNS,
	VISIBILITY_TRASH = 1 << 15, /* only in cli->unseen: entries were left out */
	/* it changes something by what it sees: refused in any format */
	VISIBILITY_PLANS = 1 << 16,
	VISIBILITY_LISTS = 1 << 17, /* as everything does that can be watched */
};

/* An answer has come: CLI_OK, or the exit code after a sentence.  Who reads JSON gets it as ever,
 * and the exit code in the end; cli->only_part keeps the judges from a verdict on the whole. */
must_check int visibility_check(struct cli *, const Weir__Status *);
/* If the command prints a list: says once, on stderr, that ACLs may have shortened it. */
void visibility_note_partial(struct cli *, const char *principal);

/* A topic's min.insync.replicas; 0: it may stand in configs that were left out. */
int32_t visibility_min_isr(const struct cli *, const struct image *, const struct image_topic *);
/* The same for people, and as a cell: "-" and null for 0. */
const char *visibility_min_isr_text(struct cli *, const struct image *, const struct image_topic *);
void visibility_min_isr_cell(struct out *, const struct image *, const struct image_topic *);
/* For who judges by it: CLI_OK, or the exit code after a sentence. */
must_check int visibility_need_min_isr(struct cli *, const struct image *,
				       const struct image_topic *);
