/* cmd_backup_verify.c - weir backup verify, which needs no cluster.
 *
 * Generations share files, and later ones cover more of them.  They are checked from the oldest on,
 * and each scan continues the previous one of its file, so that intact bytes are read once. */
#include "controller/cli/backup/backup_verify.h"

#include "common/base/map.h"
#include "controller/cli/backup/backup_read.h"
#include "controller/cli/base/json.h"
#include "controller/cli/base/out.h"
#include "controller/cli/commands.h"

#include <stdio.h>

struct checked_file {
	const char *path, *problem;  /* the first problem, or NULL */
	struct backup_cursor intact; /* the end of the last scan that succeeded */
	int64_t records;             /* before the cursor */
};

struct checked_generation {
	int64_t number, time_ms;
	const char *cluster_id; /* NULL: its manifest cannot be read */
	int64_t topics, files, bytes, records;
	bool is_damaged;
};

struct verify_run {
	struct backup_dir dir;
	struct backup_scan scan;
	struct arena mem;    /* outlasts the manifests, which are in cli->mem one at a time */
	struct strmap files; /* path -> struct checked_file */
	struct checked_file **damaged;
	struct checked_generation **generations;
	size_t n_damaged, n_generations;
	int64_t records; /* of the file that is being scanned */
};

static void count_records(void *arg, const struct batch *b)
{
	struct verify_run *r = arg;

	r->records += b->attributes & BATCH_CONTROL ? 0 : b->n_records;
}

static struct checked_file *get_file(struct verify_run *r, const char *path)
{
	struct checked_file *file = strmap_find(&r->files, str_of(path));

	if (!file) {
		file = arena_must(&r->mem, sizeof(*file));
		file->path = arena_printf(&r->mem, "%s", path).at;
		strmap_put(&r->files, str_of(file->path), file);
	}
	return file;
}

static void add_problem(struct verify_run *r, struct checked_generation *g,
			struct checked_file *file, const char *problem)
{
	g->is_damaged = true;
	if (file->problem)
		return;
	file->problem = arena_printf(&r->mem, "%s", problem).at;
	BACKUP_PUSH(&r->mem, r->damaged, r->n_damaged, file);
}

static void verify_file(struct verify_run *r, struct checked_generation *g, const char *path,
			const Weir__BackupFile *f)
{
	struct checked_file *file = get_file(r, path);
	bool continues = file->intact.at <= f->bytes;
	struct backup_cursor cursor = continues ? file->intact : (struct backup_cursor){ 0 };
	const char *problem;

	r->records = continues ? file->records : 0;
	r->scan.progress.total -= cursor.at;
	if ((problem = backup_scan_file(&r->dir, &r->scan, path, f, &cursor))) {
		add_problem(r, g, file, problem);
	} else {
		file->intact = cursor;
		file->records = r->records;
	}
	g->files++;
	g->records += r->records;
}

/* Later scans of the file begin behind these bytes, as if they had been verified. */
static void skip_file(struct verify_run *r, struct checked_generation *g, const char *path,
		      const Weir__BackupFile *f)
{
	(void)g;
	get_file(r, path)->intact = (struct backup_cursor){ f->bytes, f->end_offset, f->crc };
}

static void visit_files(struct verify_run *r, struct checked_generation *g,
			const Weir__BackupManifest *m,
			void (*visit)(struct verify_run *, struct checked_generation *,
				      const char *path, const Weir__BackupFile *))
{
	char path[BACKUP_PATH_BYTES];

	for (size_t i = 0; i < m->n_topics; i++) {
		const Weir__BackupTopic *t = m->topics[i];

		for (size_t k = 0; k < t->n_partitions; k++)
			for (size_t f = 0; f < t->partitions[k]->n_files; f++) {
				backup_file_path(&r->dir, t->name, (int32_t)k,
						 t->partitions[k]->files[f], path);
				visit(r, g, path, t->partitions[k]->files[f]);
			}
	}
}

