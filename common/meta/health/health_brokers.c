/* health_brokers.c - the findings that brokers give: their disks, whom they turn away, racks. */
#include "common/base/words.h"
#include "common/meta/health/health.h"

#include <inttypes.h>

#define SEGMENT_INODES 4 /* a log, two indexes and a producer snapshot */
#define BLOCK_BYTES 4096
#define DISK_FULL_SOON_MS INT64_C(86400000)
#define CERTIFICATE_SOON_MS (30 * INT64_C(86400000))

struct survey {
	struct arena *mem;
	int32_t asked, silent; /* silent: fenced ones, too */
	int worst_percent;     /* -1: none is known */
	int32_t worst_broker;
	bool is_worst_by_inodes;
	int64_t full_in_ms; /* the disk that is full first; DISK_FULL_SOON_MS: none before */
	int32_t full_broker;
	const char *full_path;
	bool is_full, is_rejecting, lacks_reserve;
	struct finding disks, doors, compaction, rot;
	struct finding certificates; /* no detail: nobody has one */
};

/* ---- what each says of itself ---------------------------------------------------------------- */

static bool lacks_inodes(const Weir__LogDirCondition *d)
{
	return d->total_inodes > 0 && d->free_inodes < SEGMENT_INODES;
}

static void tell_dir(struct survey *s, int32_t broker, const Weir__LogDirCondition *d)
{
	struct arena *mem = s->mem;

	s->disks.grade = GRADE_CRITICAL;
	if (d->is_offline)
		finding_tell(mem, &s->disks,
			     arena_printf(mem,
					  "broker %d: directory %s failed, its replicas are "
					  "offline: repair the disk and restart the broker",
					  broker, d->path)
				     .at);
	else if (lacks_inodes(d))
		finding_tell(
			mem, &s->disks,
			arena_printf(mem,
				     "broker %d: disk of %s is out of inodes, writes that need "
				     "a new segment or partition are refused: delete files "
				     "or topics",
				     broker, d->path)
				.at);
	else
		finding_tell(
			mem, &s->disks,
			arena_printf(
				mem,
				"broker %d: disk of %s is full, writes to it are refused (%s free, "
				"%s kept free): add space, delete topics or trim whole segments, "
				"purge -stray directories from the trash, or move its leaders",
				broker, d->path, words_of_bytes(mem, d->free_bytes),
				words_of_bytes(mem, d->free_bytes_min))
				.at);
}

static void note_usage(struct survey *s, int32_t broker, int64_t n_free, int64_t total,
		       bool is_of_inodes)
{
	int percent = total > 0 ? (int)(100 - (double)n_free * 100 / (double)total) : -1;

	if (percent <= s->worst_percent || (is_of_inodes && percent < DISK_FILLING_PERCENT))
		return;
	s->worst_percent = percent;
	s->worst_broker = broker;
	s->is_worst_by_inodes = is_of_inodes;
}

static void look_at_dir(struct survey *s, int32_t broker, const Weir__LogDirCondition *d)
{
	s->is_full |= !d->is_offline && d->is_full;
	s->lacks_reserve |=
		!d->is_offline && d->is_full && d->has_free_bytes && d->free_bytes < BLOCK_BYTES;
	if (d->is_offline || d->is_full || lacks_inodes(d))
		tell_dir(s, broker, d);
	if (d->is_offline || !d->has_total_bytes || d->total_bytes <= 0)
		return;
	if (d->has_full_in_ms && d->full_in_ms < s->full_in_ms) {
		s->full_in_ms = d->full_in_ms;
		s->full_broker = broker;
		s->full_path = d->path;
	}
	note_usage(s, broker, d->free_bytes, d->total_bytes, false);
	note_usage(s, broker, d->free_inodes, d->total_inodes, true);
}

