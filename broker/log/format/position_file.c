/* position_file.c - see position_file.h. */
#include "broker/log/format/position_file.h"

#include <stdio.h>

#include "broker/log/format/small_file.h"
#include "common/base/crc32c.h"
#include "common/base/endian.h"

#define VERSION 1
#define HEAD_BYTES 8

int64_t position_file_hash_cluster(const char *cluster_id)
{
	return crc32c(0, cluster_id, strlen(cluster_id));
}

void position_file_encode(const struct position_file *p, uint8_t out[POSITION_FILE_BYTES])
{
	const int64_t v[] = { p->cluster, p->broker_epoch,  p->offset,          p->epoch,
			      p->term_id, p->highest_epoch, p->next_producer_id };

	for (size_t i = 0; i < ARRAY_LEN(v); i++)
		store_be64(out + HEAD_BYTES + 8 * i, (uint64_t)v[i]);
	store_be32(out, VERSION);
	store_be32(out + 4, crc32c(0, out + HEAD_BYTES, POSITION_FILE_BYTES - HEAD_BYTES));
}

bool position_file_decode(const uint8_t *at, size_t n, struct position_file *p)
{
	int64_t *const v[] = { &p->cluster, &p->broker_epoch,  &p->offset,          &p->epoch,
			       &p->term_id, &p->highest_epoch, &p->next_producer_id };

	if (n < POSITION_FILE_BYTES || load_be32(at) != VERSION ||
	    load_be32(at + 4) != crc32c(0, at + HEAD_BYTES, POSITION_FILE_BYTES - HEAD_BYTES))
		return false;
	for (size_t i = 0; i < ARRAY_LEN(v); i++)
		*v[i] = (int64_t)load_be64(at + HEAD_BYTES + 8 * i);
	return true;
}

enum err position_file_read(struct env *env, const char *dir, struct position_file *p)
{
	char *at;
	size_t n;
	enum err e = small_file_read(env, dir, POSITION_FILE, SMALL_PATH_MAX, &at, &n);

	if (e)
		return e;
	if (!position_file_decode((const uint8_t *)at, n, p))
		e = n == 0 ? ERR_NOT_FOUND : ERR_CORRUPT;
	mem_free(at);
	return e;
}

enum err position_file_write(struct env *env, const char *dir, struct file **file,
			     const struct position_file *p)
{
	uint8_t bytes[POSITION_FILE_BYTES];

	if (!*file) {
		char path[SMALL_PATH_MAX + sizeof(POSITION_FILE)];
		struct file *opened;
		enum err e;

		snprintf(path, sizeof(path), "%s/" POSITION_FILE, dir);
		if ((e = env->files->open(env, path, FILE_WRITE | FILE_CREATE, &opened)))
			return e;
		*file = opened;
	}
	position_file_encode(p, bytes);
	return (*file)->ops->writev(*file, &(struct file_iov){ bytes, sizeof(bytes) }, 1, 0);
}