static struct checked_generation *add_generation(struct verify_run *r, int64_t number)
{
	struct checked_generation *g = arena_must(&r->mem, sizeof(*g));

	g->number = number;
	BACKUP_PUSH(&r->mem, r->generations, r->n_generations, g);
	return g;
}

static struct checked_generation *verify_generation(struct verify_run *r,
						    const Weir__BackupManifest *m)
{
	struct checked_generation *g = add_generation(r, m->generation);

	g->time_ms = m->time_ms;
	g->cluster_id = arena_printf(&r->mem, "%s", m->cluster_id).at;
	g->topics = (int64_t)m->n_topics;
	g->bytes = backup_manifest_bytes(m);
	r->scan.progress.total += g->bytes;
	visit_files(r, g, m, verify_file);
	return g;
}

static void verify_earlier(struct verify_run *r, int64_t number)
{
	struct arena_mark mark = arena_mark(&r->dir.cli->mem);
	Weir__BackupManifest *m = NULL;
	const char *problem = backup_dir_read_manifest(&r->dir, number, &m);

	if (problem)
		add_problem(r, add_generation(r, number),
			    get_file(r, backup_dir_manifest_path(&r->dir, number)), problem);
	else
		verify_generation(r, m);
	arena_release(&r->dir.cli->mem, mark);
}

static void print_json(const struct verify_run *r, const struct checked_generation *last)
{
	struct json j = { 0 };

	json_object(&j, NULL);
	json_str(&j, "kind", STR("BackupCheck"));
	json_i64(&j, "version", 1);
	json_i64(&j, "generation", last->number);
	json_str(&j, "time", str_of(text_of_time(r->dir.cli, last->time_ms)));
	json_str(&j, "cluster_id", str_of(last->cluster_id));
	json_i64(&j, "topics", last->topics);
	json_i64(&j, "files", last->files);
	json_i64(&j, "bytes", last->bytes);
	json_i64(&j, "records", last->records);
	json_array(&j, "problems");
	for (size_t i = 0; i < r->n_damaged; i++) {
		json_object(&j, NULL);
		json_str(&j, "file", str_of(r->damaged[i]->path));
		json_str(&j, "problem", str_of(r->damaged[i]->problem));
		json_close(&j);
	}
	json_close(&j);
	json_array(&j, "generations");
	for (size_t i = 0; i < r->n_generations; i++) {
		json_object(&j, NULL);
		json_i64(&j, "generation", r->generations[i]->number);
		json_bool(&j, "intact", !r->generations[i]->is_damaged);
		json_close(&j);
	}
	json_close(&j);
	json_close(&j);
	json_end(&j);
}

static void print_text(const struct verify_run *r)
{
	struct cli *cli = r->dir.cli;

	for (size_t i = 0; i < r->n_damaged; i++)
		printf("%s: %s\n", text_of_user(cli, r->damaged[i]->path), r->damaged[i]->problem);
	for (size_t i = 0; i < r->n_generations; i++) {
		const struct checked_generation *g = r->generations[i];

		printf("generation %lld", (long long)g->number);
		if (g->cluster_id)
			printf(" of %s: topics %lld, files %lld, records %lld, %s",
			       text_of_time(cli, g->time_ms), (long long)g->topics,
			       (long long)g->files, (long long)g->records,
			       text_of_bytes(cli, g->bytes));
		printf(": %s\n", g->is_damaged ? "DAMAGED" : "intact");
	}
}

static void print_result(const struct verify_run *r, const struct checked_generation *last)
{
	if (r->dir.cli->format == FORMAT_JSON || r->dir.cli->format == FORMAT_JSONL)
		print_json(r, last);
	else
		print_text(r);
}

