/* settings.h - finds options in which brokers differ although they should agree.
 *
 * Each broker sends these options when it registers (tasks/settings.c).  Only the active
 * controller sees the values; it reports the differences as findings. */
#pragma once
#include "common/meta/health/findings.h"
#include "common/meta/image.h"

#define SETTINGS_MAX 128 /* of one broker; further ones are ignored */

/* `of` has one entry for each broker of the image; NULL: its settings are unknown. */
void settings_compare(struct arena *, const struct image *, const Weir__Settings *const *of,
		      Weir__NodeFindings *);
/* Whether a broker authenticates or authorizes clients.  If `of` is NULL, only SASL is seen. */
bool settings_restrict_clients(struct arena *, const struct image *,
			       const Weir__Settings *const *of);
/* Reports listeners through which a client bypasses the authentication of the others. */
void settings_check_listeners(struct arena *, const struct image *, const Weir__Settings *const *of,
			      Weir__NodeFindings *);
