/* broker_listeners.h - where a broker listens, and what it tells others, from its options. */
#pragma once
#include "broker/config/broker_conf.h"

/* Fills listener, n_listeners and inter_broker.  On failure `why` is one clear sentence. */
must_check enum err broker_listeners_finish(struct broker_conf *, char *why, size_t cap);
