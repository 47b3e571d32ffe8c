/* verify_place.c - a log directory, a partition's in it, or neither: by what lies there, as the
 * folder of a broker (broker-1) is called like a partition. */
#include "broker/log/check/verify.h"

#include <stdio.h>

#include "broker/log/format/checkpoint.h"
#include "broker/log/format/epoch_file.h"
#include "broker/log/format/logdir.h"

#define DELETED "-delete"
#define SEGMENT_NAME 24 /* 20 digits and .log */

static bool ends_with(const char *name, const char *suffix)
{
	size_t n = strlen(name), k = strlen(suffix);

	return n > k && strcmp(name + n - k, suffix) == 0;
}

/* Also one on its way here, or put aside; half of a deleted one may be gone. */
bool verify_is_log(const char *name)
{
	struct str topic;
	int32_t partition;

	return !ends_with(name, DELETED) &&
	       (logdir_parse(str_of(name), &topic, &partition) || logdir_is_stray(name) ||
		logdir_future_parse(str_of(name), &topic));
}

static bool has_segments(const struct verify_names *names)
{
	for (int32_t i = 0; i < names->n; i++) {
		const char *name = names->v[i].name;

		if (strlen(name) == SEGMENT_NAME && ends_with(name, ".log") &&
		    strspn(name, "0123456789") == SEGMENT_NAME - 4)
			return true;
	}
	return false;
}

/* The metadata log is a segment, too, but nothing else there is a partition's. */
static bool is_controllers(const struct verify_names *names)
{
	return !verify_has(names, "partition.metadata") &&
	       (verify_has(names, "quorum-state") ||
		(verify_has(names, "meta.properties") && has_segments(names)));
}

static bool is_partition(const struct verify_names *names)
{
	return !is_controllers(names) && (verify_has(names, "partition.metadata") ||
					  verify_has(names, EPOCH_FILE) || has_segments(names));
}

static bool is_log_dir(const struct verify_names *names)
{
	return !is_controllers(names) && (verify_has(names, "meta.properties") ||
					  verify_has(names, CHECKPOINT_RECOVERY_POINT) ||
					  verify_has(names, CHECKPOINT_HIGH_WATERMARK));
}

static bool holds(struct verify *v, const char *dir, bool (*is)(const struct verify_names *))
{
	struct verify_names names;
	bool found;

	if (verify_list(v, dir, &names) != ERR_OK)
		return false;
	found = is(&names);
	verify_names_free(&names);
	return found;
}

/* Its name and the directory that it lies in are all that is left of it. */
static bool is_emptied(struct verify *v, const struct verify_place *p)
{
	return verify_is_log(p->partition) && holds(v, p->dir, is_log_dir);
}

/* One that has lost the files that say so. */
static bool has_partitions(struct verify *v, const char *dir, const struct verify_names *names)
{
	char path[SMALL_PATH_MAX];

	for (int32_t i = 0; i < names->n; i++) {
		snprintf(path, sizeof(path), "%s/%s", dir, names->v[i].name);
		if (names->v[i].is_dir && verify_is_log(names->v[i].name) &&
		    holds(v, path, is_partition))
			return true;
	}
	return false;
}

static void split(const char *dir, struct verify_place *out)
{
	const char *slash = strrchr(dir, '/');

	out->partition = slash ? slash + 1 : dir;
	if (slash)
		snprintf(out->dir, sizeof(out->dir), "%.*s", slash == dir ? 1 : (int)(slash - dir),
			 dir);
	else
		snprintf(out->dir, sizeof(out->dir), ".");
}

enum err verify_place(struct verify *v, const char *dir, struct verify_place *out)
{
	struct verify_names names;
	enum err e = verify_list(v, dir, &names);

	if (e != ERR_OK)
		return e;
	split(dir, out);
	if (is_log_dir(&names) || has_partitions(v, dir, &names)) {
		snprintf(out->dir, sizeof(out->dir), "%s", dir);
		out->partition = NULL;
	} else if (!is_partition(&names) && !is_emptied(v, out)) {
		e = ERR_NOT_FOUND;
	}
	verify_names_free(&names);
	return e;
}
