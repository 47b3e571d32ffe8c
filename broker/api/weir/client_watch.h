/* client_watch.h - checks the groups and transactions that this broker coordinates, every few
 * seconds, and keeps the result in broker.client_report for heartbeats and metrics.  So neither a
 * scrape nor the console ever waits for coordinators.  All of it runs on shard 0. */
#pragma once

struct broker;
struct client_watch;

struct client_watch *client_watch_start(struct broker *);
void client_watch_stop(struct client_watch *); /* NULL is fine */
void client_watch_free(struct client_watch *); /* after the loops have ended; NULL is fine */
