/* transactions.h - the APIs of transactions (txn/txns.h does the work). */
#pragma once
#include "broker/api/api.h"

enum api_ret handle_add_partitions_to_txn(struct req *);
enum api_ret handle_add_offsets_to_txn(struct req *);
enum api_ret handle_end_txn(struct req *);
enum api_ret handle_write_txn_markers(struct req *);
enum api_ret handle_txn_offset_commit(struct req *);
enum api_ret handle_describe_transactions(struct req *);
enum api_ret handle_list_transactions(struct req *);
