/* assign.h - what the assignors of consumer groups make of topics and members, for planning: all
 * members read all topics, and they are numbered in the order of their ids.  Pure. */
#pragma once
#include "common/base/base.h"

enum assignor { ASSIGN_RANGE, ASSIGN_ROUNDROBIN, ASSIGN_STICKY, ASSIGN_UNIFORM };
bool assignor_parse_name(const char *name, enum assignor *);

struct assign_topic { /* in the order of their names */
	int32_t n_partitions;
	int32_t *owner; /* by partition: the member, from 0 */
};
/* Owners of a first assignment. */
void assign(enum assignor, struct assign_topic *, int n_topics, int32_t n_members);
/* The same when `was` members have the owners that are there, and now there are n.  Those who stay
 * keep their numbers; range and roundrobin begin anew. */
void assign_again(enum assignor, struct assign_topic *, int n_topics, int32_t was,
		  int32_t n_members);
