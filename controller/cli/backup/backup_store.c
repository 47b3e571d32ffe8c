/* backup_store.c - see backup_store.h. */
#include "controller/cli/backup/backup_store.h"

#include "common/wire/codec.h"
#include "controller/cli/base/out.h"
#include "controller/cli/client/store_client.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <sys/stat.h>

#define COMMITS "commits/"
#define RECEIPTS "receipts/"
#define MANIFESTS "manifests/"
#define DATA "data/"
#define ID_DIGITS 16
#define OBJECT_BYTES ((size_t)24 << 20)  /* a staged file of this size is uploaded */
#define STAGED_BYTES ((size_t)128 << 20) /* above this, the largest one is */
#define MANIFEST_BYTES_MAX ((size_t)1 << 30)
#define NO_EARLIER_RUN "There is no earlier run to go back to: back up to a new prefix"

struct object {
	const char *key;
	int64_t bytes;       /* -1: removed */
	bool is_uncommitted; /* this run wrote it, and no commit can name it */
};

struct staged_file {
	const char *key;
	struct codec_buf batches;
};

struct backup_store {
	struct backup_dir *dir;
	struct store *store;
	struct arena mem;
	int64_t commit; /* 0: there is none */
	Weir__BackupCatalog catalog;
	struct strmap objects; /* key -> struct object: listed or written, so possibly not all */
	bool is_data_listed, is_foreign, is_directory;
	struct map staged; /* address of a BackupFile -> struct staged_file */
	size_t staged_bytes;
	enum err failure;
	struct text why;
	char why_bytes[STORE_WHY_BYTES];
};

/* ---- names ----------------------------------------------------------------------------------- */

static const char *make_commit_key(const struct backup_store *s, int64_t commit)
{
	return arena_printf(&s->dir->cli->mem, COMMITS "%010" PRId64, commit).at;
}

static const char *make_receipt_key(const struct backup_store *s, int64_t commit)
{
	return arena_printf(&s->dir->cli->mem, RECEIPTS "%010" PRId64, commit).at;
}

static const char *make_manifest_key(const struct backup_store *s, const Weir__BackupGeneration *g)
{
	return arena_printf(&s->dir->cli->mem, MANIFESTS "%" PRId64 ".%016" PRIx64, g->number,
			    g->object_id)
		.at;
}

static const char *get_key(const struct backup_store *s, const char *path)
{
	return path + strlen(s->dir->path) + 1;
}

static uint64_t draw_object_id(const struct backup_store *s)
{
	uint32_t nonce;

	ASSERT(getrandom(&nonce, sizeof(nonce), 0) == sizeof(nonce));
	return (uint64_t)(s->commit + 1) << 32 | nonce;
}

/* Returns the commit for which an object was written; 0: the key is not a backup's. */
static int64_t get_intended_commit(const char *key)
{
	const char *name = strrchr(key, '/'), *suffix = "", *dot;

	if (str_has_prefix(str_of(key), STR(DATA)))
		suffix = ".log";
	if (!name || *(dot = name + 1 + strspn(name + 1, "0123456789")) != '.' ||
	    strspn(dot + 1, "0123456789abcdef") != ID_DIGITS ||
	    strcmp(dot + 1 + ID_DIGITS, suffix) != 0)
		return 0;
	return (int64_t)(strtoull(dot + 1, NULL, 16) >> 32);
}

/* ---- requests -------------------------------------------------------------------------------- */

static bool begin_request(struct backup_store *s)
{
	if (!s->failure)
		text_init(&s->why, s->why_bytes, sizeof(s->why_bytes));
	return !s->failure;
}

/* Returns whether it succeeded.  The error `expected` is a result, not a failure of the store. */
static bool end_request(struct backup_store *s, enum err e, enum err expected)
{
	s->failure = e == expected ? ERR_OK : e;
	return !e;
}

int backup_store_check_requests(const struct backup_store *s)
{
	return s->failure ? cli_fail(s->dir->cli, CLI_FAILED, "%s", s->why.at) : CLI_OK;
}

