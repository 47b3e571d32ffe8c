/* image_priv.h - shared by the files of image_*.c only: growing arrays, copies, ownership.
 *
 * Arrays have no stored capacity: an array of n elements has room for the next power of two, a
 * long one for the next ROOM_STEP, because many versions of it live at a time. */
#pragma once
#include "common/meta/image.h"

#define ROOM_STEP 1024

void *array_room(void *old, int32_t n, size_t each);     /* room for element n */
void array_open(void *at, int32_t n, int32_t i, size_t each); /* make a hole at i of n elements */
void array_close(void *at, int32_t n, int32_t i, size_t each);   /* close the hole at i; n before */

struct str text_dup(struct str);                         /* null stays null */
void text_free(struct str);

struct image_broker *broker_new(int32_t id);
void broker_put(struct image_broker *);
struct image_topic *topic_new(struct uuid id, struct str name);
struct image_group *conf_group_new(struct str name);

/* Where it is, or where it would be inserted; true: it is there. */
bool broker_find(const struct image *, int32_t id, int32_t *at);
bool topic_locate(const struct image *, const ProtobufCBinaryData *id, int32_t *at); /* by name */
bool conf_group_find(const struct meta_rows *, struct str name, int32_t *at);
bool config_find(const struct image_config *, int32_t n, struct str name, int32_t *at);
bool feature_find(const struct image_feature *, int32_t n, struct str name, int32_t *at);

/* A version of the row that only this image holds, so that it may be changed. */
struct image_broker *broker_own(struct image *, int32_t at);
struct image_topic *topic_own(struct image *, int32_t at);
struct image_group *conf_group_own(struct meta_rows **, int32_t at);

/* image_mirror.c.  NULL is fine, for a topic's role and for a partition's message. */
struct image_mirror_topic *mirror_topic_copy(const struct image_mirror_topic *);
void mirror_topic_free(struct image_mirror_topic *);
must_check enum err mirror_topic_apply(struct image *, const Weir__MirrorTopicRecord *);
struct image_mirroring mirroring_read(const Weir__PartitionMirroring *);
