/* unclean_loss.h - shows how many records each candidate of an unclean election would lose. */
#pragma once
#include "cluster/rpc.pb-c.h"
#include "controller/cli/client/view.h"

/* Prints, for each of these partitions without a leader (unclean_needed), its live replicas with
 * their log ends and what they lack of the newest log that can be seen.  Replicas that do not
 * answer may hold more: they are named, and the loss is not known.  What is shown becomes what is
 * agreed to.  Returns the number of partitions without a candidate. */
size_t unclean_loss_print(struct cli *, const struct view *, Weir__ElectLeaders *needed);
/* The same without the table.  The controller elects the candidate with the least loss. */
void unclean_loss_measure(struct cli *, const struct view *, Weir__ElectLeaders *needed);
