/* balancer_print.h - prints the balancer's state and plan in the format that -o chose.
 *
 * JSON has the whole state.  CSV, names, --columns and --sort-by concern the list of moves. */
#pragma once
#include "cluster/rpc.pb-c.h"
#include "controller/cli/base/cli.h"

#define JSON_BALANCER_MOVES                                                                        \
	"[{partition:str kind:str goal:str from:int to:int from_disk:str? to_disk:str? bytes:int " \
	"copied_bytes:int? reason:str?}]"
#define JSON_BALANCER_LOAD "{bytes:int leader_bytes_per_second:int replicas:int leaders:int}"
#define JSON_BALANCER                                                                              \
	"Balancer{mode:str activity:str waits_for:str? paused:bool applying:bool done_moves:int "  \
	"done_bytes:int left_bytes:int bytes_per_second:int left_ms:int? "                         \
	"moving:" JSON_BALANCER_MOVES " plan:{age_ms:int total_moves:int total_bytes:int "         \
	"moves:" JSON_BALANCER_MOVES " brokers:[{id:int rack:str? state:str capacity_bytes:int "   \
	"copy_limit_bytes_per_second:int? rebuild_in_ms:int? before:" JSON_BALANCER_LOAD           \
	" after:" JSON_BALANCER_LOAD " disks:[{path:str failed:bool capacity_bytes:int "           \
	"before_bytes:int after_bytes:int}]}] obstacles:[str]}?}"

/* Prints the activity, the progress, the brokers and the moves in progress. */
void balancer_print_status(struct cli *, const Weir__BalancerState *);
/* Prints the brokers and the planned moves.  The state must have a plan. */
void balancer_print_plan(struct cli *, const Weir__BalancerState *);
/* "3 moves and 1.2 GB done, 4.0 GB left at 50 MB/s, about 1m20s", in cli->mem. */
const char *balancer_format_progress(struct cli *, const Weir__BalancerState *);
