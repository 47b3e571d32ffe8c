/* scene_list.c - the list of all scenes, and how one is played. */
#include "tests/sim/mirror/mirror_run.h"
#include "tests/sim/scenes/lib/scene_group.h"
#include "tests/sim/scenes/lib/scene_silent.h"
#include "tests/sim/scenes/lib/scene_trash.h"
#include "tests/sim/scenes/lib/stage.h"

#include <stdio.h>
#include <stdlib.h>

#define WORLDS 10       /* each scene is played in so many */
#define MIRROR_WORLDS 3 /* two clusters cost more */
#define NAME_BYTES 128

static const struct scene *const tables[] = {
	recovery_scenes,   min_isr_scenes,    election_scenes, eligible_scenes,    reassign_scenes,
	truncation_scenes, epoch_scenes,      isr_scenes,      watermark_scenes,   storage_scenes,
	moves_scenes,      regression_scenes, shutdown_scenes, quorum_scenes,      silent_scenes,
	producer_scenes,   compaction_scenes, group_scenes,    transaction_scenes, power_scenes,
	restore_scenes,    offset_scenes,     clock_scenes,    full_disk_scenes,   history_scenes,
	trash_scenes,      isolation_scenes,  mirror_scenes,   share_scenes,       load_scenes,
};

static void play_in(uint64_t seed, const struct scene *, bool is_loud);

const struct scene *scene_at(int i)
{
	for (size_t t = 0; t < ARRAY_LEN(tables); t++)
		for (const struct scene *s = tables[t]; s->name; s++)
			if (i-- == 0)
				return s;
	return NULL;
}

static const struct scene *find(const char *name)
{
	const struct scene *scene;
	size_t n = strcspn(name, "@");

	for (int i = 0; (scene = scene_at(i)); i++)
		if (strncmp(scene->name, name, n) == 0 && scene->name[n] == 0)
			break;
	return scene;
}

bool scene_is(const char *name)
{
	return find(name) != NULL;
}

static uint64_t count_worlds(const struct scene *scene)
{
	for (const struct scene *s = mirror_scenes; s->name; s++)
		if (s == scene)
			return MIRROR_WORLDS;
	return WORLDS;
}

void scene_play(const char *name, bool is_loud)
{
	const struct scene *scene = find(name);
	const char *world = strchr(name, '@');

	ASSERT(scene);
	if (world)
		play_in(strtoull(world + 1, NULL, 10), scene, is_loud);
	for (uint64_t seed = 1; !world && seed <= count_worlds(scene); seed++)
		play_in(seed, scene, is_loud);
}

static void play_in(uint64_t seed, const struct scene *scene, bool is_loud)
{
	struct stage stage = { 0 };
	char name[NAME_BYTES];

	snprintf(name, sizeof(name), "%s@%llu", scene->name, (unsigned long long)seed);
	stage.name = name;
	stage.cluster = cluster_new(seed);
	story_begin(stage.cluster->world, is_loud);
	story_tell(stage.cluster->world, "---- %s ----", name);
	scene->play(&stage);
	cluster_free(stage.cluster);
}