static struct object *note_object(struct backup_store *s, struct str key, int64_t bytes)
{
	struct object *o = strmap_find(&s->objects, key);

	if (!o) {
		o = arena_must(&s->mem, sizeof(*o));
		o->key = arena_c_string(&s->mem, key);
		strmap_put(&s->objects, str_of(o->key), o);
	}
	o->bytes = bytes;
	return o;
}

/* A listing may be incomplete, so only a request for the key shows that it is absent. */
static int64_t get_size(struct backup_store *s, const char *key)
{
	const struct object *o = strmap_find(&s->objects, str_of(key));
	int64_t bytes = -1;

	if (o)
		return o->bytes;
	if (begin_request(s) &&
	    end_request(s, s->store->get_size(s->store, key, &bytes, &s->why), ERR_NOT_FOUND))
		return bytes;
	return -1;
}

static const char *get_object(struct backup_store *s, const char *key, struct store_bytes *out)
{
	*out = (struct store_bytes){ 0 };
	if (begin_request(s) &&
	    end_request(s, store_get_bytes(s->store, key, MANIFEST_BYTES_MAX, out, &s->why),
			ERR_NOT_FOUND))
		return NULL;
	return s->failure ? s->why.at : "missing";
}

static void put_object(struct backup_store *s, const char *key, struct str bytes)
{
	if (begin_request(s) && !(s->failure = store_put_bytes(s->store, key, bytes, &s->why)))
		note_object(s, str_of(key), (int64_t)bytes.n)->is_uncommitted = true;
}

static bool remove_object(struct backup_store *s, struct object *o)
{
	if (begin_request(s) && !(s->failure = s->store->remove(s->store, o->key, &s->why)))
		o->bytes = -1;
	return !s->failure;
}

static void list_folder(struct backup_store *s, const char *folder, store_visit_fn *visit)
{
	if (begin_request(s))
		s->failure = s->store->list(s->store, folder, visit, s, &s->why);
}

static enum err visit_object(void *arg, const struct store_entry *e)
{
	struct backup_store *s = arg;

	if (e->bytes >= 0 || !strmap_find(&s->objects, e->key))
		note_object(s, e->key, i64_max(e->bytes, 0));
	return ERR_OK;
}

static void list_data(struct backup_store *s)
{
	struct object **folders = NULL;
	size_t n = 0;

	if (s->is_data_listed)
		return;
	s->is_data_listed = true;
	list_folder(s, DATA, visit_object);
	STRMAP_FOR (slot, &s->objects)
		if (str_has_prefix(slot->key, STR(DATA)) && str_has_suffix(slot->key, STR("/")))
			BACKUP_PUSH(&s->mem, folders, n, slot->value);
	for (size_t i = 0; i < n; i++)
		list_folder(s, folders[i]->key, visit_object);
}

/* ---- opening --------------------------------------------------------------------------------- */

static enum err visit_root(void *arg, const struct store_entry *e)
{
	struct backup_store *s = arg;

	s->is_directory |= str_eq(e->key, STR("manifest"));
	s->is_foreign |= e->key.n > 0 && e->key.at[0] != '.' && !str_eq(e->key, STR(COMMITS)) &&
			 !str_eq(e->key, STR(MANIFESTS)) && !str_eq(e->key, STR(DATA)) &&
			 !str_eq(e->key, STR(RECEIPTS)) && !str_eq(e->key, STR("lost+found/"));
	return ERR_OK;
}

static enum err visit_commit(void *arg, const struct store_entry *e)
{
	struct backup_store *s = arg;
	struct str name = e->key;
	int32_t commit;

	if (e->bytes >= 0 && str_skip_prefix(&name, STR(COMMITS)) && !parse_i32(name, &commit))
		s->commit = i64_max(s->commit, commit);
	return ERR_OK;
}