/* Nothing fails yet. */
static void tell_near(struct survey *s, int32_t broker, const Weir__BrokerCondition *c)
{
	struct arena *mem = s->mem;

	if (s->doors.grade == GRADE_OK)
		s->doors.grade = GRADE_WARNING;
	finding_tell(mem, &s->doors,
		     arena_printf(mem,
				  "broker %d will soon reject connections, %" PRId64 " of %" PRId64
				  " file descriptors are in use: raise LimitNOFILE (ulimit -n) and "
				  "restart it",
				  broker, c->files, c->files_max)
			     .at);
}

static void look_at_doors(struct survey *s, int32_t broker, const Weir__BrokerCondition *c)
{
	bool is_out = c->has_files_max && c->files >= c->files_max;
	bool is_near = c->has_files_max && c->files_max - c->files <= c->files_max / 10;
	struct arena *mem = s->mem;
	const char *why = is_out ? arena_printf(mem,
						"%" PRId64 " file descriptors are in use: raise "
						"LimitNOFILE (ulimit -n) and restart it",
						c->files)
					   .at
				 : "max.connections or max.connections.per.ip is reached";

	if (!is_out && !c->is_at_limit) {
		if (is_near)
			tell_near(s, broker, c);
		return;
	}
	s->is_rejecting = true;
	if (is_out || s->doors.grade == GRADE_OK)
		s->doors.grade = is_out ? GRADE_CRITICAL : GRADE_WARNING;
	finding_tell(mem, &s->doors,
		     arena_printf(mem, "broker %d rejects connections, %s", broker, why).at);
}

/* Its records are all there; but it grows. */
static void look_at_compaction(struct survey *s, int32_t broker, const Weir__BrokerCondition *c)
{
	struct arena *mem = s->mem;

	if (c->uncompacted <= 0)
		return;
	s->compaction.grade = GRADE_WARNING;
	s->compaction.next = "topics compaction";
	finding_tell(
		mem, &s->compaction,
		arena_printf(mem, "broker %d cannot compact %d partition%s: %s", broker,
			     c->uncompacted, c->uncompacted == 1 ? "" : "s",
			     c->uncompacted_first ? words_shown(mem, c->uncompacted_first) : "")
			.at);
}

/* What was mended is no loss, but disks that forget go on with it. */
static void look_at_rot(struct survey *s, int32_t broker, const Weir__BrokerCondition *c)
{
	struct arena *mem = s->mem;

	if (c->rotten > 0) {
		s->rot.grade = GRADE_CRITICAL;
		s->rot.can_wait = false;
		finding_tell(mem, &s->rot,
			     arena_printf(mem,
					  "broker %d has damaged records in %d partition%s: check "
					  "its disk; %s",
					  broker, c->rotten, c->rotten == 1 ? "" : "s",
					  c->rotten_first ? words_shown(mem, c->rotten_first) : "")
				     .at);
	} else if (c->mended > 0) {
		s->rot.can_wait = s->rot.grade != GRADE_CRITICAL;
		s->rot.grade = i32_max((int32_t)s->rot.grade, GRADE_WARNING);
		finding_tell(mem, &s->rot,
			     arena_printf(mem,
					  "broker %d has repaired %" PRId64
					  " corrupt segment%s since it started: check its disk",
					  broker, c->mended, c->mended == 1 ? "" : "s")
				     .at);
	}
}

/* For brokers of older versions, which report no findings. */
static void look_at_certificate(struct survey *s, int32_t broker, const Weir__BrokerCondition *c)
{
	struct finding *f = &s->certificates;
	struct arena *mem = s->mem;
	int64_t left_ms = c->certificate_left_ms;
	const char *when;

	if (!c->has_certificate_left_ms || findings_get(c->findings, CHECK_CERTIFICATES))
		return;
	if (left_ms >= CERTIFICATE_SOON_MS) {
		f->detail = f->detail ? f->detail : "none ends within 30 days";
		return;
	}
	f->grade = i32_max((int32_t)f->grade, left_ms > 0 ? GRADE_WARNING : GRADE_CRITICAL);
	f->can_wait = f->grade == GRADE_WARNING;
	when = words_of_duration(mem, left_ms > 0 ? left_ms : -left_ms);
	when = left_ms > 0 ? arena_printf(mem, "ends in %s", when).at
			   : arena_printf(mem, "expired %s ago, clients refuse it", when).at;
	finding_tell(mem, f,
		     arena_printf(mem,
				  "broker %d: the certificate of its listener %s %s: replace it in "
				  "its file, no restart is needed",
				  broker,
				  c->certificate_of ? words_shown(mem, c->certificate_of) : "",
				  when)
			     .at);
}

