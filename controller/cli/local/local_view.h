/* local_view.h - a local cluster as its controller sees it, and nodes named on the command line. */
#pragma once
#include "common/meta/image.h"
#include "controller/cli/local/local.h"
#include "controller/cli/client/view.h"

/* Before its controllers are asked anything: we have their own keys, whatever the shell names for
 * clients.  Not CLI_OK: a sentence says which of the files is missing. */
must_check int local_enter(struct local *);
/* NULL: the controller gives no answer.  image_put by the caller. */
struct image *local_image(struct local *, int64_t deadline_ms);
/* The same, but NULL until the controller has committed its whole log: right after its start it
 * serves older metadata. */
struct image *local_read_current_image(struct local *, int64_t deadline_ms);
/* Waits briefly until the running brokers have the committed metadata, and warns of those that do
 * not.  A broker learns of an unfencing after the controller.  Until then its Metadata omits the
 * unfenced broker, and librdkafka fails the requests that it has sent there. */
void local_wait_for_metadata(struct local *);
/* Whether the controller responds in time, even with an error. */
bool local_probe_controller(struct local *, const struct local_node *, int64_t deadline_ms);
/* Opens the cluster, looks at its processes and finds the node that the arguments name: an id, or
 * `leader-of TOPIC-PARTITION`.  Not CLI_OK: a sentence was printed. */
must_check int local_choose(struct cli *, struct local *, struct local_node **);
/* The command that brings back a node that the view misses, "weir local restart 2"; NULL: it is not
 * the local cluster of the profile, or its process runs. */
const char *local_remedy(struct cli *, const struct view *, int32_t id);