static bool has_later_commit(struct backup_store *s)
{
	return get_size(s, make_commit_key(s, s->commit + 1)) >= 0;
}

/* Sets the current commit.  Returns whether a later one has a receipt, and is therefore lost.  Each
 * receipt is requested before its commit, because a run may finish between the two requests. */
static bool find_last_commit(struct backup_store *s)
{
	for (; s->commit < INT32_MAX; s->commit++) {
		bool has_receipt = get_size(s, make_receipt_key(s, s->commit + 1)) >= 0;

		if (!has_later_commit(s))
			return has_receipt;
	}
	return false;
}

/* Takes the generations of `all` that have not been deleted. */
static void adopt_catalog(struct backup_store *s, Weir__BackupCatalog all)
{
	struct backup_dir *d = s->dir;

	weir__backup_catalog__init(&s->catalog);
	d->earlier = mem_grow(d->earlier, all.n_generations * sizeof(int64_t));
	d->n_earlier = 0;
	for (size_t i = 0; i < all.n_generations; i++) {
		Weir__BackupGeneration *g = all.generations[i];
		bool is_newest = i + 1 == all.n_generations;

		if (!is_newest && get_size(s, make_manifest_key(s, g)) < 0 && !s->failure)
			continue;
		BACKUP_PUSH(&s->mem, s->catalog.generations, s->catalog.n_generations, g);
		if (!is_newest)
			d->earlier[d->n_earlier++] = g->number;
	}
}

/* Returns whether the key is that of a manifest that a commit up to the current one may name. */
static bool parse_manifest_key(const struct backup_store *s, const char *key,
			       Weir__BackupGeneration *g)
{
	int64_t commit = get_intended_commit(key);
	char *dot;

	if (!str_has_prefix(str_of(key), STR(MANIFESTS)) || commit == 0 || commit > s->commit)
		return false;
	weir__backup_generation__init(g);
	g->number = strtoll(strrchr(key, '/') + 1, &dot, 10);
	g->object_id = strtoull(dot + 1, NULL, 16);
	return g->number > 0;
}

static bool has_manifest_of_commit(const struct backup_store *s, int64_t commit)
{
	Weir__BackupGeneration g;

	STRMAP_FOR (slot, &s->objects)
		if (parse_manifest_key(s, slot->key.at, &g) &&
		    get_intended_commit(slot->key.at) == commit)
			return true;
	return false;
}

static int compare_generations(const void *a, const void *b)
{
	const Weir__BackupGeneration *x = *(Weir__BackupGeneration *const *)a;
	const Weir__BackupGeneration *y = *(Weir__BackupGeneration *const *)b;

	if (x->number != y->number)
		return x->number < y->number ? -1 : 1;
	return (x->object_id > y->object_id) - (x->object_id < y->object_id);
}

/* Takes the last manifest of each generation; there must be one.  Only for readers: a writer would
 * remove the files of a generation that the listing has missed. */
static void adopt_listed_manifests(struct backup_store *s)
{
	Weir__BackupCatalog all = WEIR__BACKUP_CATALOG__INIT;
	Weir__BackupGeneration g;
	size_t n = 0;

	STRMAP_FOR (slot, &s->objects)
		if (parse_manifest_key(s, slot->key.at, &g))
			BACKUP_PUSH(&s->mem, all.generations, all.n_generations,
				    memcpy(arena_must(&s->mem, sizeof(g)), &g, sizeof(g)));
	ASSERT(all.n_generations > 0);
	qsort(all.generations, all.n_generations, sizeof(Weir__BackupGeneration *),
	      compare_generations);
	for (size_t i = 0; i < all.n_generations; i++)
		if (i + 1 == all.n_generations ||
		    all.generations[i + 1]->number != all.generations[i]->number)
			all.generations[n++] = all.generations[i];
	all.n_generations = n;
	adopt_catalog(s, all);
}

/* Pruning may have removed the manifest that the previous commit names as its newest. */
static bool can_go_back(const struct backup_store *s)
{
	return has_manifest_of_commit(s, s->commit - 1);
}