static void survey(struct arena *mem, const struct health_facts *v, const struct health *h,
		   struct survey *s)
{
	*s = (struct survey){ .mem = mem, .worst_percent = -1, .full_in_ms = DISK_FULL_SOON_MS };
	s->disks = (struct finding){ .check = "disks", .is_of_brokers = true };
	s->doors = (struct finding){ .check = "connections",
				     .detail = "no broker is known to reject connections",
				     .is_of_brokers = true };
	s->compaction = (struct finding){ .check = "compaction",
					  .detail = "no partition is known to be skipped",
					  .is_of_brokers = true };
	s->rot = (struct finding){ .check = "rot",
				   .detail = "no damaged records are known",
				   .is_of_brokers = true };
	s->certificates = (struct finding){ .check = "certificates", .is_of_brokers = true };
	for (int32_t i = 0; i < v->image->n_brokers; i++) {
		const struct image_broker *b = v->image->brokers[i];
		const Weir__BrokerCondition *c = h->conditions[i];

		s->asked++;
		s->silent += c == NULL;
		for (size_t d = 0; c && d < c->n_dirs; d++)
			look_at_dir(s, b->id, c->dirs[d]);
		if (c)
			look_at_doors(s, b->id, c);
		if (c)
			look_at_compaction(s, b->id, c);
		if (c)
			look_at_rot(s, b->id, c);
		if (c)
			look_at_certificate(s, b->id, c);
	}
}

/* Of disks that are not full yet: early signs. */
static void judge_room(struct survey *s)
{
	struct finding *f = &s->disks;

	f->can_wait = true;
	f->grade = s->worst_percent >= DISK_FULL_PERCENT                   ? GRADE_CRITICAL
		   : s->silent || s->worst_percent >= DISK_FILLING_PERCENT ? GRADE_WARNING
									   : GRADE_OK;
	f->detail = s->silent == s->asked ? "no broker answers"
		    : s->worst_percent < 0
			    ? "not checked yet"
			    : arena_printf(s->mem,
					   "fullest %d%%%s (broker %d), 0 failed directories, %d "
					   "broker%s silent",
					   s->worst_percent,
					   s->is_worst_by_inodes ? " of its inodes" : "",
					   s->worst_broker, s->silent, s->silent == 1 ? "" : "s")
				      .at;
	if (s->full_in_ms < DISK_FULL_SOON_MS) {
		f->grade = i32_max((int32_t)f->grade, GRADE_WARNING);
		f->next = "storage usage";
		f->detail = arena_printf(s->mem,
					 "%s; broker %d: the disk of %s will be full in %s at the "
					 "current rate",
					 f->detail, s->full_broker, s->full_path,
					 words_of_duration(s->mem, s->full_in_ms))
				    .at;
	}
	/* `cluster health` names a silent broker already. */
	f->is_of_brokers =
		s->worst_percent >= DISK_FILLING_PERCENT || s->full_in_ms < DISK_FULL_SOON_MS;
}

/* ---- racks ----------------------------------------------------------------------------------- */

/* Of brokers that could take a replica now. */
static int racks_of(const struct image *im)
{
	int n = 0;

	for (int32_t i = 0; i < im->n_brokers; i++) {
		const struct image_broker *b = im->brokers[i];
		bool is_known = str_null(b->rack) || b->is_fenced;

		for (int32_t k = 0; k < i && !is_known; k++)
			is_known =
				!im->brokers[k]->is_fenced && str_eq(im->brokers[k]->rack, b->rack);
		n += !is_known;
	}
	return n;
}

