/* groups.h - the APIs of consumer groups (broker/coord does the work). */
#pragma once
#include "broker/api/api.h"

enum api_ret handle_find_coordinator(struct req *);
enum api_ret handle_join_group(struct req *);
enum api_ret handle_sync_group(struct req *);
enum api_ret handle_heartbeat(struct req *);
enum api_ret handle_leave_group(struct req *);
enum api_ret handle_offset_commit(struct req *);
enum api_ret handle_offset_fetch(struct req *);
enum api_ret handle_offset_delete(struct req *);
enum api_ret handle_describe_groups(struct req *);
enum api_ret handle_list_groups(struct req *);
enum api_ret handle_delete_groups(struct req *);
enum api_ret handle_consumer_group_heartbeat(struct req *);
enum api_ret handle_consumer_group_describe(struct req *);
