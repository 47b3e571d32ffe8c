/* fetchers.c - keeps a fetcher for each mirror, and in it the partitions that this shard leads.
 *
 * The hooks run in the middle of a partition's own work.  So they only take notes and set the
 * timer, and a partition that leaves is freed later. */
#include "broker/mirror/fetchers.h"

#include <stdio.h>

#include "broker/mirror/bandwidth.h"
#include "broker/mirror/fetch_priv.h"
#include "broker/shard/partition/remote_range.h"
#include "broker/mirror/manager.h"
#include "broker/mirror/monitor.h"

/* ---- fetchers -------------------------------------------------------------------------------- */

static const Weir__MirrorRecord *find_record(const struct fetcher *f)
{
	return mirror_find(f->shard->image, str_of(f->name));
}

struct source *fetcher_get_source(struct fetcher *f)
{
	if (!f->source)
		f->source =
			source_new(f->shard->env, f->shard->broker->sasl_providers, find_record(f));
	return f->source;
}

/* Ends all requests and connections.  The partitions begin again with a lookup of their leaders. */
static void disconnect(struct fetcher *f)
{
	LIST_FOR (mp, &f->partitions, struct mirror_partition, node) {
		fetch_wake(mp);
		copier_lose_leader(&mp->copier, COPIER_WAITS_FOR_RESPONSE,
				   env_mono_ms(f->shard->env));
	}
	LIST_FOR (link, &f->links, struct source_link, node)
		link_free(link);
	lookup_fini_metadata(f);
	lookup_init_metadata(f);
	source_free(f->source);
	f->source = NULL;
}

static void adopt_limit(struct fetcher *f, const Weir__MirrorRecord *record)
{
	f->rate = bandwidth_compute_share(f->shard->image, record, f->shard->broker->conf->node_id);
	if (f->limit == record->bytes_per_second)
		return;
	f->limit = record->bytes_per_second;
	bandwidth_set_limit(f->bandwidth, f->limit);
	LIST_FOR (link, &f->links, struct source_link, node)
		link->not_before_us = 0;
	fetcher_wake_at(f, 0);
}

static bool needs_source(const struct fetcher *f)
{
	LIST_FOR (mp, &f->partitions, struct mirror_partition, node)
		if (fetch_needs_source(mp))
			return true;
	return false;
}

static void adopt_record(struct fetcher *f, const Weir__MirrorRecord *record)
{
	bool is_changed = f->is_paused != (bool)record->is_paused ||
			  f->follows_deletions != (bool)record->follows_deletions;

	f->is_paused = record->is_paused;
	f->follows_deletions = record->follows_deletions;
	adopt_limit(f, record);
	if (f->source && (!source_matches(f->source, record) || !needs_source(f)))
		disconnect(f);
	if (!is_changed)
		return;
	LIST_FOR (mp, &f->partitions, struct mirror_partition, node) {
		fetch_wake(mp);
		copier_recheck(&mp->copier);
	}
}

static struct fetcher *fetcher_of(struct fetchers *all, const Weir__MirrorRecord *record)
{
	struct shard *s = all->shard;
	struct fetcher *f;

	LIST_FOR (known, &all->fetchers, struct fetcher, node)
		if (strcmp(known->name, record->name) == 0)
			return known;
	f = mem_alloc(sizeof(*f));
	f->shard = s;
	f->all = all;
	(void)snprintf(f->name, sizeof(f->name), "%s", record->name);
	list_init(&f->partitions);
	list_init(&f->links);
	list_init(&f->resting);
	list_init(&f->seeking);
	list_init(&f->sought);
	list_init(&f->raising);
	list_init(&f->raised);
	map_init(&f->by_source_id, s->partitions.seed);
	timer_init(&f->timer, fetcher_on_timer, f);
	f->wake_ms = f->trim_ms = f->timer_us = INT64_MAX;
	f->bandwidth = bandwidth_open(s->broker->mirror_limits, f->name);
	lookup_init_metadata(f);
	list_push_back(&all->fetchers, &f->node);
	adopt_record(f, record);
	return f;
}

static void remove_partition(struct partition *p)
{
	struct mirror_partition *mp = p->mirror;
	struct fetcher *f = mp->fetcher;

	fetch_leave_place(mp);
	if (uuid_is_zero(mp->source_topic_id))
		f->n_without_id--;
	else if (fetcher_find(f, p->topic, mp->source_topic_id, p->number) == mp)
		(void)map_remove(&f->by_source_id, partition_key(mp->source_topic_id, p->number));
	list_remove(&mp->node);
	list_push_back(&f->all->departed, &mp->node);
	mp->partition = NULL;
	p->mirror = NULL;
}

static void free_fetcher(struct fetcher *f)
{
	LIST_FOR (mp, &f->partitions, struct mirror_partition, node)
		remove_partition(mp->partition);
	disconnect(f);
	epochs_forget_raise(f);
	timer_clear(f->shard->env, &f->timer);
	lookup_fini_metadata(f);
	map_fini(&f->by_source_id);
	bandwidth_close(f->shard->broker->mirror_limits, f->bandwidth);
	list_remove(&f->node);
	mem_free(f);
}

/* ---- partitions ------------------------------------------------------------------------------ */

