/* switch_denials.h - warns of the ACLs that will keep producers out after a switch.  An operator
 * denies WRITE at the source to stop its producers, and a mirror with --acls copies that denial. */
#pragma once
#include "common/base/map.h"
#include "controller/cli/mirror/mirror_state.h"

/* `shown` holds the hashes of the warnings that were printed before. */
void switch_print_denials(const struct mirror_state *, struct map *shown);
