/* groups.h - how far behind consumer groups are.
 *
 * Leaders on other brokers have to be asked for that, so no scrape waits for it: while somebody
 * scrapes, this broker's own groups are looked at every few seconds, and the last look is shown. */
#pragma once
#include "broker/http/request.h"
#include "common/web/json_write.h"

struct groups;

struct groups *groups_new(struct broker *);
void groups_stop(struct groups *); /* on shard 0 */
void groups_free(struct groups *);
/* On shard 0: the last look, with a reference, and there will be newer ones; NULL: none yet.  It is
 * the samples by groups and topics, ready to be sent; is_detailed: what groups_detail needs. */
struct buf *groups_last(struct groups *, bool is_detailed);
void groups_detail(struct writer *, const struct buf *last); /* by partitions; any thread */

/* All groups of the cluster as JSON, by asking every broker now. */
void groups_answer(struct web_request *);

/* Asks a coordinator for lag, and unpacks its response; NULL: none came, or it is a refusal. */
struct web_call *groups_call_lag(struct web_request *, int32_t broker, Weir__DescribeLag *);
const Weir__GroupLags *groups_read_lag(struct web_request *, const struct web_call *);
/* Writes a group's name, state and sums into the open object. */
void groups_put_summary(struct json *, const Weir__GroupLag *, int32_t coordinator);
/* The same for the counts of a share group or share partition; nothing for NULL. */
void groups_put_share(struct json *, Weir__ShareProgress *);
const char *groups_status_name(Weir__LagStatus);
