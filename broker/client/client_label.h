/* client_label.h - how a client has introduced itself, for `weir clients list`.
 *
 * Only the first requests of a connection and ApiVersions set it, so later requests pay nothing.
 * The client chooses these texts: they are truncated here, and must be escaped where shown. */
#pragma once
#include "broker/client/req.h"

struct client_label {
	struct str client_id, software_name, software_version; /* null: not sent */
	char text[];
};

void client_label_set_id(struct client *, struct str client_id);
void client_label_set_software(struct req *, struct str name, struct str version);
