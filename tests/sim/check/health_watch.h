/* health_watch.h - rules 92 and 93: the cluster's health agrees with what clients experience.
 *
 * It only reads, so it changes no run. */
#pragma once
#include "common/meta/health/health.h"

struct client;
struct cluster;

struct failure_streak { /* of one client's requests of one kind to one broker */
	int64_t first_us, last_us; /* 0: the last request succeeded */
};

/* A request has ended.  response: NULL if the connection failed. */
void health_watch_note_response(struct client *, int broker, int api_key, const void *response);
/* The active controller's verdict; unknown if there is none. */
enum grade health_watch_judge(const struct cluster *, enum health_service);
/* The faults have ended: runs until health says that all services work. */
void health_watch_await_all_clear(struct cluster *);
