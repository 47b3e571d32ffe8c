/* no_manager.c - lets the broker link until manager.c exists. */
#include "broker/mirror/manager.h"
#pragma GCC diagnostic ignored "-Wunused-parameter"
#define WEAK __attribute__((weak))
WEAK void mirror_managers_adopt_image(struct shard *s) {}
WEAK void mirror_managers_stop(struct shard *s) {}
WEAK void mirror_managers_describe(struct shard *s, struct str m, struct arena *a, struct weir_mirror_status_response *r) {}
WEAK void mirror_managers_add_findings(struct shard *s, struct arena *a, Weir__NodeFindings *f, enum node_check c) {}