/* Every commit comes with a manifest of its own. */
static bool is_current_catalog(const struct backup_store *s, const Weir__BackupCatalog *catalog)
{
	return (int64_t)(catalog->generations[catalog->n_generations - 1]->object_id >> 32) ==
	       s->commit;
}

static const char *advise_going_back(const struct backup_store *s)
{
	if (!can_go_back(s))
		return NO_EARLIER_RUN;
	return arena_printf(&s->dir->cli->mem, "To go back one run, remove that object and %s",
			    make_receipt_key(s, s->commit))
		.at;
}

static int load_catalog(struct backup_store *s, bool to_write)
{
	const char *key = make_commit_key(s, s->commit), *path;
	Weir__BackupCatalog *catalog = NULL;
	struct cli *cli = s->dir->cli;
	struct store_bytes got;
	const char *problem = get_object(s, key, &got);
	bool is_readable;

	if (!problem)
		problem = backup_catalog_parse(&s->mem, (struct str){ got.at, got.n }, &catalog);
	mem_free(got.at);
	if (!problem && !is_current_catalog(s, catalog))
		problem = "damaged: it has the content of another commit";
	if (!problem)
		adopt_catalog(s, *catalog);
	if (!problem || s->failure)
		return backup_store_check_requests(s);
	path = arena_printf(&cli->mem, "%s/%s", s->dir->path, key).at;
	is_readable = has_manifest_of_commit(s, s->commit);
	if (to_write || !is_readable)
		return cli_fail(cli, CLI_FAILED, "%s: %s. %s%s", path, problem,
				is_readable ? "weir backup restore still reads this backup. " : "",
				advise_going_back(s));
	fprintf(stderr, "warning: %s: %s; the generations are taken from a listing\n",
		text_of_user(cli, path), problem);
	s->dir->damaged_commit = path;
	adopt_listed_manifests(s);
	return backup_store_check_requests(s);
}

/* Moves a reader on to the last commit that is known to be lost, if there is one.  A manifest is
 * written after its files, so it can be used even if that run was killed before its commit. */
static void skip_to_lost_commit(struct backup_store *s, bool has_later_receipt)
{
	int64_t last = s->commit + 1;

	STRMAP_FOR (slot, &s->objects)
		last = i64_max(last, get_intended_commit(slot->key.at));
	if (has_later_receipt || last > s->commit + 1)
		s->commit = last;
}

/* Without its commit, a generation would be taken for the leftovers of a run. */
static int check_writable(struct backup_store *s, bool has_later_receipt)
{
	const struct backup_dir *d = s->dir;

	if (s->commit == 0 && s->is_foreign)
		return cli_fail(d->cli, CLI_UNSAFE,
				"%s has objects but is not a backup; name a new or empty prefix",
				d->path);
	STRMAP_FOR (slot, &s->objects)
		if (get_intended_commit(slot->key.at) > s->commit + 1)
			return cli_fail(d->cli, CLI_UNSAFE,
					"%s/%s is missing; put it back, or remove the later %s",
					d->path, make_commit_key(s, s->commit + 1), slot->key.at);
	if (has_later_receipt)
		return cli_fail(
			d->cli, CLI_UNSAFE,
			"%s/%s is missing; put it back, or back up to a new prefix. To give up the "
			"records of that run, remove %s",
			d->path, make_commit_key(s, s->commit + 1),
			make_receipt_key(s, s->commit + 1));
	return CLI_OK;
}