/* The newest manifest is unreadable, so the user must choose among the earlier generations. */
static void verify_fallbacks(struct verify_run *r)
{
	const struct checked_generation *last = NULL;

	add_problem(r, &(struct checked_generation){ 0 },
		    get_file(r, backup_dir_manifest_path(&r->dir, 0)), "cannot be read");
	backup_progress_begin(&r->scan.progress, r->dir.cli, "verified");
	for (int i = 0; i < r->dir.n_earlier; i++) {
		verify_earlier(r, r->dir.earlier[i]);
		if (r->generations[i]->cluster_id)
			last = r->generations[i];
	}
	backup_progress_end(&r->scan.progress);
	if (last && !backup_dir_check_store(&r->dir))
		print_result(r, last);
}

static int verify_directory(struct verify_run *r, const Weir__BackupManifest *m)
{
	struct cli *cli = r->dir.cli;
	const struct checked_generation *last;
	int code;

	backup_progress_begin(&r->scan.progress, cli, "verified");
	for (int i = 0; cli_switch(cli, "all") && i < r->dir.n_earlier; i++)
		if (r->dir.earlier[i] != m->generation)
			verify_earlier(r, r->dir.earlier[i]);
	last = verify_generation(r, m);
	backup_progress_end(&r->scan.progress);
	if ((code = backup_dir_check_store(&r->dir)))
		return code;
	print_result(r, last);
	if (r->n_damaged == 0 && !cli_flag(cli, "generation") &&
	    backup_dir_check_newest(&r->dir, m))
		return CLI_FAILED;
	if (r->n_damaged == 0)
		return r->dir.damaged_commit ? cli_fail(cli, CLI_FAILED,
							"%s is damaged or missing, so no run can "
							"add to this backup",
							r->dir.damaged_commit)
					     : CLI_OK;
	if (!last->is_damaged)
		return cli_fail(
			cli, CLI_FAILED,
			"damaged or missing files: %zu. The newest generation is intact; to "
			"give up a damaged one, remove its file %s/%s",
			r->n_damaged, r->dir.path, r->dir.store ? "manifests/N.*" : "manifest.N");
	return cli_fail(cli, CLI_FAILED,
			"damaged or missing files: %zu. While the cluster has the records: weir "
			"backup create %s --full",
			r->n_damaged, r->dir.path);
}

static void begin_run(struct verify_run *r, struct cli *cli)
{
	*r = (struct verify_run){ .scan = { .each = count_records, .arg = r } };
	arena_init(&r->mem, cli->mem.max_bytes);
	strmap_init(&r->files, 0);
	backup_buffer_init(&r->scan.buffer);
}

static void end_run(struct verify_run *r)
{
	codec_buf_fini(&r->scan.buffer);
	strmap_fini(&r->files);
	arena_fini(&r->mem);
}

const char *backup_find_damage(const struct backup_dir *d, const Weir__BackupManifest *m,
			       const Weir__BackupManifest *base)
{
	const char *damage = NULL;
	struct verify_run r;

	begin_run(&r, d->cli);
	r.dir = *d;
	if (base)
		visit_files(&r, NULL, base, skip_file);
	backup_progress_begin(&r.scan.progress, d->cli, "verified");
	verify_generation(&r, m);
	backup_progress_end(&r.scan.progress);
	if (r.n_damaged > 0)
		damage = arena_printf(&d->cli->mem, "%s: %s", r.damaged[0]->path,
				      r.damaged[0]->problem)
				 .at;
	end_run(&r);
	return damage;
}

int cmd_backup_verify(struct cli *cli)
{
	struct verify_run r;
	Weir__BackupManifest *m;
	int64_t generation;
	int code;

	if (!cli_number(cli, "generation", 0, &generation))
		return CLI_USAGE;
	if (generation && cli_switch(cli, "all"))
		return cli_fail(cli, CLI_USAGE, "give either --all or --generation");
	begin_run(&r, cli);
	if (!(code = backup_dir_open(&r.dir, cli, cli->args[0], false))) {
		if (!(code = backup_dir_load(&r.dir, generation, &m)))
			code = verify_directory(&r, m);
		else if (cli_switch(cli, "all") && r.dir.n_earlier > 0)
			verify_fallbacks(&r);
	}
	backup_dir_close(&r.dir);
	end_run(&r);
	return code;
}
