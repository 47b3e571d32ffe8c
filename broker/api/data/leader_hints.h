/* leader_hints.h - adds the current leader to a NOT_LEADER_OR_FOLLOWER response (KIP-951), so that
 * the client needs no Metadata request to find it. */
#pragma once
#include "broker/api/api.h"

struct produce_response;
struct fetch_response;
struct share_fetch_response;
struct share_acknowledge_response;
/* Adds the address of `leader` to the reply, once. */
void produce_hint(struct req *, struct produce_response *, int32_t leader);
void fetch_hint(struct req *, struct fetch_response *, int32_t leader);
void share_fetch_hint(struct req *, struct share_fetch_response *, int32_t leader);
void share_acknowledge_hint(struct req *, struct share_acknowledge_response *, int32_t leader);