int backup_store_open(struct backup_dir *d, bool to_write)
{
	struct backup_store *s = d->store = mem_alloc(sizeof(*s));
	bool has_later_receipt;
	int code;

	*s = (struct backup_store){ .dir = d, .catalog = WEIR__BACKUP_CATALOG__INIT };
	arena_init(&s->mem, d->cli->mem.max_bytes);
	strmap_init(&s->objects, 0);
	map_init(&s->staged, 0);
	if ((code = store_client_open(d->cli, d->path, cli_flag(d->cli, "store-config"),
				      &s->store)))
		return code;
	s->store->lists_unfinished = true;
	umask(077); /* as in a plain directory, only the owner may read the records */
	if (str_has_suffix(str_of(d->path), STR("/")))
		d->path = cli_z(d->cli, (struct str){ d->path, strlen(d->path) - 1 });
	list_folder(s, "", visit_root);
	list_folder(s, MANIFESTS, visit_object); /* before the commits, for check_writable */
	list_folder(s, COMMITS, visit_commit);
	has_later_receipt = find_last_commit(s);
	if (!to_write)
		skip_to_lost_commit(s, has_later_receipt);
	if ((code = s->commit > 0 ? load_catalog(s, to_write) : backup_store_check_requests(s)))
		return code;
	if (s->commit == 0 && s->is_directory)
		return cli_fail(d->cli, CLI_USAGE,
				"%s was written as a plain directory; name it, or a local copy of "
				"it, by its path",
				d->path);
	return to_write ? check_writable(s, has_later_receipt) : CLI_OK;
}

void backup_store_close(struct backup_store *s)
{
	MAP_FOR (slot, &s->staged)
		codec_buf_fini(&((struct staged_file *)slot->value)->batches);
	if (s->store)
		s->store->destroy(s->store);
	map_fini(&s->staged);
	strmap_fini(&s->objects);
	arena_fini(&s->mem);
	mem_free(s);
}

/* ---- files of batches ------------------------------------------------------------------------ */

void backup_store_begin_file(struct backup_store *s, Weir__BackupFile *f)
{
	struct staged_file *file = arena_must(&s->mem, sizeof(*file));

	f->has_object_id = true;
	f->object_id = draw_object_id(s);
	codec_buf_init(&file->batches, SIZE_MAX / 4);
	map_put(&s->staged, (uintptr_t)f, file);
}

bool backup_store_is_staged(const struct backup_store *s, const Weir__BackupFile *f)
{
	return map_find(&s->staged, (uintptr_t)f) != NULL;
}

static void upload_file(struct backup_store *s, struct staged_file *file)
{
	put_object(s, file->key, (struct str){ (const char *)file->batches.at, file->batches.n });
	s->staged_bytes -= file->batches.cap;
	codec_buf_fini(&file->batches);
}

static uint64_t find_largest_staged(const struct backup_store *s)
{
	uint64_t largest = 0;
	size_t bytes = 0;

	MAP_FOR (slot, &s->staged) {
		const struct staged_file *file = slot->value;

		if (file->batches.n > bytes) {
			bytes = file->batches.n;
			largest = slot->key;
		}
	}
	return largest;
}

static int fail_overtaken(const struct backup_store *s)
{
	return cli_fail(s->dir->cli, CLI_UNSAFE,
			"another weir backup changed %s during this run; run the command again",
			s->dir->path);
}

static int check_can_commit(struct backup_store *s)
{
	return has_later_commit(s) ? fail_overtaken(s) : backup_store_check_requests(s);
}

int backup_store_append(struct backup_store *s, const char *path, const Weir__BackupFile *f,
			struct str batches)
{
	struct staged_file *file = map_find(&s->staged, (uintptr_t)f);
	size_t cap = file->batches.cap, n_staged = s->staged.n;
	bool has_room = codec_buf_room(&file->batches, batches.n);

	ASSERT(has_room);
	if (!file->key)
		file->key = arena_c_string(&s->mem, str_of(get_key(s, path)));
	memcpy(file->batches.at + file->batches.n, batches.at, batches.n);
	file->batches.n += batches.n;
	s->staged_bytes += file->batches.cap - cap;
	if (file->batches.n >= OBJECT_BYTES)
		upload_file(s, map_remove(&s->staged, (uintptr_t)f));
	while (s->staged_bytes > STAGED_BYTES)
		upload_file(s, map_remove(&s->staged, find_largest_staged(s)));
	return s->staged.n < n_staged ? check_can_commit(s) : backup_store_check_requests(s);
}