struct mirror_partition *fetcher_find(const struct fetcher *f, struct str topic, struct uuid id,
				      int32_t number)
{
	const struct image_topic *t;
	const struct partition *p;

	if (!uuid_is_zero(id))
		return map_find(&f->by_source_id, partition_key(id, number));
	t = image_topic_named(f->shard->image, topic);
	p = t ? partition_find(f->shard, t->id, number) : NULL;
	return p && p->mirror && p->mirror->fetcher == f ? p->mirror : NULL;
}

void fetchers_free_departed(struct fetchers *all)
{
	LIST_FOR (mp, &all->departed, struct mirror_partition, node) {
		mem_free(mp->detail);
		mem_free(mp->aborted);
		mem_free(mp);
	}
	list_init(&all->departed);
}

static void add_partition(struct fetcher *f, struct partition *p, struct uuid source_topic_id)
{
	struct mirror_partition *mp = p->mirror = mem_alloc(sizeof(*mp));
	struct copy_view view;

	mp->partition = p;
	mp->fetcher = f;
	mp->source_topic_id = source_topic_id;
	mp->ranged_ms = COPIER_NEVER;
	list_init(&mp->queue);
	list_init(&mp->change);
	list_push_back(&f->partitions, &mp->node);
	if (uuid_is_zero(source_topic_id))
		f->n_without_id++;
	else
		map_put(&f->by_source_id, partition_key(source_topic_id, p->number), mp);
	view = fetch_make_view(mp);
	copier_init(&mp->copier, &view);
}

/* After a rejoin, nothing that the copier knows holds any more. */
static bool is_same_copy(const struct mirror_partition *mp, const struct fetcher *f,
			 const struct image_mirror_topic *role)
{
	return mp->fetcher == f && uuid_eq(mp->source_topic_id, role->source_topic_id) &&
	       (mp->is_copy || !mp->partition->mirroring.is_copy);
}

static void lead_partition(struct mirror_hooks *hooks, struct partition *p)
{
	struct fetchers *all = CONTAINER_OF(hooks, struct fetchers, hooks);
	const struct image_topic *t = image_topic_by_id(p->shard->image, p->topic_id);
	const struct image_mirror_topic *role = t ? t->mirror : NULL;
	const Weir__MirrorRecord *record = role ? mirror_find(p->shard->image, role->mirror) : NULL;
	struct fetcher *f;
	struct mirror_partition *mp;

	if (all->is_stopped || p->shard->is_stopping || !role)
		return;
	f = record ? fetcher_of(all, record) : NULL;
	if (p->mirror && !is_same_copy(p->mirror, f, role))
		remove_partition(p);
	if (!f) /* a sealed topic's mirror need not exist */
		return;
	if (!p->mirror)
		add_partition(f, p, role->source_topic_id);
	mp = p->mirror;
	mp->state = role->state;
	mp->generation = role->generation;
	mp->is_copy = p->mirroring.is_copy;
	/* A new config, or a promotion that begins, does not interrupt the fetching. */
	if (mp->place == PLACE_FETCHING && !fetch_is_idle(mp) && partition_count_missing(p) == 0) {
		link_note_position(mp);
		return;
	}
	fetch_wake(mp);
	copier_recheck(&mp->copier);
}

static void adopt_image(struct mirror_hooks *hooks)
{
	struct fetchers *all = CONTAINER_OF(hooks, struct fetchers, hooks);
	struct shard *s = all->shard;

	if (all->is_stopped || s->is_stopping)
		return;
	LIST_FOR (f, &all->fetchers, struct fetcher, node) {
		const Weir__MirrorRecord *record = find_record(f);

		if (record)
			adopt_record(f, record);
		else
			free_fetcher(f);
	}
	fetchers_free_departed(all);
	if (s->id != 0)
		return;
	mirror_managers_adopt_image(s);
	mirror_monitor_adopt_image(s);
}

/* ---- start and stop -------------------------------------------------------------------------- */

static void stop_fetchers(struct mirror_hooks *hooks)
{
	struct fetchers *all = CONTAINER_OF(hooks, struct fetchers, hooks);

	if (all->is_stopped)
		return;
	all->is_stopped = true;
	LIST_FOR (f, &all->fetchers, struct fetcher, node)
		free_fetcher(f);
	if (all->shard->id != 0)
		return;
	mirror_managers_stop(all->shard);
	mirror_monitor_stop(all->shard);
}

void mirror_fetchers_start(struct shard *s)
{
	struct fetchers *all = mem_alloc(sizeof(*all));

	all->hooks = (struct mirror_hooks){ .lead = lead_partition,
					    .leave = remove_partition,
					    .image_adopted = adopt_image,
					    .stop = stop_fetchers };
	all->shard = s;
	list_init(&all->fetchers);
	list_init(&all->departed);
	list_init(&all->raises);
	s->mirror_hooks = &all->hooks;
}

void mirror_fetchers_free(struct shard *s)
{
	struct fetchers *all = fetchers_of(s);

	stop_fetchers(&all->hooks);
	if (s->id == 0)
		mirror_monitor_free(s);
	fetchers_free_departed(all);
	epochs_free_raises(all);
	s->mirror_hooks = NULL;
	mem_free(all);
}