static bool is_in_one_rack(const struct image *im, const struct image_partition *p)
{
	const struct image_broker *first = image_broker(im, p->replicas.v[0]);

	if (p->replicas.n < 2 || !first || str_null(first->rack))
		return false;
	for (int32_t i = 1; i < p->replicas.n; i++) {
		const struct image_broker *b = image_broker(im, p->replicas.v[i]);

		if (!b || !str_eq(b->rack, first->rack))
			return false;
	}
	return true;
}

/* Returns a sentence if only some of the brokers that take replicas have a rack, or else NULL. */
static const char *describe_missing_racks(struct arena *mem, const struct image *im)
{
	int32_t n_with = 0, n_without = 0, first = -1;

	for (int32_t i = 0; i < im->n_brokers; i++) {
		const struct image_broker *b = im->brokers[i];

		if (b->is_fenced || b->is_drained)
			continue;
		if (b->rack.n > 0)
			n_with++;
		else if (n_without++ == 0)
			first = b->id;
	}
	if (n_with == 0 || n_without == 0)
		return NULL;
	return arena_printf(mem,
			    "broker %d has no rack, but %d of %d brokers have one, so new replicas "
			    "are placed unevenly; set broker.rack on every broker",
			    first, n_with, n_with + n_without)
		.at;
}

static void judge_racks(struct arena *mem, const struct health_facts *v, struct health *h)
{
	struct finding f = { .check = "racks", .is_of_brokers = true };
	const char *missing = describe_missing_racks(mem, v->image);
	int n_racks = racks_of(v->image);

	for (int32_t i = 0; n_racks > 1 && i < v->image->n_topics; i++)
		for (int32_t k = 0; k < image_topic_at(v->image, i)->n_partitions; k++)
			h->one_rack += is_in_one_rack(
				v->image, image_partition(image_topic_at(v->image, i), k));
	f.grade = h->one_rack ? GRADE_WARNING : GRADE_OK;
	f.next = h->one_rack ? "replicas rebalance --dry-run" : NULL;
	f.detail =
		arena_printf(mem, "%d of %d partitions %s one rack of %d", h->one_rack,
			     h->parts.partitions,
			     h->one_rack ? "would lose all replicas with" : "have all replicas in",
			     n_racks)
			.at;
	if (missing) {
		f.grade = GRADE_WARNING;
		f.can_wait = h->one_rack == 0; /* racks are introduced by a rolling restart */
		f.detail = f.can_wait ? missing : arena_printf(mem, "%s; %s", f.detail, missing).at;
		f.next = "brokers list";
	}
	health_find(h, f);
}

void health_of_brokers(struct arena *mem, const struct health_facts *v,
		       const Weir__NodeFindings *reported, struct health *h)
{
	struct finding clocks = health_of_clocks(mem, v->controller);
	struct finding defaults = health_of_defaults(mem, v->image);
	struct survey s;

	survey(mem, v, h, &s);
	s.disks.source = s.doors.source = s.compaction.source = s.rot.source = SOURCE_BROKERS;
	s.certificates.source = clocks.source = SOURCE_BROKERS;
	if (s.disks.n_told == 0)
		judge_room(&s);
	health_find(h, s.disks);
	health_find(h, s.doors);
	health_find(h, s.compaction);
	h->has_damage = s.rot.grade == GRADE_CRITICAL;
	health_find(h, s.rot);
	finding_add_reported(mem, &s.certificates, reported, CHECK_CERTIFICATES);
	if (s.certificates.detail)
		health_find(h, s.certificates);
	if (clocks.detail)
		health_find(h, clocks);
	if (defaults.detail)
		health_find(h, defaults);
	h->is_refusing |= s.is_full || s.is_rejecting;
	h->lacks_reserve = s.lacks_reserve;
	judge_racks(mem, v, h);
}