int64_t backup_store_get_size(struct backup_store *s, const char *path)
{
	list_data(s);
	return get_size(s, get_key(s, path));
}

static enum err receive_bytes(void *arg, struct str bytes)
{
	struct store_bytes *room = arg;

	if (bytes.n > room->n)
		return ERR_LIMIT;
	memcpy(room->at, bytes.at, bytes.n);
	*room = (struct store_bytes){ room->at + bytes.n, room->n - bytes.n };
	return ERR_OK;
}

const char *backup_store_read(struct backup_store *s, const char *path, int64_t at, int64_t n,
			      void *to)
{
	struct store_bytes room = { to, (size_t)n };
	enum err e;

	if (!begin_request(s))
		return s->why.at;
	e = s->store->get(s->store, get_key(s, path), (struct store_range){ at, n },
			  (struct store_sink){ receive_bytes, &room }, &s->why);
	if (e == ERR_NOT_FOUND || e == ERR_CORRUPT)
		return e == ERR_NOT_FOUND ? "missing" : BACKUP_TRUNCATED;
	s->failure = e;
	return e ? s->why.at : NULL;
}

/* ---- generations ----------------------------------------------------------------------------- */

static const Weir__BackupGeneration *find_generation(const struct backup_store *s, int64_t number)
{
	for (size_t i = s->catalog.n_generations; i-- > 0;)
		if (number == 0 || s->catalog.generations[i]->number == number)
			return s->catalog.generations[i];
	return NULL;
}

bool backup_store_has_generation(const struct backup_store *s, int64_t generation)
{
	return find_generation(s, generation) != NULL;
}

const char *backup_store_manifest_path(const struct backup_store *s, int64_t generation)
{
	const Weir__BackupGeneration *g = find_generation(s, generation);

	ASSERT(g);
	return arena_printf(&s->dir->cli->mem, "%s/%s", s->dir->path, make_manifest_key(s, g)).at;
}

const char *backup_store_read_manifest(struct backup_store *s, int64_t generation,
				       Weir__BackupManifest **m)
{
	const Weir__BackupGeneration *g = find_generation(s, generation);
	struct store_bytes got = { 0 };
	const char *problem = g ? get_object(s, make_manifest_key(s, g), &got) : "missing";

	if (!problem)
		problem =
			backup_manifest_parse(&s->dir->cli->mem, (struct str){ got.at, got.n }, m);
	mem_free(got.at);
	if (!problem && (*m)->generation != g->number)
		return "damaged: it describes another generation";
	return problem;
}

int backup_store_fail_load(const struct backup_store *s, int64_t generation, const char *problem)
{
	const struct backup_dir *d = s->dir;

	if (s->failure)
		return backup_store_check_requests(s);
	if (s->commit == 0)
		return cli_fail(d->cli, CLI_MISSING, "%s has no finished backup", d->path);
	if (!find_generation(s, generation))
		return cli_fail(d->cli, CLI_MISSING,
				"there is no generation %" PRId64 "; see: weir backup list %s",
				generation, d->path);
	if (generation > 0)
		return cli_fail(d->cli, CLI_FAILED, "%s: %s",
				backup_store_manifest_path(s, generation), problem);
	if (!can_go_back(s))
		return cli_fail(
			d->cli, CLI_FAILED, "%s: %s. %s", backup_store_manifest_path(s, 0), problem,
			d->n_earlier > 0 ? "weir backup restore --generation N still reads the "
					   "earlier ones; back up to a new prefix"
					 : NO_EARLIER_RUN);
	return cli_fail(
		d->cli, CLI_FAILED,
		"%s: %s. If a second attempt fails too, go back one run: remove it, %s and %s",
		backup_store_manifest_path(s, 0), problem, make_commit_key(s, s->commit),
		make_receipt_key(s, s->commit));
}

