/* listener_sasl.h - the options of a controller listener with SASL become the node's secret. */
#pragma once
#include "controller/server/options.h"

/* Fills out->node.sasl_secret, unless cluster.secret.file guards the listener.  Fails if nothing
 * would guard it; `why` is then a sentence without any secret. */
must_check enum err listener_sasl_resolve(const struct options *, struct resolved *out, char *why,
					  size_t cap);
