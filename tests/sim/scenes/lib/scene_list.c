/* scene_list.c - the list of all scenes, and how one is played. */
#include "tests/sim/mirror/mirror_run.h"
#include "tests/sim/scenes/appends.h"
#include "tests/sim/scenes/lib/scene_group.h"
#include "tests/sim/scenes/lib/scene_move.h"
#include "tests/sim/scenes/lib/scene_silent.h"
#include "tests/sim/scenes/lib/scene_trash.h"
#include "tests/sim/scenes/lib/stage.h"

#include <stdio.h>
#include <stdlib.h>

#define WORLDS 10    /* each scene is played in so many */
#define FEW_WORLDS 3 /* two clusters cost more, and so does a play for each step */
#define STEPS_MAX 1000
#define NAME_BYTES 128

static const struct scene *const tables[] = {
	recovery_scenes,   min_isr_scenes,    election_scenes,     eligible_scenes,
	reassign_scenes,   truncation_scenes, epoch_scenes,        isr_scenes,
	watermark_scenes,  storage_scenes,    moves_scenes,        regression_scenes,
	shutdown_scenes,   quorum_scenes,     silent_scenes,       producer_scenes,
	compaction_scenes, group_scenes,      transaction_scenes,  power_scenes,
	restore_scenes,    offset_scenes,     clock_scenes,        full_disk_scenes,
	history_scenes,    trash_scenes,      isolation_scenes,    mirror_scenes,
	share_scenes,      load_scenes,       journal_scenes,      missing_dir_scenes,
	health_scenes,     slow_scenes,       housekeeping_scenes, task_scenes,
	slow_disk_scenes,  cold_read_scenes,  discard_scenes,      append_scenes,
	stream_scenes,     sparse_scenes,     tier_scenes,
};

static bool play_in(uint64_t seed, int step, const struct scene *, bool is_loud);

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

static bool is_in_table(const struct scene *scene, const struct scene *table)
{
	while (table->name && table != scene)
		table++;
	return table == scene;
}

static uint64_t count_worlds(const struct scene *scene)
{
	bool is_costly = is_in_table(scene, mirror_scenes) || is_in_table(scene, journal_scenes) ||
			 is_in_table(scene, slow_scenes) || is_in_table(scene, task_scenes) ||
			 is_in_table(scene, slow_disk_scenes) ||
			 is_in_table(scene, discard_scenes) || is_in_table(scene, tier_scenes);

	return is_costly ? FEW_WORLDS : WORLDS;
}

static void play_all_steps(uint64_t seed, const struct scene *scene, bool is_loud)
{
	for (int step = 0; play_in(seed, step, scene, is_loud); step++)
		ASSERT(step < STEPS_MAX);
}

void scene_play(const char *name, bool is_loud)
{
	const struct scene *scene = find(name);
	const char *world = strchr(name, '@'), *step = strchr(name, '.');

	ASSERT(scene);
	if (world)
		(void)play_in(strtoull(world + 1, NULL, 10),
			      step ? (int)strtol(step + 1, NULL, 10) : 0, scene, is_loud);
	for (uint64_t seed = 1; !world && seed <= count_worlds(scene); seed++)
		play_all_steps(seed, scene, is_loud);
}

/* True: the scene is to be played again with the next step. */
static bool play_in(uint64_t seed, int step, const struct scene *scene, bool is_loud)
{
	struct stage stage = { .step = step };
	char name[NAME_BYTES];

	snprintf(name, sizeof(name), "%s@%llu%s%.0d", scene->name, (unsigned long long)seed,
		 step > 0 ? "." : "", step);
	stage.name = name;
	stage.cluster = cluster_new(seed);
	story_begin(stage.cluster->world, is_loud);
	story_tell(stage.cluster->world, "---- %s ----", name);
	scene->play(&stage);
	cluster_free(stage.cluster);
	return stage.has_reached_step;
}