/* The commit counts without it. */
static void put_receipt(struct backup_store *s)
{
	const char *key = make_receipt_key(s, s->commit);

	if (!begin_request(s) ||
	    end_request(s, store_put_bytes(s->store, key, STR("committed\n"), &s->why),
			ERR_EXISTS) ||
	    !s->failure)
		return;
	fprintf(stderr, "warning: a loss of %s would go unnoticed: %s\n",
		make_commit_key(s, s->commit), text_of_user(s->dir->cli, s->why.at));
	s->failure = ERR_OK;
}

static int put_commit(struct backup_store *s, const Weir__BackupCatalog *next)
{
	struct str bytes = backup_catalog_pack(&s->mem, next);
	const char *key = make_commit_key(s, s->commit + 1);
	bool is_stored = begin_request(s) &&
			 end_request(s, store_put_bytes(s->store, key, bytes, &s->why), ERR_EXISTS);

	/* Even a put that reports a conflict may have succeeded in an earlier attempt. */
	STRMAP_FOR (slot, &s->objects)
		((struct object *)slot->value)->is_uncommitted = false;
	if (!is_stored)
		return s->failure ? backup_store_check_requests(s) : fail_overtaken(s);
	s->commit++;
	put_receipt(s);
	adopt_catalog(s, *next);
	return CLI_OK;
}

int backup_store_commit(struct backup_store *s, const Weir__BackupManifest *m)
{
	Weir__BackupGeneration *g = arena_must(&s->mem, sizeof(*g));
	Weir__BackupCatalog next = WEIR__BACKUP_CATALOG__INIT;
	int code;

	MAP_FOR (slot, &s->staged)
		upload_file(s, slot->value);
	map_fini(&s->staged);
	map_init(&s->staged, 0);
	weir__backup_generation__init(g);
	g->number = m->generation;
	g->object_id = draw_object_id(s);
	for (size_t i = 0; i < s->catalog.n_generations; i++)
		if (s->catalog.generations[i]->number < g->number)
			BACKUP_PUSH(&s->mem, next.generations, next.n_generations,
				    s->catalog.generations[i]);
	BACKUP_PUSH(&s->mem, next.generations, next.n_generations, g);
	put_object(s, make_manifest_key(s, g), backup_manifest_pack(&s->mem, m));
	code = check_can_commit(s);
	return code ? code : put_commit(s, &next);
}

/* It needs no commit: a run that can still commit builds only on the newest generation. */
int backup_store_delete_generation(struct backup_store *s, int64_t generation)
{
	const Weir__BackupGeneration *g = find_generation(s, generation);

	if (g)
		remove_object(s, note_object(s, str_of(make_manifest_key(s, g)), 0));
	return backup_store_check_requests(s);
}

bool backup_store_refresh(struct backup_store *s)
{
	if (s->commit > 0)
		adopt_catalog(s, s->catalog);
	return !s->failure;
}

static bool is_garbage(const struct backup_store *s, const struct object *o,
		       const struct strmap *used)
{
	int64_t commit = get_intended_commit(o->key);
	char name[STORE_KEY_BYTES + 2];

	snprintf(name, sizeof(name), "/%s", o->key);
	return o->is_uncommitted ||
	       (commit > 0 && commit <= s->commit && !strmap_find(used, str_of(name)));
}

int64_t backup_store_remove_unused(struct backup_store *s, const struct strmap *used)
{
	int64_t freed = 0;

	list_data(s);
	STRMAP_FOR (slot, &s->objects) {
		struct object *o = slot->value;
		int64_t bytes = o->bytes;

		if (bytes >= 0 && is_garbage(s, o, used) && remove_object(s, o))
			freed += bytes;
	}
	if (s->failure)
		fprintf(stderr, "note: unused objects may remain: %s\n",
			text_of_user(s->dir->cli, s->why.at));
	s->failure = ERR_OK; /* a run may lack the permission to delete */
	return freed;
}
